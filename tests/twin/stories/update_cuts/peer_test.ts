/** One node loses power while the other one is updated. */
import { testPowerCuts } from "./story.ts";

testPowerCuts("during the update of the other node", [
  { stage: "apply", of: "standby", victim: "active" },
  { stage: "install", of: "standby", victim: "active" },
  { stage: "apply", of: "active", victim: "standby" },
  { stage: "check", of: "active", victim: "standby" },
]);
