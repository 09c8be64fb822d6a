/** `pentad update`. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { EXIT } from "../../../base/problem/problem.ts";
import { REBOOT_MS } from "../../../explain/stopping.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import {
  DRY_RUN_HELP,
  followOperation,
  mustSucceed,
  type OperationDocument,
  runUnlessInterrupted,
} from "../../client/operation.ts";
import { mustAgree } from "../../join/ask.ts";
import { safeText } from "../../output/print.ts";

/** The daemon first waits until it is clear which nodes are alive. */
const CHECK_MS = 30_000;
/** Time for the daemon to come back after an update of pentad's own package. */
const RESTART_MS = 300_000;
const CALL = { method: "POST", path: "/v1/rolling-updates", checkMs: CHECK_MS } as const;

type Update = OperationDocument<Record<"plan" | "rebooted" | "needs_reboot", string[]>>;

export function updateCommand(cli: Cli): CommandUnknownOpts {
  return new Command("update")
    .description("update the packages of all hosts, one at a time, and check the services")
    .option("--command <command>", "a shell command that updates one host; default: use apt")
    .addOption(
      new Option("--reboot <when>", "when to reboot a host")
        .choices(["needed", "always", "never"] as const).default("needed" as const),
    )
    .option("--yes", "do not ask before the change")
    .option("--dry-run", DRY_RUN_HELP)
    .action(async ({ yes, dryRun, ...input }) => {
      const { node, operations = [] } = await cli.client.get<StatusDocument>("/v1/status");
      const following = describeFollowing(cli, node?.name ?? "");
      const run = (more = {}) =>
        runUnlessInterrupted(cli, { ...CALL, input: { ...input, ...more } }, following);
      if (yes && !dryRun) return report(cli, await run());
      const open = operations.find(({ title }) => title === "update");
      if (open !== undefined && !dryRun) {
        cli.print.note("an update is running already");
        const first = await cli.client.get<Update>(`/v1/operations/${open.id}`);
        return report(cli, mustSucceed(await followOperation(cli, first, following)));
      }
      const planned = await run({ plan_only: true });
      const { plan = [] } = planned.result ?? {};
      for (const line of plan) cli.print.note(safeText(line));
      if (dryRun && plan.length > 0) cli.exit = EXIT.changes;
      if (dryRun || plan.length === 0) return report(cli, planned);
      await mustAgree(cli);
      report(cli, await run());
    });
}

/** The command ends when the node `here` is told to reboot. */
function describeFollowing(cli: Cli, here: string) {
  let hadRebooted: boolean | undefined;
  return {
    noQuorumMs: cli.waits ? cli.waitMs : REBOOT_MS,
    noDaemonMs: RESTART_MS,
    isEnough({ result }: Update) {
      const isRebooted = result?.rebooted.includes(here) === true;
      hadRebooted ??= isRebooted;
      return isRebooted && !hadRebooted;
    },
  };
}

function report(cli: Cli, ended: Update): void {
  if (ended.ended_at === null) {
    cli.print.note(`this host reboots, and the cluster goes on: pentad operation show ${ended.id}`);
  }
  if (ended.result?.needs_reboot.length) cli.exit = EXIT.degraded;
  if (cli.print.format === "json") cli.print.json(ended);
}
