/** A disk with snapshots, on real dm-thin above real DRBD. */
import { testScenes } from "./scenes.ts";

testScenes(
  "a disk takes snapshots, returns to them, is converted and grows, and can always be demoted",
  ["playSnapshots", "playForcedClose", "playConversion", "playGrowth"],
);
