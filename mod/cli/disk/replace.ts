/** `pentad disk move` and `pentad disk replace`: put one of the two copies somewhere else. @module */
import { ANYWHERE, isFilePath, isToBeMade } from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { DiskStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { placeOf } from "./add.ts";
import { changeDisk, untilDisk } from "./change.ts";
import { changeRule } from "./resource.ts";

/** Where a copy goes: from one node to another, or to another device on the same node. */
export interface CopyMove {
  readonly from: string;
  /** The destination: NODE, or NODE=PLACE to also choose its device, volume group or directory. */
  readonly to: string;
}

export async function moveCopy(cli: Cli, name: string, { from, to }: CopyMove): Promise<void> {
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const [node = "", place] = /^([^=]+)=(.+)$/.exec(to)?.slice(1) ?? [to];
  if (!status.nodes.some((each) => each.name === node)) {
    throw new ProblemError("cli.usage", `there is no node "${node}"`);
  }
  const shown = status.disks?.find((each) => each.name === name);
  const size = shown?.size_bytes ?? null;
  if (shown !== undefined && node !== from) refuseWriter(shown, from);
  const next = await changeDisk(
    cli,
    name,
    (disk) => withCopyAt(disk, { from, node, place, size }),
    `${node} gets a new copy to replace the one on ${from}`,
  );
  if (from !== node) await changeRule(cli, name, next.nodes);
  const other = next.nodes.find((each) => each !== node);
  cli.print.note(`${other} is copying the disk to ${node}; you can use the disk in the meantime`);
  if (from !== node) cli.print.note(`${from} keeps its old copy until you delete it`);
  await untilDisk(cli, name, ({ current }) => current.length === 2).catch((error) => {
    // Copying may take hours, so a timeout is an error only if the user asked to wait.
    if (cli.waits || !isProblem(error, "node.timeout")) throw error;
    cli.print.note(`copying continues in the background; see pentad disk show ${name}`);
  });
}

/**
 * Throws if the node `from`, whose copy is to be replaced, is or may be the disk's writer. Anything
 * that it wrote afterwards would be lost with its copy.
 */
function refuseWriter({ name, nodes, writer, size_bytes: size }: DiskStatus, from: string): void {
  if (size === null) {
    const why = `run this on ${nodes.join(" or ")}: only they know which node writes to the disk`;
    throw new ProblemError("cli.usage", why);
  }
  if (writer !== from) return;
  const other = nodes.find((each) => each !== from);
  const why =
    `${from} is the writer; first move the disk's services to ${other}, for example with ` +
    `pentad ha migrate disk:${name} ${other}`;
  throw new ProblemError("storage.disk-used", why);
}

/**
 * Returns an updated disk record in which one copy is replaced by an empty one at a new location.
 * Throws if data would be lost. Pure.
 */
export function withCopyAt(
  disk: ReplicatedDisk,
  { from, node, place, size }: {
    readonly from: string;
    readonly node: string;
    readonly place?: string | undefined;
    /** Size of the disk, if this node knows it. */
    readonly size: number | null;
  },
): ReplicatedDisk {
  const usage = (why: string) => new ProblemError("cli.usage", why);
  const { [from]: old, ...others } = disk.devices;
  const { [from]: _, ...addresses } = disk.addresses;
  if (old === undefined) {
    throw usage(`${from} has no copy; the copies are on ${disk.nodes.join(", ")}`);
  }
  if (others[node] !== undefined) throw usage(`${node} already has the other copy`);
  const current = disk.current.filter((each) => each !== from);
  if (current.length === 0) {
    const why = `only ${from} has all the data: wait until both copies are current`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const known = disk.size ?? size;
  const wanted = place ??
    (from === node ? old : isFilePath(old) || known !== null ? ANYWHERE : old);
  // Reuse the old location without parsing it: it may be a file, but `placeOf` would treat any path
  // outside /dev as a directory.
  const to = from === node && wanted === old ? old : placeOf(wanted, known !== null);
  return {
    ...disk,
    ...{ nodes: [...Object.keys(others), node].toSorted(), devices: { ...others, [node]: to } },
    ...{ current, at: disk.current.length > 1 ? Date.now() : disk.at },
    addresses: from === node ? disk.addresses : addresses,
    size: isToBeMade(to) ? known : disk.size,
    rejected: disk.rejected.filter((each) => each !== from),
    // If the new copy goes on the same device, the node must be allowed to overwrite the old copy.
    overwritten: from === node && to === old ? [node] : [],
    faults: Object.fromEntries(Object.entries(disk.faults).filter(([each]) => each !== from)),
  };
}
