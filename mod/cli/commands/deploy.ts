/**
 * `pentad deploy HOST`: copies this program to another host, installs it there, and lets the host
 * join the cluster.
 *
 * @module
 */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { encodePool, isPlace } from "../../base/cluster/disk_place.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { deploy } from "../join/deploy.ts";
import { sshTarget } from "./join/ssh.ts";
import { addWaiver, WAIVE_HELP } from "../options.ts";

export function deployCommand(cli: Cli): CommandUnknownOpts {
  return new Command("deploy")
    .description("install this program on another host, and add that host to this cluster")
    .argument("<host>", "the other host, over SSH: [root@]HOST[:PORT]")
    .option(
      "--fingerprint <sha256>",
      "fingerprint of HOST's SSH key, as printed by ssh-keygen -l on HOST",
    )
    .option("--name <name>", "name of the new node; default: its host name")
    .option(
      "--address <ip>",
      "address at which the other nodes can reach it; default: the source address of its " +
        "default route",
    )
    .option("--disk <path>", "path of the cluster's shared disk on HOST")
    .option(
      "--replace",
      "replace the dead member of the same name, which must stay off permanently",
    )
    .option(
      "--place <disk=place...>",
      "with --replace: the device, volume group or directory for HOST's copy of a disk; default: " +
        "where the dead member kept it",
    )
    .option("--waive <key>", `with --replace: ${WAIVE_HELP}`, addWaiver)
    .addOption(
      new Option(
        "--witness <place>",
        "also set the witness, as pentad storage witness set does; root@HOST installs it there",
      ).conflicts("installOnly"),
    )
    .option(
      "--witness-fingerprint <sha256>",
      "with --witness root@HOST: fingerprint of its SSH key",
    )
    .option("--install-only", "only install the program, without joining")
    .option(
      "--remote-pentad <command>",
      "command that runs pentad on HOST after the installation",
      "/usr/local/bin/pentad",
    )
    .addOption(
      new Option(
        "--accept-risk <risk>",
        "in a cluster that serves Proxmox VE: replace corosync, pmxcfs and the HA manager on HOST",
      ).choices(["replace-services"]),
    )
    .option("--dry-run", "run the checks and list the other steps, without changing anything")
    .action((host, options) =>
      deploy(cli, {
        target: sshTarget(host),
        fingerprint: options.fingerprint ?? null,
        remotePentad: options.remotePentad.trim().split(/\s+/),
        disk: options.disk ?? null,
        name: options.name ?? null,
        address: options.address ?? null,
        replace: options.replace ?? false,
        places: placesOf(options.place ?? [], options.replace ?? false),
        waive: options.waive ?? [],
        installOnly: options.installOnly ?? false,
        replacesServices: options.acceptRisk !== undefined,
        witness: options.witness,
        witnessFingerprint: options.witnessFingerprint,
        dryRun: options.dryRun ?? false,
      })
    );
}

function placesOf(pairs: readonly string[], isReplacing: boolean): Record<string, string> {
  if (pairs.length > 0 && !isReplacing) {
    throw new ProblemError("cli.usage", "--place needs --replace");
  }
  return Object.fromEntries(pairs.map((pair) => {
    const [, disk, text = ""] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
    const isFolder = text.startsWith("/") && !text.startsWith("/dev/");
    const place = isFolder ? `${text.replace(/\/+$/, "")}/` : encodePool(text);
    if (disk !== undefined && isPlace(place)) return [disk, place];
    const why =
      `"${pair}" is not DISK=PLACE, with a device, a volume group or a directory as PLACE`;
    throw new ProblemError("cli.usage", why);
  }));
}
