/** `pentad ha log`: shows what happened to a resource, and why. @module */
import { txnText } from "../../../base/id.ts";
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { ResourceLog } from "../../../api/node/running_node.ts";
import type { EventLine, ResourceStatus, StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { wholeNumber } from "../../options.ts";
import { safeText } from "../../output/print.ts";
import { localTime } from "../../output/status.ts";
import { addressOf, groupNameIn } from "./orders.ts";

type Line = ResourceLog["lines"][number];
type Story = ResourceLog & { readonly here: readonly EventLine[] };

/** Maximum number of log lines to follow when tracing a resource's state to its root cause. */
const CHAIN_MAX = 16;

export function haLogCommand(cli: Cli): CommandUnknownOpts {
  return new Command("log")
    .description(
      "show the history of a resource: decisions, commands and failures, each with its cause",
    )
    .argument("<id>")
    .option("--limit <n>", "number of recent decisions to show", wholeNumber(1, 1000))
    .action(async (id, { limit }) => {
      const query = limit === undefined ? "" : `?limit=${limit}`;
      const storyOf = (each: string) => cli.client.get<Story>(`${addressOf(each)}/log${query}`);
      if (groupNameIn(id) === null) {
        const story = await storyOf(id);
        if (cli.print.format === "json") return cli.print.json(story);
        return await printStory(cli, id, story);
      }
      const { members } = await cli.client.get<{ members: readonly ResourceStatus[] }>(
        addressOf(id),
      );
      const stories = await Promise.all(members.map((each) => storyOf(each.id)));
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.group-log/1", id, members: stories });
      }
      for (const [at, story] of stories.entries()) {
        cli.print.line(`${at === 0 ? "" : "\n"}${story.id}`);
        await printStory(cli, story.id, story);
      }
    });
}

async function printStory(cli: Cli, id: string, { lines, here, more, since }: Story) {
  cli.print.table(
    ["TIME", "TXN", "WHAT", "WHY", "CODE", "BY"],
    lines.map((line) => [
      ...[dateOf(line.time), txnText(line.txn_id), safeText(line.text), safeText(line.why)],
      ...[line.code ?? "–", safeText(line.author)],
    ]),
  );
  if (cli.print.format !== "plain") printChain(cli, lines);
  printHere(cli, here);
  if (more) cli.print.note(`for older decisions, run pentad ha log ${id} --limit 1000`);
  if (since > 0) cli.print.note(`this node has no history before ${txnText(since)}`);
  await noteOtherNode(cli, id);
}

/**
 * If the resource runs on another node, tells the user to look there, too: restarts on the same
 * node are logged only by that node.
 */
async function noteOtherNode(cli: Cli, id: string): Promise<void> {
  const status = await cli.client.get<StatusDocument>("/v1/status").catch(() => null);
  const at = status?.resources.find((each) => each.id === id)?.node ?? null;
  if (at === null || status?.node?.name === at) return;
  cli.print.note(`to see restarts on "${at}", run pentad ha log ${id} on that node`);
}

/**
 * Explains the current state of a resource: returns the newest log line about the resource itself,
 * then the line that caused it, and so on back to the root cause.
 */
export function chainOf(lines: readonly Line[]): Line[] {
  const chain: Line[] = [];
  let at: number | null = lines.findLastIndex(({ about }) => about === "resource");
  while (at !== null && at >= 0 && chain.length < CHAIN_MAX) {
    const line: Line | undefined = lines[at];
    if (line === undefined) break;
    chain.push(line);
    // Follow `cause` only to an earlier line: a cause always precedes its effect.
    at = line.cause !== null && line.cause < at ? line.cause : null;
  }
  return chain;
}

function printChain(cli: Cli, lines: readonly Line[]): void {
  const chain = chainOf(lines);
  if (chain.length === 0) return;
  cli.print.line("\ncauses of the current state, newest first:");
  for (const [depth, { time, text, why, code }] of chain.entries()) {
    const because = why === "" ? "" : `: ${safeText(why)}`;
    const mark = depth === 0 ? "" : "└ ";
    const named = code === null ? "" : `   ${code}`;
    cli.print.line(
      `${"  ".repeat(depth)}${mark}${dateOf(time)} ${safeText(text)}${because}${named}`,
    );
  }
}

function printHere(cli: Cli, here: readonly EventLine[]): void {
  const node = here[0]?.node;
  if (node === undefined) return;
  cli.print.line(`\nevents on ${safeText(node)}:`);
  for (const { at, text } of here) cli.print.line(`${localTime(at)} ${safeText(text)}`);
}

/** Formats a time as local date and time. */
function dateOf(seconds: number): string {
  const at = new Date(1000 * seconds);
  const two = (value: number) => String(value).padStart(2, "0");
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())} ` +
    localTime(at.toISOString()).slice(0, 8);
}
