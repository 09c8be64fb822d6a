/** `pentad disk add`: the two nodes set up their copies, and this command waits for them. @module */
import { ANYWHERE, isPlace, isToBeMade } from "../../base/cluster/disk_place.ts";
import {
  diskPath,
  DISKS_FOLDER,
  FIRST_PORT,
  isDiskName,
  MINORS,
  parseDisk,
  printDisk,
  type ReplicatedDisk,
  unequalDevices,
  UNEVENTFUL,
} from "../../base/cluster/replicated_disk.ts";
import type { Member } from "../../base/cluster/cluster.ts";
import { hostIn, migrationNetworkIn, parseNetwork } from "../../base/cluster/own_network.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { makeFoldersAbove, readTreeFile, writeTreeFile } from "../client/tree_file.ts";
import { allDisks, type Disks } from "./disks.ts";
import { addResource, removeRecord } from "./resource.ts";
import { isScheduled } from "./scheduled.ts";

const LOOK_MS = 500;
const SIZE_MIN = 1024 ** 2;

/** The options given by the user. */
export interface DiskRequest {
  /** The size of the volume to create on each node, such as `100G`. */
  readonly size?: string | undefined;
  /** The two nodes that store the copies, separated by a comma. */
  readonly on?: string | undefined;
  /**
   * Where to store the copies: a device, volume group or directory for both nodes, or NODE=PLACE
   * for each.
   */
  readonly from?: readonly string[] | undefined;
  /** The network used for replication, such as `10.1.0.0/24`. */
  readonly network?: string | undefined;
}

export async function addDisk(
  cli: Cli,
  name: string,
  { dryRun, resource, ...request }: DiskRequest & {
    readonly dryRun: boolean;
    /** Whether the disk becomes a resource of its own. */
    readonly resource: boolean;
  },
): Promise<void> {
  if (!isDiskName(name)) throw new ProblemError("cli.usage", `"${name}" is not a valid disk name`);
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const disks = await allDisks(cli);
  if (disks.has(name) || await isScheduled(cli, name)) {
    throw new ProblemError("storage.disk-exists", `disk "${name}" already exists`);
  }
  const planned = newDisk({ nodes: status.nodes.map((node) => node.name), request, disks });
  const disk = { ...planned, addresses: await addressesOf(cli, planned, request.network) };
  const [first = "", second = ""] = disk.nodes;
  for (const node of disk.nodes) {
    cli.print.note(`${node} will store a copy ${placeText(disk, node)}`);
  }
  if (dryRun) return;
  await makeFoldersAbove(cli, `${DISKS_FOLDER}/${name}`);
  await writeTreeFile(cli, diskPath(name), {
    ...{ bytes: printDisk(disk), version: 0, reason: `disk ${name}: new` },
  });
  await untilCopied(cli, name);
  if (resource) await addResource(cli, name, disk.nodes);
  cli.print.note(`${first} is copying the disk to ${second}; you can use the disk in the meantime`);
  if (resource) cli.print.note(`only one node can write to it; see pentad ha show disk:${name}`);
  cli.print.line(`/dev/drbd${disk.minor}`);
}

/**
 * Returns the addresses used for replication: those in the given network, or else in the network
 * set in `datacenter.cfg`. If the result is empty, the heartbeat addresses are used.
 */
async function addressesOf(
  cli: Cli,
  { nodes }: Pick<ReplicatedDisk, "nodes">,
  asked: string | undefined,
): Promise<ReplicatedDisk["addresses"]> {
  const given = asked === undefined ? null : parseNetwork(asked);
  if (asked !== undefined && given === null) {
    throw usage(`"${asked}" is not a valid network (for example, 10.1.0.0/24)`);
  }
  const network = given ??
    migrationNetworkIn((await readTreeFile(cli, "datacenter.cfg")).text);
  if (network === null) return {};
  const { members } = await cli.client.get<{ readonly members: readonly Member[] }>(
    "/v1/config-members",
  );
  const found = members.filter(({ name }) => nodes.includes(name)).map((member) => ({
    name: member.name,
    host: hostIn(network, member),
  }));
  const without = found.filter(({ host }) => host === null).map(({ name }) => name);
  if (without.length > 0 && given !== null) {
    throw usage(
      `there is no link in ${asked} on ${without.join(" or ")}; add one with pentad node readdress`,
    );
  }
  return without.length > 0
    ? {}
    : Object.fromEntries(found.map(({ name, host }) => [name, host ?? ""]));
}

function placeText({ devices, size }: ReplicatedDisk, node: string): string {
  const place = devices[node] ?? "";
  if (!isToBeMade(place)) return `on ${place}`;
  const bytes = formatBytes(size ?? 0);
  if (place === ANYWHERE) {
    return `of ${bytes} in a volume group, or in a file if the node has no volume group`;
  }
  return `of ${bytes} in ${place.startsWith("/") ? `a file in ${place}` : `volume group ${place}`}`;
}

/**
 * Builds the record for a new replicated disk. Throws if the locations or nodes are invalid. Pure.
 */
export function newDisk(
  { nodes, request, disks }: {
    readonly nodes: readonly string[];
    readonly request: DiskRequest;
    readonly disks: Disks;
  },
): ReplicatedDisk {
  const size = request.size === undefined ? null : parseSize(request.size);
  if (request.size !== undefined && size === null) {
    throw usage(`"${request.size}" is not a valid size (for example, 100G)`);
  }
  if (size !== null && size < SIZE_MIN) {
    throw usage(`${formatBytes(size)} is too small for a disk; add a unit, as in 100G`);
  }
  const devices = placesOf(nodes, request, size !== null);
  const others = [...disks.values()].flatMap((disk) => disk ?? []);
  const offsets = Array.from({ length: MINORS.count }, (_, at) => at);
  const offset = offsets.find((each) =>
    !others.some(({ minor, port }) => minor === MINORS.first + each || port === FIRST_PORT + each)
  );
  if (offset === undefined) {
    throw usage(`there are already ${MINORS.count} disks, which is the maximum`);
  }
  const chosen = Object.keys(devices).toSorted();
  return {
    ...{ ...UNEVENTFUL, nodes: chosen, current: chosen.slice(0, 1), at: Date.now(), devices, size },
    ...{ minor: MINORS.first + offset, port: FIRST_PORT + offset, isNew: true },
  };
}

/** Returns where each of the two nodes will store its copy. */
function placesOf(
  nodes: readonly string[],
  { on, from = [ANYWHERE] }: DiskRequest,
  hasSize: boolean,
): Readonly<Record<string, string>> {
  const chosen = on?.split(",").map((node) => node.trim()) ?? nodes;
  const named = from.map((text) => /^([^=/]+)=(.*)$/.exec(text)?.slice(1) ?? ["", text]);
  const [only] = named;
  const isSame = named.length === 1 && only?.[0] === "";
  if (isSame && chosen.length !== 2) {
    throw usage(
      `specify exactly two nodes with --on NODE,NODE; the members are ${nodes.join(", ")}`,
    );
  }
  const places = Object.fromEntries(
    isSame ? chosen.map((node) => [node, only[1] ?? ""]) : named,
  );
  const found = Object.keys(places);
  const stranger = found.find((node) => !nodes.includes(node));
  if (stranger !== undefined) {
    throw usage(`there is no node "${stranger}"; the nodes are: ${nodes.join(", ")}`);
  }
  if (found.length !== 2) throw usage("a disk needs storage locations on two different nodes");
  return Object.fromEntries(found.map((node) => [node, placeOf(places[node] ?? "", hasSize)]));
}

/**
 * Validates the storage location that the user specified for a copy. If the user also gave `--size`
 * (`hasSize`), a path outside /dev is taken to be a directory.
 */
export function placeOf(text: string, hasSize: boolean): string {
  const isFolder = hasSize && text.startsWith("/") && !text.startsWith("/dev/");
  const place = isFolder ? `${text.replace(/\/+$/, "")}/` : text;
  if (!isPlace(place)) {
    throw usage(
      `"${text}" is not a device (/dev/…), a volume group, or an absolute directory path`,
    );
  }
  if (isToBeMade(place) && !hasSize) throw usage("specify the disk size, such as --size 100G");
  return place;
}

function usage(why: string): ProblemError {
  return new ProblemError("cli.usage", why);
}

/**
 * Waits until both nodes have set up their copies. Removes the disk again if one of them cannot.
 */
async function untilCopied(cli: Cli, name: string): Promise<void> {
  const end = performance.now() + cli.waitMs;
  for (;;) {
    const { text, version } = await readTreeFile(cli, diskPath(name));
    const disk = parseDisk(encodeText(text));
    const fault = disk === null ? null : whyNoCopy(disk);
    if (fault !== null) {
      await removeRecord(cli, name, { path: diskPath(name), version });
      throw new ProblemError("storage.no-copy", fault);
    }
    if (disk?.isNew === false) return;
    if (performance.now() >= end || cli.io.signal.aborted) {
      await removeRecord(cli, name, { path: diskPath(name), version });
      const why = "at least one node did not set up its copy in time; both need this version of " +
        "pentad, and must reach each other on TCP ports 5420 and above";
      throw new ProblemError("storage.no-copy", why);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** Returns why setting up a new disk has failed; null if nothing has gone wrong so far. Pure. */
export function whyNoCopy(disk: ReplicatedDisk): string | null {
  const [fault] = Object.entries(disk.faults);
  if (fault !== undefined) return `${fault[0]}: ${fault[1]}`;
  const unequal = unequalDevices(disk);
  if (unequal === null) return null;
  const sizes = unequal.map(({ node, bytes }) => `${formatBytes(bytes)} on ${node}`).join(", ");
  return `the devices have different sizes (${sizes}); if that is intended, specify --size`;
}
