/**
 * `pentad status`: asks only this node, so it works without quorum and never waits for a peer.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../cli.ts";
import { showStatus } from "../client/show_status.ts";
import { sleep } from "../../host/waiting.ts";

const WATCH_MS = 1000;
/**
 * Moves the cursor to the top left and clears the rest of the screen: ECMA-48 sections 8.3.21 and
 * 8.3.39.
 */
const CLEAR = "\x1b[H\x1b[J";

export function statusCommand(cli: Cli): CommandUnknownOpts {
  return new Command("status")
    .description(
      "show the whole cluster, or one service; exit code 0: healthy, 3: degraded, 4: no quorum, 5: no daemon",
    )
    .argument("[name]", "a service, as pentad list names it")
    .option("-w, --watch", "refresh every second, until Ctrl-C")
    .option("--full", "show every resource and all details, as a pipe gets them")
    .action(async (name, { watch, full: isFull = false }) => {
      const clear = watch && cli.io.terminal ? CLEAR : "";
      do {
        if (name === undefined) await showStatus(cli, { clear, isFull });
        else await (await import("../everyday/show.ts")).printServiceStatus(cli, name, clear);
      } while (watch && await sleep(WATCH_MS, cli.unwanted));
    });
}
