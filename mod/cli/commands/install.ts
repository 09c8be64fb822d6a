/**
 * `pentad install`, `upgrade`, `rollback`, `uninstall`: manage pentad's installation on this host.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { placesBelow } from "../install/places.ts";
import { installPackaged, packageKind, refusePackaged } from "../install/packaged.ts";
import { install, release, rollback, uninstall, upgrade } from "../install/run.ts";
import { completionFor } from "./manual/completion.ts";
import { allPages } from "./manual/man.ts";

const REMOTE = "/usr/local/bin/pentad";
const ROOT_HELP = "use this directory instead of /, for example to prepare a disk image";
/** The risk that an administrator must accept before `uninstall` destroys a member's data. */
const LOSE_DATA = "lose-data";

export function installCommands(
  cli: Cli,
  whole: () => Promise<CommandUnknownOpts>,
): readonly CommandUnknownOpts[] {
  return [
    withRoot(
      new Command("install").description(
        "install this program, its systemd unit, and default settings",
      ),
    )
      .option("--name <name>", "name of this node; default: the host name")
      .option(
        "--address <ip>",
        "address at which the other nodes can reach this one; default: the source address of " +
          "the default route",
      )
      .option("--dry-run", "list what would be written")
      .option("--no-start", "do not start or restart the service")
      .action(async ({ root, name, address, start, dryRun = false }) => {
        const asked = { name: name ?? null, address: address ?? null, dryRun, start };
        if (root === "" && packageKind(cli) !== null) return await installPackaged(cli, asked);
        const completion = completionFor("bash", await whole());
        const manual = await allPages(await whole());
        await install(cli, { places: placesBelow(root), completion, manual, ...asked });
      }),
    withRoot(new Command("upgrade").description("upgrade pentad to the version in a file"))
      .argument("<file>")
      .option("--all", "upgrade all nodes over SSH, one at a time, ending with this one")
      .option("--remote-pentad <command>", "command that runs pentad on the other nodes", REMOTE)
      .action(async (file, { root, all = false, remotePentad }) => {
        refusePackaged(cli);
        if (all) {
          const { upgradeOthers } = await import("../join/upgrade_all.ts");
          await upgradeOthers(cli, { file, remotePentad: remotePentad.trim().split(/\s+/) });
        }
        await upgrade(cli, placesBelow(root), file);
      }),
    withRoot(new Command("rollback").description("go back to the previous version of pentad"))
      .action(async ({ root }) => {
        refusePackaged(cli);
        await rollback(cli, placesBelow(root));
      }),
    withRoot(new Command("uninstall").description("remove everything that pentad install created"))
      .option("--purge", "also remove the node's settings and data")
      .option("--dry-run", "list what would be removed")
      .option("--keep-files", "leave all files to the package manager, and release the mount point")
      .option(
        "--accept-risk <risk>",
        `${LOSE_DATA}: uninstall even if this node is a member of a cluster`,
      )
      .action(async ({ root, purge = false, dryRun = false, keepFiles = false, acceptRisk }) => {
        if (keepFiles) return await release(placesBelow(root));
        refusePackaged(cli);
        if (acceptRisk !== undefined && acceptRisk !== LOSE_DATA) {
          throw new ProblemError(
            "cli.usage",
            `--accept-risk must be ${LOSE_DATA} here, not "${acceptRisk}"`,
          );
        }
        const how = { purge, dryRun, acceptRisk: acceptRisk !== undefined };
        await uninstall(cli, placesBelow(root), how);
      }),
  ];
}

function withRoot(command: Command) {
  return command.option("--root <directory>", ROOT_HELP, rootFolder, "");
}

/** Validates `--root`. */
export function rootFolder(text: string): string {
  if (text.startsWith("/")) return text.replace(/\/+$/, "");
  throw new ProblemError("cli.usage", `--root must be an absolute path, not "${text}"`);
}
