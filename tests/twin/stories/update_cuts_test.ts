/** A power cut at each stage of an update. */
import { UPDATE_CUTS } from "../lifecycle/update_cuts.ts";
import { testStory } from "./story.ts";

testStory("a power cut during an update loses nothing, and the same command continues", {
  services: ["nginx", "postgresql"],
  procedures: UPDATE_CUTS,
  steps: ["protect", ...Object.keys(UPDATE_CUTS)],
});
