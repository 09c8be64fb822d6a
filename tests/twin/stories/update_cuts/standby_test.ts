/** The standby loses power at each stage of its update. */
import { testPowerCuts } from "./story.ts";

const STAGES = ["refresh", "survey", "apply", "install", "inspect", "reboot", "followers"] as const;

testPowerCuts(
  "during the update of the standby",
  STAGES.map((stage) => ({ stage, of: "standby", victim: "standby" })),
);
