/** `pentad disk adopt`: takes over an existing DRBD disk, while it is in use. @module */
import { parseAddress } from "../../base/address.ts";
import {
  diskPath,
  DISKS_FOLDER,
  isDiskName,
  printDisk,
  type ReplicatedDisk,
  UNEVENTFUL,
} from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { runBounded } from "../../host/linux/system/command.ts";
import type { Cli } from "../cli.ts";
import { makeFoldersAbove, writeTreeFile } from "../client/tree_file.ts";
import { untilDisk } from "./change.ts";
import { allDisks } from "./disks.ts";
import { type FoundResource, parseResource } from "./drbd_resource.ts";
import { adoptResource } from "./resource.ts";

const LIMITS = { limitMs: 10_000, bytesMax: 64 * 1024 };

/** A member of the cluster as `GET /v1/config-members` describes it. */
interface KnownNode {
  readonly name: string;
  readonly peer: string;
}

export async function adoptDisk(
  cli: Cli,
  name: string,
  { resource }: { readonly resource: boolean },
): Promise<void> {
  const refuse = (why: string) => new ProblemError("storage.no-adoption", why);
  if (!isDiskName(name)) throw new ProblemError("cli.usage", `"${name}" is not a valid disk name`);
  if ((await allDisks(cli)).has(name)) {
    throw new ProblemError("storage.disk-exists", `disk "${name}" already exists`);
  }
  const xml = await runBounded(["drbdadm", "dump-xml", name], LIMITS).catch((error) => {
    throw refuse(`cannot query drbdadm: ${error.message}`);
  });
  const found = parseResource(name, xml);
  if (typeof found === "string") throw refuse(found);
  const status = await runBounded(["drbdsetup", "status", name], LIMITS);
  // Both copies must be UpToDate; otherwise one of them may be missing data.
  const isWhole = / disk:UpToDate/.test(status) && / peer-disk:UpToDate/.test(status);
  if (!isWhole) {
    throw refuse("both copies must be connected and UpToDate; check with drbdadm status");
  }
  const { members } = await cli.client.get<{ readonly members: readonly KnownNode[] }>(
    "/v1/config-members",
  );
  const disk = adopted(found, members);
  if (typeof disk === "string") throw refuse(disk);
  await makeFoldersAbove(cli, `${DISKS_FOLDER}/${name}`);
  await writeTreeFile(cli, diskPath(name), {
    ...{ bytes: printDisk(disk), version: 0, reason: `disk ${name}: taken over from DRBD` },
  });
  await untilDisk(cli, name, (_, seen) => seen !== undefined);
  cli.print.note(
    `pentad now decides which copy is used; the old DRBD configuration is saved as ` +
      `${name}.res.before-pentad`,
  );
  if (!resource) return;
  await adoptResource(cli, name, disk.nodes);
  cli.print.note(
    "next, create a group that starts with the disk, followed by the resources that use it, such " +
      "as its file system",
  );
}

/** Converts a DRBD resource to a pentad disk, or returns why that is impossible. Pure. */
export function adopted(
  { minor, port, hosts }: FoundResource,
  nodes: readonly KnownNode[],
): ReplicatedDisk | string {
  const named = hosts.map((host) => ({
    ...host,
    node: nodes.find(({ name, peer }) =>
      name === host.name || parseAddress(peer)?.hostname === host.address
    )?.name,
  }));
  const stranger = named.find(({ node }) => node === undefined);
  if (stranger !== undefined) {
    return `its host ${stranger.name || stranger.address} is not a node of this cluster`;
  }
  const byNode = (pick: (host: typeof named[number]) => string) =>
    Object.fromEntries(named.map((host) => [host.node ?? "", pick(host)]));
  const both = named.flatMap(({ node }) => node ?? []).toSorted();
  return {
    ...UNEVENTFUL,
    ...{ nodes: both, current: both, at: Date.now(), minor, port, isNew: false },
    ...{ devices: byNode(({ device }) => device), addresses: byNode(({ address }) => address) },
  };
}
