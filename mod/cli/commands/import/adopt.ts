/**
 * `pentad adopt PATH`: takes over the services of another cluster manager without restarting them.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { EXIT } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import type { Previewed } from "../../import/adopt.ts";

export function adoptCommand(cli: Cli): CommandUnknownOpts {
  return new Command("adopt")
    .description(
      "take over the services of another cluster manager in place, without a restart; " +
        "explains how to stop the old cluster manager, and waits until it has stopped on all nodes",
    )
    .argument("<path...>", "the old cluster manager's configuration, as for pentad import")
    .option(
      "--dry-run",
      "only show what would happen, and what you would have to do; exit code 10 if anything " +
        "would change",
    )
    .action(async (paths, { dryRun }) => {
      const { readImport } = await import("../../import/read.ts");
      const { adoptPlan, previewAdoption } = await import("../../import/adopt.ts");
      const plan = await readImport(cli.io, paths, { byPath: false });
      if (dryRun === true) {
        const found = await previewAdoption(cli, plan);
        if (found.resources.length > 0) cli.exit = EXIT.changes;
        return preview(cli, plan.origin, found);
      }
      const resources = await adoptPlan(cli, plan, paths[0] ?? "");
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.adoption/1", origin: plan.origin, resources });
      }
      cli.print.table(["RESOURCE", "NODE"], resources.map(({ id, node }) => [id, node ?? "–"]));
    });
}

function preview(
  cli: Cli,
  origin: string,
  { resources, steps }: {
    readonly resources: readonly Previewed[];
    readonly steps: readonly string[];
  },
): void {
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.adoption/1", origin, dry_run: true, resources, steps });
  }
  if (resources.length === 0) return cli.print.note("nothing is left to take over");
  cli.print.table(["RESOURCE", "WOULD"], resources.map(({ id, would }) => [id, would]));
  cli.print.note("nothing was changed. pentad adopt would wait until you have done this:");
  for (const [at, step] of steps.entries()) cli.print.note(`${at + 1}. ${step}`);
}
