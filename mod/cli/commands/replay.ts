/** `pentad replay`: replays the recorded events of a node. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import manifest from "../../../deno.json" with { type: "json" };
import { ProblemError } from "../../base/problem/problem.ts";
import { withReason } from "../../base/reason.ts";
import { formatMillis } from "../../base/time.ts";
import type { NodeEffect } from "../../node/mod.ts";
import type { Cli } from "../cli.ts";
import { readLines } from "../../base/text/lines.ts";
import { safeText } from "../output/print.ts";

/** Maximum length of a line in a recording. One line can hold the node's entire initial state. */
const LINE_MAX = 512 * 1024 * 1024;

export function replayCommand(cli: Cli): CommandUnknownOpts {
  return new Command("replay")
    .description(
      "replay a recording made with pentad daemon --record, and check that the node makes " +
        "the same " +
        "decisions",
    )
    .argument("<file>")
    .option("--routine", "include routine events, such as those logged for every heartbeat")
    .action(async (file, { routine = false }) => {
      const { Replay } = await import("../../replay/replay.ts");
      const { recordedMerger } = await import("../../proxmox/ha_files/merger.ts");
      const lines = readLines(open(file), LINE_MAX);
      const first = await lines.next();
      if (first.done === true) throw new ProblemError("replay.unreadable", `"${file}" is empty`);
      const replay = read(file, () => new Replay(first.value, recordedMerger));
      if (replay.version !== manifest.version) {
        cli.io.err(`warning: the recording was made by version ${replay.version}\n`);
      }
      let [steps, began] = [0, 0];
      for await (const line of lines) {
        const step = read(file, () => replay.next(line));
        if (step === null) continue;
        if (steps++ === 0) began = step.now;
        const at = formatMillis(step.now - began);
        for (const text of sayingsIn(step.effects, routine)) cli.print.line(`+${at} ${text}`);
        if (step.same) continue;
        throw new ProblemError("replay.differs", `step ${step.step}, ${at} after the start`);
      }
      cli.print.note(`replayed ${steps} steps; all decisions match the recording`);
    });
}

function open(path: string): ReadableStream<Uint8Array> {
  return read(path, () => Deno.openSync(path).readable);
}

function read<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("replay.unreadable", `"${path}": ${why}`, { cause: error });
  }
}

function sayingsIn(effects: readonly NodeEffect[], withRoutine: boolean): string[] {
  return effects.flatMap(({ stream, effect }) => {
    if (stream !== "node" || effect.kind !== "saying") return [];
    const { text, because, routine, stream: from } = effect.saying;
    if (routine && !withRoutine) return [];
    return [safeText(`${from} ${withReason(text, because)}`)];
  });
}
