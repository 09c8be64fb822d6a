/** `pentad capture`: shows the messages that the nodes exchange. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import manifest from "../../../deno.json" with { type: "json" };
import { ProblemError } from "../../base/problem/problem.ts";
import { STREAMS } from "../../streams.ts";
import type { Cli } from "../cli.ts";
import { readLines } from "../../base/text/lines.ts";
import { safeText } from "../output/print.ts";

/**
 * Idle timeout for a capture. A capture of rare messages can be silent for days, so this is the
 * longest delay that a timer supports.
 */
const SILENCE_MAX_MS = 2 ** 31 - 1;
const LINE_MAX = 10_000;

export function captureCommand(cli: Cli): CommandUnknownOpts {
  const plugin = new Command("dissector")
    .description(
      "print the Wireshark and tshark plug-in that decodes captures; save it as " +
        "~/.local/lib/wireshark/plugins/pentad.lua",
    )
    .action(async () => {
      // Load this module on demand: only this command needs the descriptions of all message
      // formats, and a static import would keep them in the daemon's memory.
      const { dissector } = await import("../../capture/dissector.ts");
      cli.print.line(dissector(manifest.version).trimEnd());
    });
  return new Command("capture")
    .description(
      "capture this node's traffic with other nodes and disks until Ctrl-C; prints text on a " +
        "terminal, and pcapng when redirected (pentad capture > FILE)",
    )
    .addOption(
      new Option("--stream <name>", "show only messages from this stream").choices(STREAMS),
    )
    .option("--lines", "print lines of text, even if the output is not a terminal")
    .action(async ({ stream, lines = cli.io.terminal }) => {
      const query = new URLSearchParams({ format: lines ? "lines" : "pcapng" });
      if (stream !== undefined) query.set("stream", stream);
      const signal = cli.unwanted;
      const ended = (cause: unknown) =>
        new ProblemError("node.unreachable", "the daemon stopped the capture", { cause });
      try {
        const source = await cli.client.stream(`/v1/capture?${query}`, signal, SILENCE_MAX_MS);
        if (lines) {
          for await (const line of readLines(source, LINE_MAX)) cli.print.line(safeText(line));
        } else {
          for await (const piece of source) cli.io.out(piece);
        }
      } catch (error) {
        if (signal.aborted) return;
        throw error instanceof ProblemError ? error : ended(error);
      }
      if (!signal.aborted) throw ended(null);
    })
    .addCommand(plugin);
}
