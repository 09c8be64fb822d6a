/** The emergency stop and the pause, on a plain disk. */
import { testPause } from "./pause.ts";

testPause("a service that waits for suspended DRBD pauses, resumes, and ends without a reset");
