/** The rarer courses of an update, and a power cut at each of its stages. */
import { UPDATE_CASES } from "../lifecycle/update_cases.ts";
import { UPDATE_CUTS } from "../lifecycle/update_cuts.ts";
import { testStory } from "./story.ts";

const ELSEWHERE = ["skipped", "during-job", "no-start", "new-directory"];

testStory("an update loses nothing, and the same command continues", {
  services: ["nginx", "postgresql"],
  procedures: { ...UPDATE_CASES, ...UPDATE_CUTS },
  steps: [
    "protect",
    ...Object.keys(UPDATE_CASES).filter((name) => !ELSEWHERE.includes(name)),
    ...Object.keys(UPDATE_CUTS),
  ],
});
