/** `pentad ha restart`, `reload` and `logs`: they work on any node. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { LogItem } from "../../../api/control/log_stream.ts";
import type { Place } from "../../../api/control/places.ts";
import type { Reloaded } from "../../../api/control/reload.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { followEvents } from "../../client/follow.ts";
import {
  DRY_RUN_HELP,
  mustBeOffered,
  type OperationCall,
  runOperation,
} from "../../client/operation.ts";
import type { SseEvent } from "../../client/sse.ts";
import { wholeNumber } from "../../options.ts";
import { safeText } from "../../output/print.ts";
import { checkedId, RESOURCES } from "./orders.ts";

/** The nodes limit each reload to a minute, and the daemon notices one that does not answer. */
const RELOAD_MS = 30 * 60_000;
const LINES_MAX = 10_000;
const NODE = "--node <name>";

function pathOf(id: string, verb: string): string {
  return `${RESOURCES}/${encodeURIComponent(checkedId(id))}/${verb}`;
}

export function restartCommand(cli: Cli): CommandUnknownOpts {
  return new Command("restart")
    .description("stop a resource or a group and start it again, on the same node")
    .argument("<id>")
    .option(NODE, "restart only the instance on this node")
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (id, { node, dryRun }) => {
      const nodes = await restartResource(cli, id, { node, dryRun });
      if (dryRun !== true) cli.print.note(`"${id}" was restarted on ${nodes.join(", ")}`);
    });
}

/** Restarts a resource or a group, and returns the nodes on which it did. */
export async function restartResource(
  cli: Cli,
  id: string,
  { node, ...call }: Pick<OperationCall, "dryRun" | "printsJson"> & {
    readonly node?: string | undefined;
  },
): Promise<readonly string[]> {
  const { result } = await runOperation<{ readonly nodes: readonly string[] }>(cli, {
    method: "POST",
    path: pathOf(id, "restart"),
    input: { node },
    ...call,
  });
  return result?.nodes ?? [];
}

export function reloadCommand(cli: Cli): CommandUnknownOpts {
  return new Command("reload")
    .description("make a resource or a group read its configuration again, without a restart")
    .argument("<id>")
    .option(NODE, "reload only the instance on this node")
    .action(async (id, { node }) => {
      const request = { json: { node }, limitMs: cli.waits ? cli.waitMs : RELOAD_MS };
      const answer = await cli.client.change<Reloaded>("POST", pathOf(id, "reload"), request)
        .catch(mustBeOffered);
      if (cli.print.format === "json") return cli.print.json(answer);
      for (const each of answer.reloaded) {
        cli.print.note(`"${each.id}" was reloaded on ${each.node}`);
        for (const line of each.output.split("\n")) {
          if (line !== "") cli.print.line(safeText(line));
        }
      }
      for (const each of answer.skipped) {
        cli.print.note(`"${each.id}" was not reloaded on ${each.node}: ${safeText(each.why)}`);
      }
    });
}

export function logsCommand(cli: Cli): CommandUnknownOpts {
  const description = "print what a resource or a group has logged; for its history, see ha log";
  return withLogOptions(new Command("logs").description(description).argument("<id>"))
    .action((id, options) => printLogs(cli, id, options));
}

export function withLogOptions(command: Command<[string]>) {
  return command
    .option("-f, --follow", "keep printing new lines, also after a move, until Ctrl-C")
    .option("-n, --lines <n>", "number of lines to begin with; default: 100", lineCount)
    .option(NODE, "print the log on this node, such as that of a database's follower");
}

export async function printLogs(
  cli: Cli,
  id: string,
  { follow = false, lines, node }: {
    readonly follow?: boolean;
    readonly lines?: number;
    readonly node?: string;
  },
): Promise<void> {
  const query = new URLSearchParams({ follow: String(follow) });
  if (lines !== undefined) query.set("lines", String(lines));
  if (node !== undefined) query.set("node", node);
  const printer = new LogPrinter(cli);
  await followEvents(cli, {
    address: `${pathOf(id, "logs")}?${query}`,
    follow,
    last: null,
    print: (event) => printer.print(event),
    why: () => "the daemon closed the stream",
  }).catch(mustBeOffered);
  if (follow) return;
  if (printer.gap !== null) throw new ProblemError("ha.node-silent", printer.gap);
  if (printer.isEmpty && lines !== 0) cli.print.note(`"${id}" has logged nothing`);
}

const lineCount = wholeNumber(0, LINES_MAX);

/** Prints lines on standard output, and pentad's own remarks on standard error. */
class LogPrinter {
  isEmpty = true;
  /** Why lines were last missing; null if none were. */
  gap: string | null = null;
  readonly #cli: Cli;
  /** What tells the logs apart, if there are several. */
  #labels: readonly ("id" | "node")[] = [];

  constructor(cli: Cli) {
    this.#cli = cli;
  }

  print({ event, data }: SseEvent): void {
    const { print } = this.#cli;
    if (event === "begin") {
      const { logs } = JSON.parse(data) as { readonly logs: readonly Place[] };
      this.#labels = (["id", "node"] as const)
        .filter((key) => logs.some((each) => each[key] !== logs[0]?.[key]));
      return;
    }
    const item = JSON.parse(data) as LogItem;
    if (event === "gap") this.gap = item.text;
    if (event === "line") this.isEmpty = false;
    if (print.format === "json") return print.json({ type: event, ...item });
    const text = item.text.split("\t").map(safeText).join("\t");
    if (event !== "line") return print.note(`-- ${text}`);
    const label = this.#labels.map((key) => `${safeText(item[key] ?? "")} `).join("");
    print.content(label === "" ? text : `${label}| ${text}`);
  }
}
