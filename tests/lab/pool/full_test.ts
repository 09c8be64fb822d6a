/** A pool without room, on real dm-thin. */
import { testScenes } from "./scenes.ts";

testScenes("a full pool makes writes wait until there is room", [
  "playFullPool",
  "playMountWhenFull",
]);
testScenes("full metadata is avoided, and growth mends it", ["playFullMetadata"]);
