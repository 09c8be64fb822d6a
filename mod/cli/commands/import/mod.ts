/** `pentad import PATH`: translates the configuration of another cluster manager. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import type { Outcome, Plan } from "../../import/plan.ts";
import { type Grade, safeText } from "../../output/print.ts";

const GRADES: Readonly<Record<Outcome, Grade>> = {
  written: "good",
  "built in": "good",
  "by hand": "warn",
  none: "none",
};

export function importCommand(cli: Cli): CommandUnknownOpts {
  return new Command("import")
    .description(
      "show how each part of a Proxmox VE, corosync, Pacemaker or keepalived configuration " +
        "translates to pentad, and which parts have no equivalent",
    )
    .argument(
      "<path...>",
      'a directory such as /etc/pve, or a file; "-" reads standard input; for keepalived, the ' +
        "files of all hosts",
    )
    .option("--disks-by-path", "refer to disks by path, for hosts without Proxmox VE's qm")
    .option(
      "--apply",
      "apply the result to the running cluster, all or nothing; HA stays disarmed until you " +
        "run pentad ha arm",
    )
    .option("--simulation", "print the cluster as an input file for pentad simulate")
    .action(async (paths, { disksByPath: byPath = false, simulation, apply }) => {
      const { readImport } = await import("../../import/read.ts");
      const plan = await readImport(cli.io, paths, { byPath });
      if (simulation === true) {
        const { simulationFile } = await import("../../import/simulation.ts");
        return cli.print.json(simulationFile(plan));
      }
      if (apply !== true) return print(cli, plan, null);
      const { applyImport } = await import("../../import/apply.ts");
      print(cli, plan, await applyImport(cli, plan));
      cli.print.note(
        "HA is disarmed, and nothing was started. Stop the old cluster manager on all nodes, " +
          "then run pentad ha arm",
      );
    });
}

/**
 * Prints how each item of the imported configuration is translated; `txn` is the transaction that
 * applied the import, if any.
 */
function print(cli: Cli, plan: Plan, txn: string | null): void {
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.import/1", ...plan, txn_id: txn });
  }
  cli.print.table(
    ["PLACE", "FOUND", "OUTCOME", "HERE"],
    plan.parts.map(({ file, line, found, outcome, here }) => [
      ...[safeText(`${file}:${line}`), safeText(found)],
      ...[cli.print.state(outcome, GRADES[outcome]), safeText(here)],
    ]),
  );
  const counts = Object.keys(GRADES).map((outcome) => {
    return `${plan.parts.filter((part) => part.outcome === outcome).length} ${outcome}`;
  });
  cli.print.note(`${plan.origin}: ${counts.join(", ")}`);
  if (txn !== null) return cli.print.note(`committed txn_id=${txn}`);
  cli.print.note(
    plan.origin === "corosync"
      ? "nothing was changed"
      : "nothing was changed; to take over the running services without a restart, run " +
        "pentad adopt",
  );
}
