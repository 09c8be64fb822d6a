/** `pentad snapshot …`: the snapshots of a protected service. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  INTERVAL_S,
  KEPT_MAX,
  SNAPSHOT_NAME,
  SNAPSHOT_NAME_RULE,
} from "../../../base/snapshots/policy.ts";
import {
  describeKind,
  type ListedSnapshot,
  type SnapshotList,
} from "../../../base/snapshots/status.ts";
import { describeSnapshots } from "../../../explain/services/snapshot_warnings.ts";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP, runOperation } from "../../client/operation.ts";
import { readCatalog } from "../../everyday/catalog.ts";
import { matchService } from "../../everyday/names.ts";
import { explainStandstill } from "../../everyday/wording.ts";
import { duration, wholeNumber } from "../../options.ts";
import { safeText } from "../../output/print.ts";
import { localDate } from "../../output/status.ts";

const SERVICE_HELP = "its name, as in pentad list";
/** Before it gives a snapshot its name, the daemon may have to measure a large pool. */
const CHANGE_MS = 30 * 60_000;
/** A change that takes longer says what it waits for. */
const QUIET_MS = 10_000;

export function snapshotCommand(cli: Cli): CommandUnknownOpts {
  const take = new Command("take")
    .description("take a snapshot now; the word take may be left out")
    .argument("<service>", SERVICE_HELP)
    .option("--name <name>", "keep it under this name until it is removed")
    .allowExcessArguments()
    .action(async (service, { name }, { args: [, label] }) => {
      if (label !== undefined) {
        const line = `pentad snapshot ${service} --name ${label}`;
        throw new ProblemError(
          "cli.usage",
          `too many arguments; to name the snapshot, run ${line}`,
        );
      }
      if (name !== undefined && !SNAPSHOT_NAME.test(name)) {
        throw new ProblemError("cli.usage", `--name ${SNAPSHOT_NAME_RULE}`);
      }
      const taken = await changeSnapshots(cli, service, { method: "POST", json: { name } });
      printChange(cli, taken, name ? "is kept until you remove it" : "has been taken");
    });
  const list = new Command("list").alias("ls")
    .description("list the snapshots of a service")
    .argument("<service>", SERVICE_HELP)
    .action(async (service) => printList(cli, await cli.client.get(await locate(cli, service))));
  const remove = new Command("remove").alias("rm")
    .description("delete a snapshot")
    .argument("<service>", SERVICE_HELP)
    .argument("<snapshot>", "its name or ID, as in pentad snapshot list")
    .action(async (service, snapshot) => {
      const change = { method: "DELETE", below: `/${encodeWord(snapshot)}` };
      printChange(cli, await changeSnapshots(cli, service, change), "has been deleted");
    });

  const command = new Command("snapshot")
    .description("take, list or remove the snapshots of a protected service");
  command.addCommand(take, { isDefault: true });
  for (const each of [list, remove, setCommand(cli)]) command.addCommand(each);
  return command;
}

function setCommand(cli: Cli): CommandUnknownOpts {
  const interval = duration(INTERVAL_S.min * 1000, INTERVAL_S.max * 1000);
  const count = wholeNumber(0, KEPT_MAX);
  return new Command("set")
    .description("set how often a service gets a snapshot, and how many it keeps")
    .argument("<service>", SERVICE_HELP)
    .option("--every <duration>", "the time between two automatic snapshots; at first 1h", interval)
    .option("--hourly <count>", "how many of the newest ones are kept; at first 24", count)
    .option("--daily <count>", "for how many further days one is kept; at first 7", count)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (service, { every, hourly, daily, dryRun }) => {
      const input = {
        snapshot_interval_s: every && every / 1000,
        keep_hourly: hourly,
        keep_daily: daily,
      };
      await runOperation(cli, { method: "PATCH", path: await locate(cli, service), input, dryRun });
    });
}

/** Sends a change, which waits for as long as the disk takes no writes, and says so meanwhile. */
async function changeSnapshots(
  cli: Cli,
  word: string,
  { method, below = "", json }: { method: string; below?: string; json?: object },
): Promise<ListedSnapshot> {
  const { path, standstill } = await lookUp(cli, word);
  const say = (text: string) => cli.print.note(safeText(text));
  if (standstill !== null) say(standstill);

  const slow = `still waiting for the disk of ${word}; pentad status says whether it takes writes`;
  const timer = setTimeout(() => say(slow), QUIET_MS);
  try {
    return await cli.client.change(method, path + below, { json, limitMs: CHANGE_MS });
  } finally {
    clearTimeout(timer);
  }
}

async function locate(cli: Cli, word: string): Promise<string> {
  return (await lookUp(cli, word)).path;
}

/** The daemon explains a word that names no service, such as a guest outside HA. */
async function lookUp(
  cli: Cli,
  word: string,
): Promise<{ path: string; standstill: string | null }> {
  const { services, status } = await readCatalog(cli);
  const service = services.find(({ members }) => members.includes(word)) ??
    matchService(services, word);
  return {
    path: `/v1/services/${encodeWord(service?.id ?? word)}/snapshots`,
    standstill: service && explainStandstill(service, status),
  };
}

function encodeWord(word: string): string {
  if (/^\w/.test(word)) return encodeURIComponent(word);
  throw new ProblemError("cli.usage", `"${word}" is not a valid name`);
}

function printChange({ print }: Cli, snapshot: ListedSnapshot, outcome: string): void {
  if (print.format === "json") return print.json(snapshot);
  const { id, name, taken_at: at } = snapshot;
  print.note(safeText(`snapshot ${name ?? id} of ${localDate(Date.parse(at))} ${outcome}`));
}

function printList({ print }: Cli, list: SnapshotList): void {
  if (print.format === "json") return print.json(list);
  print.table(
    ["ID", "TAKEN", "NAME", "KIND"],
    list.snapshots.map((each) =>
      [`${each.id}`, localDate(Date.parse(each.taken_at)), each.name ?? "–", describeKind(each)]
        .map(safeText)
    ),
  );
  print.note(`snapshots: ${describeSnapshots(list, localDate)}`);
}
