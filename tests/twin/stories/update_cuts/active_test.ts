/** The active node loses power at each stage of the update of its host. */
import { testPowerCuts } from "./story.ts";

const STAGES = [
  "ready",
  "move",
  "check",
  "install",
  "release",
  "catch-up",
  "spread",
  "finish",
] as const;

testPowerCuts(
  "during the update of the active node",
  STAGES.map((stage) => ({ stage, of: "active", victim: "active" })),
);
