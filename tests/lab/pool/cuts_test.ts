/** Power cuts during each change to a pool, on real dm-thin. */
import { testScenes } from "./scenes.ts";

testScenes("a power cut leaves the old snapshots or the new ones", ["playCutSnapshots"]);
testScenes("a power cut leaves the old size or the new one", ["playCutGrowth"]);
testScenes("a power cut leaves a plain disk or a converted one", ["playCutConversion"]);
