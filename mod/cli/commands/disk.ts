/** `pentad disk …`: disks that are replicated between two nodes. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { INTERVAL_MS, LOSS_MS_MAX } from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import type { Cli } from "../cli.ts";
import type { DiskRequest } from "../disk/add.ts";
import type { ScheduledRequest } from "../disk/scheduled_add.ts";
import { duration } from "../options.ts";

const NO_RESOURCE = "do not create a resource; a virtual machine's disk does not need one";

export function diskCommand(cli: Cli): CommandUnknownOpts {
  const add = new Command("add")
    .description("create a disk that is replicated synchronously between two nodes")
    .argument("<name>", "letters, digits, hyphens; the resource is disk:NAME")
    .option("--size <size>", "create a volume of this size (such as 100G) on each node")
    .option("--on <nodes>", "the two nodes: NODE,NODE (optional in a two-node cluster)")
    .option(
      "--from <place...>",
      "where to store the copy: an empty block device (/dev/…) or, with --size, a volume " +
        "group or a directory; use NODE=PLACE to choose separately for each node (default: a " +
        "volume group with enough space, " +
        "otherwise a file)",
    )
    .option(
      "--network <cidr>",
      "replicate over this network, such as 10.1.0.0/24 (default: the migration network in " +
        "datacenter.cfg, otherwise the heartbeat network)",
    )
    .option("--no-resource", NO_RESOURCE)
    .option(
      "--every <time>",
      "send snapshots of --from to the other nodes at this interval, such as 15m, instead of " +
        "replicating each write; --from must be a btrfs " +
        "subvolume or a thin logical volume (/dev/GROUP/VOLUME)",
      duration(INTERVAL_MS.min, INTERVAL_MS.max),
    )
    .option(
      "--max-loss <time>",
      "with --every: maximum age of a snapshot that may be used in a takeover (default: " +
        "twice the interval)",
      duration(1, LOSS_MS_MAX),
    )
    .option("--dry-run", "only show what will happen")
    .action(async (name, { dryRun = false, every, maxLoss, ...options }) => {
      if (every === undefined) {
        await (await import("../disk/add.ts")).addDisk(cli, name, { dryRun, ...options });
      } else {
        const request = scheduledRequest(every, { maxLoss, ...options });
        await (await import("../disk/scheduled_add.ts")).addScheduled(cli, name, {
          ...{ ...request, dryRun },
        });
      }
    });
  const list = new Command("list").alias("ls")
    .description("list the disks, and which copies are current")
    .action(async () => await (await import("../disk/list.ts")).listDisks(cli));
  const show = new Command("show")
    .description("show one disk: its copies, resync progress and last comparison")
    .argument("<name>")
    .action(async (name) => await (await import("../disk/show.ts")).showDisk(cli, name));
  const remove = new Command("remove")
    .description("stop replicating a disk; both nodes keep the data")
    .argument("<name>")
    .action(async (name) => {
      const { isScheduled } = await import("../disk/scheduled.ts");
      if (await isScheduled(cli, name)) {
        await (await import("../disk/scheduled_remove.ts")).removeScheduled(cli, name);
      } else await (await import("../disk/remove.ts")).removeDisk(cli, name);
    });
  const command = new Command("disk").description("keep the same data on two nodes, with DRBD");
  for (const each of [add, list, show, ...changes(cli), ...repairs(cli), remove]) {
    command.addCommand(each);
  }
  return command;
}

function changes(cli: Cli): readonly CommandUnknownOpts[] {
  const grow = new Command("grow")
    .description("enlarge a disk while it is in use")
    .argument("<name>")
    .argument("<size>", "the new size, or the amount to add: 200G, +50G")
    .action(async (name, size) => {
      await (await import("../disk/grow.ts")).growDisk(cli, name, size);
    });
  const move = new Command("move")
    .description("move one of the two copies to another node")
    .argument("<name>")
    .requiredOption("--from <node>", "the node that has the copy now")
    .requiredOption(
      "--to <node>",
      "the node to move the copy to, or NODE=PLACE (see pentad disk add)",
    )
    .action(async (name, where) => {
      await (await import("../disk/replace.ts")).moveCopy(cli, name, where);
    });
  const adopt = new Command("adopt")
    .description("take over a disk that DRBD already replicates, while it is in use")
    .argument("<name>", "the name of its DRBD resource on this host")
    .option("--no-resource", NO_RESOURCE)
    .action(async (name, options) => {
      await (await import("../disk/adopt.ts")).adoptDisk(cli, name, options);
    });
  return [grow, move, adopt];
}

function repairs(cli: Cli): readonly CommandUnknownOpts[] {
  const replace = new Command("replace")
    .description("create a new copy on one node, on its old device or on another one")
    .argument("<name>")
    .requiredOption("--on <node>", "NODE, or NODE=PLACE (see pentad disk add)")
    .action(async (name, { on }) => {
      const [from = on] = on.split("=");
      await (await import("../disk/replace.ts")).moveCopy(cli, name, { from, to: on });
    });
  const verify = new Command("verify")
    .description("compare both copies block by block; blocks that differ are copied again")
    .argument("<name>")
    .action(async (name) => await (await import("../disk/verify.ts")).verifyDisk(cli, name));
  const use = new Command("use")
    .description("use an old copy when the node with the newer one is permanently lost")
    .argument("<name>")
    .requiredOption("--on <node>", "the node with the old copy")
    .option(
      "--accept-loss",
      "accept the loss of everything written since that copy was last current",
    )
    .action(async (name, { on, acceptLoss = false }) => {
      const { isScheduled } = await import("../disk/scheduled.ts");
      if (await isScheduled(cli, name)) {
        const what = { node: on, acceptLoss };
        await (await import("../disk/scheduled_use.ts")).useScheduled(cli, name, what);
      } else await (await import("../disk/use.ts")).useCopy(cli, name, { on, acceptLoss });
    });
  return [replace, verify, use];
}

/**
 * Parses the options of `disk add --every`. The first node listed in `--on` is the one that has the
 * data.
 */
function scheduledRequest(
  everyMs: Millis,
  { from = [], on, size, maxLoss }: DiskRequest & { readonly maxLoss?: Millis | undefined },
): Omit<ScheduledRequest, "dryRun"> {
  const [path] = from;
  if (path === undefined || from.length > 1 || size !== undefined) {
    throw new ProblemError(
      "cli.usage",
      "--every needs the path of one btrfs subvolume or thin volume, such as --from /srv/shop",
    );
  }
  const [source = null, ...to] = on?.split(",").map((node) => node.trim()) ?? [];
  return {
    from: path,
    everyMs,
    maxLossMs: maxLoss ?? null,
    on: source,
    to: to.length > 0 ? to : null,
  };
}
