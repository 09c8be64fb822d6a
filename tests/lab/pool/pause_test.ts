/** The emergency stop, the pause and a takeover, on a disk with snapshots. */
import { testPause } from "../failures/pause.ts";

testPause(
  "a pool with an opened snapshot pauses, resumes, is abandoned and is taken over",
  "HAS_POOL=1",
);
