/**
 * `record_main.ts [WORD …]` builds the releases, runs the sequences with them, and writes
 * `outcomes/`. Words select a commit, a sequence or both. Review the difference like code.
 *
 * @module
 */
import { RELEASES } from "../../../mod/base/build/build.ts";
import { builtRelease } from "../built.ts";
import { locateOutcomes, replay, type Sequence, SEQUENCES } from "./replay.ts";

for (const release of RELEASES) {
  for (const sequence of Object.keys(SEQUENCES) as Sequence[]) {
    if (!Deno.args.every((word) => word === release.build || word === sequence)) continue;
    const outcomes = await replay(sequence, await builtRelease(release), release);
    const text = outcomes.map((each) => `${JSON.stringify(each)}\n`).join("");
    Deno.writeTextFileSync(locateOutcomes(sequence, release), text);
    console.log(`${release.build} ${sequence}: ${outcomes.length} steps`);
  }
}
