/** `pentad update` with the real apt: what it must reach, what it repairs, and its way back. */
import { UPDATE_CASES } from "../lifecycle/update_cases.ts";
import { testStory } from "./story.ts";

testStory("an update ends with the files and tables of one server", {
  services: ["nginx", "mariadb"],
  procedures: UPDATE_CASES,
  steps: ["protect", "skipped", "during-job", "no-start", "new-directory"],
});
