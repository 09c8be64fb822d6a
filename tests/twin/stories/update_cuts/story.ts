/** A cut takes minutes, so the stages of an update are divided among several stories. @module */
import { definePowerCut, type PowerCut } from "../../lifecycle/update_cuts.ts";
import { testStory } from "../story.ts";

/** In `cut-active-at-standby-install`, the active node loses power while the standby installs. */
export function testPowerCuts(when: string, cuts: readonly PowerCut[]): void {
  const procedures = Object.fromEntries(
    cuts.map((cut) => [`cut-${cut.victim}-at-${cut.of}-${cut.stage}`, definePowerCut(cut)]),
  );
  testStory(`a power cut ${when} loses nothing, and the same command continues`, {
    services: ["nginx", "postgresql"],
    procedures,
    steps: ["protect", ...Object.keys(procedures)],
  });
}
