/** `pentad storage …`: manages shared disks and the witness. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { EXIT } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { printView } from "../../output/tree_view.ts";
import { DRY_RUN_HELP, runOperation } from "../../client/operation.ts";
import { checkCommand } from "./check.ts";
import { reservationsCommand } from "./reservations.ts";
import { witnessCommand } from "./witness.ts";
import { addWaiver, WAIVE_HELP } from "../../options.ts";

export function storageCommand(cli: Cli): CommandUnknownOpts {
  const show = new Command("show").description(
    "show the shared disks, their SCSI registrations, and the witness",
  )
    .action(async () => {
      const answer = await cli.client.get<{ view: unknown }>("/v1/storage");
      if (cli.print.format === "json") return cli.print.json(answer);
      printView(cli.print, answer.view);
    });
  const format = new Command("format")
    .description(
      "check whether a shared disk is empty; with --commit, also label it for this cluster",
    )
    .argument("<path>", "path of the disk, as in the settings file")
    .argument("[more...]", "additional disks that form a single witness together with the first")
    .option("--commit", "write the label")
    .action(async (path, more, { commit = false }) => {
      const answer = await cli.client.change<{ uuid: string; found: string }>(
        "POST",
        "/v1/storage/format",
        { json: { path, with: more, commit }, limitMs: cli.waitMs },
      );
      // If the disk is empty, `--commit` would write this cluster's label to it, so exit with the
      // "changes pending" code.
      if (!commit && answer.found === "nothing") cli.exit = EXIT.changes;
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.line(`${path}\t${commit ? "labelled" : answer.found}\t${answer.uuid}`);
      if (!commit) cli.print.note("nothing was written; to write the label, use --commit");
    });
  const link = new Command("link")
    .description("move the replication of disks and databases to another link")
    .argument("<link>", "an interface or a network, such as wg0 or 10.1.0.0/24")
    .argument("[names...]", "disks and databases; default: all")
    .option("--waive <key>", WAIVE_HELP, addWaiver)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (link, names, { waive, dryRun }) => {
      const input = { link, names, waive };
      await runOperation(cli, { method: "POST", path: "/v1/storage/link", input, dryRun });
    });
  return new Command("storage").description(
    "manage shared disks, the witness and SCSI reservations",
  ).addCommand(show)
    .addCommand(format).addCommand(witnessCommand(cli)).addCommand(reservationsCommand(cli))
    .addCommand(checkCommand(cli)).addCommand(link);
}
