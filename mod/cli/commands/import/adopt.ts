/**
 * `pentad adopt PATH`: takes over the services of another cluster manager without restarting them.
 *
 * @module
 */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import { hasPmxcfs, isPmxcfsFolder } from "../../../host/linux/fs/pmxcfs.ts";
import type { Cli } from "../../cli.ts";
import type { Previewed } from "../../import/adopt.ts";
import type { Part } from "../../import/plan.ts";
import { safeText } from "../../output/print.ts";

const SCHEMA = "pentad.adoption/1";

export function adoptCommand(cli: Cli): CommandUnknownOpts {
  return new Command("adopt")
    .description(
      "take over the services of another cluster manager in place, without a restart; " +
        "explains how to stop the old cluster manager, and waits until it has stopped on all " +
        "nodes; on Proxmox VE, pentad adopt /etc/pve does all of that itself, on all hosts",
    )
    .argument("<path...>", "the old cluster manager's configuration, as for pentad import")
    .option(
      "--dry-run",
      "only show what would happen, and what you would have to do; exit code 10 if anything " +
        "would change",
    )
    .addOption(
      new Option(
        "--accept-risk <risk>",
        "leave-behind: go on even if parts of the configuration are lost; replace-services: " +
          "replace corosync, pmxcfs and the HA manager of Proxmox VE",
      ).choices(["leave-behind", "replace-services"] as const),
    )
    .option("--witness <place>", "on Proxmox VE: the witness, as for pentad storage witness set")
    .option(
      "--witness-fingerprint <sha256>",
      "with --witness root@HOST: fingerprint of its SSH key",
    )
    .option("--revert", "on Proxmox VE: return the present /etc/pve, HA and the watchdog to it")
    .option("--dead <node...>", "with --revert: go on without these hosts, which must stay off")
    .action(async (paths, options) => {
      const { dryRun, acceptRisk, witness, revert, dead } = options;
      if (paths.length === 1 && isPmxcfsFolder(paths[0] ?? "") && hasPmxcfs()) {
        return await (await import("../../adoption/command.ts")).adoptProxmox(cli, options);
      }
      if ((witness ?? options.witnessFingerprint ?? revert ?? dead) !== undefined) {
        const why = "--witness, --revert and --dead are only for /etc/pve on a Proxmox VE host";
        throw new ProblemError("cli.usage", why);
      }
      const { readImport } = await import("../../import/read.ts");
      const { lossesOf } = await import("../../import/plan.ts");
      const adopt = await import("../../import/adopt.ts");
      const plan = await readImport(cli.io, paths, { byPath: false });
      const losses = lossesOf(plan);
      if (dryRun === true) {
        const found = await adopt.previewAdoption(cli, plan);
        if (found.resources.length > 0) cli.exit = EXIT.changes;
        return preview(cli, plan.origin, { ...found, losses });
      }
      printLosses(cli, losses);
      if (acceptRisk !== "leave-behind") await adopt.mustLoseNothing(cli, plan);
      const resources = await adopt.adoptPlan(cli, plan, paths[0] ?? "");
      if (cli.print.format === "json") {
        const { origin } = plan;
        return cli.print.json({ schema: SCHEMA, origin, resources, left_behind: losses });
      }
      cli.print.table(["RESOURCE", "NODE"], resources.map(({ id, node }) => [id, node ?? "–"]));
    });
}

function printLosses(cli: Cli, losses: readonly Part[]): void {
  for (const { file, line, found, here } of losses) {
    cli.print.note(safeText(`left behind: ${found} (${file}:${line}): ${here}`));
  }
}

function preview(
  cli: Cli,
  origin: string,
  { resources, steps, losses }: {
    readonly resources: readonly Previewed[];
    readonly steps: readonly string[];
    readonly losses: readonly Part[];
  },
): void {
  if (cli.print.format === "json") {
    return cli.print.json({
      schema: SCHEMA,
      origin,
      dry_run: true,
      resources,
      steps,
      left_behind: losses,
    });
  }
  if (resources.length === 0) return cli.print.note("nothing is left to take over");
  cli.print.table(["RESOURCE", "WOULD"], resources.map(({ id, would }) => [id, would]));
  printLosses(cli, losses);
  const command = `pentad adopt${losses.length === 0 ? "" : " --accept-risk leave-behind"}`;
  cli.print.note(`nothing was changed. ${command} would wait until you have done this:`);
  for (const [at, step] of steps.entries()) cli.print.note(`${at + 1}. ${step}`);
}
