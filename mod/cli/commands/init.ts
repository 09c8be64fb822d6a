/** `pentad init NAME`: creates a cluster with this node as its first member. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { INITIAL_PROFILES } from "../../base/timing.ts";
import type { Cli } from "../cli.ts";
import { membership, unlessPresent } from "../client/if_missing.ts";

export function initCommand(cli: Cli): CommandUnknownOpts {
  return new Command("init")
    .description("create a cluster with this node as its first member")
    .argument("<name>", "the cluster's name")
    .addOption(
      new Option(
        "--profile <name>",
        "time until services run again after a power cut: about 60 s (standard) or 5 s (fast, " +
          "for nodes on one switch)",
      ).choices(INITIAL_PROFILES),
    )
    .option("--no-padding", "with standard, wait 20 s instead of 60 s: only for lease and watchdog")
    .option(
      "--disk <path...>",
      "format this shared disk, or an odd number of disks, and use them as the witness",
    )
    .option(
      "--if-missing",
      "if this node is in a cluster of that name, change nothing and exit with 0",
    )
    .action((name, { profile, padding, disk, ifMissing }) =>
      unlessPresent(cli, {
        ifMissing,
        presence: membership(cli, (cluster) => cluster.name === name),
      }, async () => {
        const [first = null, ...others] = disk ?? [];
        const usual = { name, profile: profile ?? "standard", disk: first, with: others };
        // An older daemon refuses the field.
        const json = padding ? usual : { ...usual, padding };
        const answer = await cli.client.change("POST", "/v1/init", { json, limitMs: cli.waitMs });
        if (cli.print.format === "json") return cli.print.json(answer);
        cli.print.note(`cluster "${name}" was created`);
        const witness = first === null ? " --witness root@WITNESS" : "";
        cli.print.note(`next: pentad deploy HOST${witness}`);
        cli.print.note("or, without SSH: pentad join ticket new, and there pentad join --ticket -");
      })
    );
}
