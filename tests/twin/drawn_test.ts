/** One drawn plan, with the seed of the run. */
import { commitSeed } from "../support/seed.ts";
import { drawPlan } from "./plan.ts";
import { SERVICES } from "./services/all.ts";
import { testStory } from "./stories/story.ts";

testStory(`the plan of seed ${commitSeed()} is clean`, {
  services: SERVICES,
  steps: drawPlan(commitSeed(), 40, SERVICES),
});
