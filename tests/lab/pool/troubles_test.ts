/** A pool that is damaged, or whose worker dies, on real dm-thin. */
import { testScenes } from "./scenes.ts";

testScenes(
  "a damaged pool is mended or refused, and no death of a worker leaves it suspended",
  ["playCheck", "playRepair", "playDamage", "playDamageAfterConversion", "playDeathWhileSuspended"],
);
