/**
 * `pentad demo`: shows what happens when a node or a network fails, using only this host.
 *
 * @module
 */
import { messageOf } from "../../base/problem/message_of.ts";
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import { INITIAL_PROFILES } from "../../base/timing.ts";
import type { Demo } from "../../demo/demo.ts";
import type { Cli } from "../cli.ts";

/** Signals that stop the demo, with their numbers (signal(7)). */
const ENDINGS = [["SIGHUP", 1], ["SIGINT", 2], ["SIGTERM", 15]] as const;
/**
 * When a process is killed by a signal, a shell reports this value plus the signal number as its
 * exit status.
 */
const SIGNALLED = 128;

export function demoCommand(cli: Cli): CommandUnknownOpts {
  return new Command("demo")
    .description(
      "start two nodes on this host, kill one, and cut the network; needs no root, and " +
        "leaves nothing behind",
    )
    .addOption(
      new Option("--profile <name>", "timing profile of the cluster").choices(INITIAL_PROFILES)
        .default("fast"),
    )
    .option(
      "--keep",
      "leave the cluster running until Ctrl-C, and print commands for inspecting it",
    )
    .option("--trace", "also print every event of both nodes")
    .action(async ({ profile, keep = false, trace = false }) => {
      const { file, command: [program = "", ...words] } = cli.wiring;
      const { Demo } = await import("../../demo/demo.ts");
      const silent = cli.print.format === "json";
      let demo: Demo;
      try {
        demo = new Demo({
          command: file === null ? [program, ...words] : [file],
          profile,
          isTraced: trace,
          say: (line) => silent || cli.print.line(line),
        });
      } catch (error) {
        // Setting up the demo fails if, for example, there is no directory for temporary files.
        throw new ProblemError("demo.failed", messageOf(error));
      }
      await run(cli, demo, keep);
    });
}

/** Runs the demo, and cleans up no matter how this process exits. */
async function run(cli: Cli, demo: Demo, keep: boolean): Promise<void> {
  // `unload` also fires on an exit caused by a signal, which skips the `finally` below.
  globalThis.addEventListener("unload", () => demo.remove());
  let isKept = false;
  const released = new Promise<void>((resolve) => {
    for (const [signal, number] of ENDINGS) {
      Deno.addSignalListener(signal, () => isKept ? resolve() : Deno.exit(SIGNALLED + number));
    }
  });
  const started = performance.now();
  let why: string | null = null;
  let seconds = 0;
  try {
    await demo.play();
    seconds = Math.round((performance.now() - started) / 1000);
    isKept = keep && !cli.unwanted.aborted;
    if (isKept) {
      cli.print.note("\nThe cluster is left running. To inspect it:");
      for (const command of demo.commands) cli.print.note(`  ${command}`);
      cli.print.note("Ctrl-C stops it and removes everything.");
      await released;
    }
  } catch (error) {
    why = messageOf(error);
  } finally {
    demo.remove();
  }
  report(cli, demo, { seconds, why });
}

/** Prints the result. Throws unless everything went as expected. */
function report(
  cli: Cli,
  { checks }: Demo,
  { seconds, why }: { readonly seconds: number; readonly why: string | null },
): void {
  const failed = checks.filter(({ ok }) => !ok).map(({ text }) => text);
  if (why !== null) failed.push(why);
  if (cli.print.format === "json") {
    cli.print.json({ schema: "pentad.demo/1", seconds, checks });
  } else if (failed.length === 0) {
    cli.print.line(`\nAll ${checks.length} checks passed, in ${seconds} s.`);
  }
  if (failed.length > 0) throw new ProblemError("demo.failed", failed.join("; "));
}
