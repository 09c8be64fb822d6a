/** One drawn plan, with the seed of the run. */
import { testSeed } from "../support/seed.ts";
import { drawPlan } from "./plan.ts";
import { SERVICES } from "./services/all.ts";
import { testStory } from "./stories/story.ts";

testStory(`the plan of seed ${testSeed()} is clean`, {
  services: SERVICES,
  steps: drawPlan(testSeed(), 40, SERVICES),
});
