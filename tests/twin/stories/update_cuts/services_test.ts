/** The active node loses power at each stage of the update of its services. */
import { testPowerCuts } from "./story.ts";

const STAGES = [
  "plan",
  "prepare",
  "copy",
  "repair",
  "apply",
  "restart",
  "verify",
  "review",
] as const;

testPowerCuts(
  "during the update of a service",
  STAGES.map((stage) => ({ stage, of: "active", victim: "active" })),
);
