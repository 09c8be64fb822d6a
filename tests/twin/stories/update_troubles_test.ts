/** The rarer courses of an update. */
import { UPDATE_CASES } from "../lifecycle/update_cases.ts";
import { testStory } from "./story.ts";

const ELSEWHERE = ["skipped", "during-job", "no-start", "new-directory"];

testStory("an update loses nothing, and the same command continues", {
  services: ["nginx", "postgresql"],
  procedures: UPDATE_CASES,
  steps: [
    "protect",
    ...Object.keys(UPDATE_CASES).filter((name) => !ELSEWHERE.includes(name)),
  ],
});
