/**
 * `pentad config history, show, diff, undo`: earlier states of the replicated tree, and the changes
 * made to it.
 *
 * @module
 */
import { txnText, UNCHANGED_TXN } from "../../../base/id.ts";
import { toHex } from "../../../base/codec/bytes.ts";
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type {
  HistoryEntry,
  HistoryList,
  OperationLine,
  TransactionDetail,
  TreeDiff,
} from "../../../api/node/running_node.ts";
import type { FileDiffs } from "../../../config/mod.ts";
import { EXIT } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { folderPath } from "../../client/client.ts";
import { printDiffs } from "../../output/diff.ts";
import { point, reason, REQUEST_HELP, requestId, txnSegment, wholeNumber } from "../../options.ts";
import { safeText } from "../../output/print.ts";
import { withRetryRemedy } from "../../remedy.ts";

const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 10_000;
const POINTS = "a transaction, a time (2026-11-22, 2026-11-22T09:04, RFC 3339) or now";

export function historyCommand(cli: Cli): CommandUnknownOpts {
  return new Command("history").description(
    "list the changes to the tree with author, time and reason, newest first",
  )
    .argument("[path]", "only this path and everything below it")
    .option(
      "--limit <n>",
      "maximum number of changes to list",
      wholeNumber(1, LIMIT_MAX),
      LIMIT_DEFAULT,
    )
    .option(
      "--after <txn>",
      "show the next page: only changes older than this transaction",
      txnSegment,
    )
    .action(async (path, { limit, after }) => {
      const query = new URLSearchParams({ limit: String(limit) });
      if (path !== undefined) query.set("path", folderPath(path));
      if (after !== undefined) query.set("after", after);
      const answer = await cli.client.get<HistoryList>(`/v1/history?${query}`);
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.table(
        ["TXN_ID", "TIME", "AUTHOR", "REASON", "DIFF"],
        answer.entries.map((entry) => [
          txnText(entry.txn_id),
          entry.damaged === undefined ? utc(entry.time) : "–",
          safeText(entry.author),
          safeText(entry.reason),
          safeText(whatOf(entry)),
        ]),
      );
      if (answer.next !== null) {
        cli.print.note(`for older changes, use --after ${txnText(answer.next)}`);
      } else if (answer.since > 0 && answer.oldest !== null) {
        cli.print.note(`this node has no history before ${txnText(answer.oldest)}`);
      }
    });
}

function whatOf({ damaged, problem, diff }: HistoryEntry): string {
  if (damaged !== undefined) return `damaged: ${damaged}`;
  return problem === null ? diff.join("; ") : `refused: ${problem}`;
}

export function showCommand(cli: Cli): CommandUnknownOpts {
  return new Command("show").description("show one transaction with its changes")
    .argument("<txn>", "transaction number, such as 0x7f3e or 32574", txnSegment)
    .action(async (txn) => {
      const ask = { limitMs: cli.waitMs };
      const shown = await cli.client.get<TransactionDetail>(`/v1/history/${txn}`, ask);
      if (cli.print.format === "json") return cli.print.json(shown);
      const { txn_id, term, author, node, time, request, problem, why, kept } = shown;
      const line = (name: string, value: string) => cli.print.line(`${name}\t${safeText(value)}`);
      line("txn_id", txnText(txn_id));
      line("term", String(term));
      line("author", author);
      line("node", node);
      line("time", utc(time));
      line("reason", shown.reason);
      line("request", request);
      line("outcome", problem === null ? "committed" : `refused: ${problem}: ${why}`);
      for (const operation of shown.operations) line("operation", operationText(operation));
      if (!kept) {
        cli.print.note(
          "this node no longer has the previous state, so the transaction has no diff and " +
            "cannot be undone",
        );
      }
      if (shown.files.length > 0) cli.print.line("");
      printDiffs(cli.print, shown);
    });
}

export function diffCommand(cli: Cli): CommandUnknownOpts {
  return new Command("diff").description("show the differences between two states of the tree")
    .argument("<from>", POINTS)
    .argument("<to>", POINTS)
    .argument("[path]", "only this path and everything below it")
    .action(async (from, to, path) => {
      const query = new URLSearchParams({ from: point(from), to: point(to) });
      if (path !== undefined) query.set("path", folderPath(path));
      const ask = { limitMs: cli.waitMs };
      const answer = await cli.client.get<TreeDiff>(`/v1/config-diff?${query}`, ask);
      if (cli.print.format === "json") return cli.print.json(answer);
      printDiffs(cli.print, answer);
      if (answer.files.length === 0) cli.print.note("no differences");
    });
}

export function undoCommand(cli: Cli): CommandUnknownOpts {
  return new Command("undo").description("undo a transaction with a new one")
    .argument("<txn>", "transaction number, such as 0x7f3e or 32574", txnSegment)
    .option("--dry-run", "only show what would change; exit code 10 if there would be changes")
    .option("--reason <text>", "reason to record in the history", reason)
    .option("--request <id>", REQUEST_HELP, requestId)
    .action(async (txn, { dryRun = false, reason: why, request }) => {
      const id = request ?? toHex(crypto.getRandomValues(new Uint8Array(8)));
      const answer = await undo(cli, txn, { dryRun, why, id });
      const isEmpty = Number(txn) >= UNCHANGED_TXN;
      if (dryRun && !isEmpty) cli.exit = EXIT.changes;
      if (cli.print.format === "json") return cli.print.json(answer);
      printDiffs(cli.print, answer);
      if (isEmpty) cli.print.note("nothing to undo: that command changed nothing");
      else if (dryRun) cli.print.note("dry run: nothing was changed");
      else cli.print.note(`committed txn_id=${answer.txn_id}, version ${answer.version}`);
    });
}

interface UndoDone extends FileDiffs {
  readonly txn_id: string | null;
  readonly version: number | null;
}

async function undo(
  cli: Cli,
  txn: string,
  { dryRun, why, id }: { dryRun: boolean; why: string | undefined; id: string },
): Promise<UndoDone> {
  const headers = {
    "Idempotency-Key": id,
    ...(why === undefined ? {} : { "Pentad-Reason": why }),
  };
  try {
    const address = `/v1/history/${txn}/undo?dry-run=${dryRun}`;
    const ask = { json: {}, headers, limitMs: cli.waitMs };
    return await cli.client.change<UndoDone>("POST", address, ask);
  } catch (error) {
    throw dryRun ? error : withRetryRemedy(error, id);
  }
}

function operationText({ op, path, to, offset, size, mtime }: OperationLine): string {
  if (op === "write") return `write ${path} ${size} bytes at ${offset}`;
  if (op === "truncate") return `truncate ${path} to ${size} bytes`;
  if (op === "rename") return `rename ${path} to ${to}`;
  return op === "utime" ? `utime ${path} to ${utc(mtime ?? 0)}` : `${op} ${path}`;
}

/** Formats a time according to RFC 3339; a number that is not a valid time is shown unchanged. */
function utc(seconds: number): string {
  const at = new Date(seconds * 1000);
  return Number.isNaN(at.getTime()) ? String(seconds) : at.toISOString();
}
