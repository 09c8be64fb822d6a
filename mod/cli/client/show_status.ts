/** Asks a daemon for its status, and prints it. @module */
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { exitOf, printStatus } from "../output/status.ts";

/**
 * Prints the status once, and sets the exit code to reflect the cluster's health. `clear` is an
 * optional escape sequence that clears the screen first.
 */
export async function showStatus(cli: Cli, { clear = "", isFull = false } = {}): Promise<void> {
  const status = await cli.client.get<StatusDocument>("/v1/status");
  cli.exit = exitOf(status);
  if (cli.print.format === "json") return cli.print.json(status);
  cli.io.out(clear);
  printStatus(cli.print, status, isFull);
}
