/** One short drawn plan, with the seed of the run. `deno task test --series` draws whole ones. */
import { testSeed } from "../support/seed.ts";
import { drawPlan } from "./plan.ts";
import { testStory } from "./stories/story.ts";

/** The story of the upgrade has the other two services. */
const SERVICES = ["postgresql", "redis"] as const;
const STEPS = 16;

testStory(`the plan of seed ${testSeed()} is clean`, {
  services: SERVICES,
  bed: { hasMapper: true },
  steps: drawPlan(testSeed(), STEPS, SERVICES),
});
