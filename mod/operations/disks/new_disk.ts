/** Builds the record of a new replicated disk, and says where its copies go. Pure. @module */
import {
  ANYWHERE,
  decodePool,
  encodePool,
  findDataset,
  isFilePath,
  isPlace,
  isToBeMade,
} from "../../base/cluster/disk_place.ts";
import { parseNetwork } from "../../base/cluster/own_network.ts";
import {
  FIRST_PORT,
  MINORS,
  type ReplicatedDisk,
  unequalDevices,
  UNEVENTFUL,
} from "../../base/cluster/replicated_disk.ts";
import { parseIp } from "../../base/ip.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import { ask, type Asking } from "../calls.ts";
import type { Cluster } from "../operation.ts";
import { announceLink } from "../links/choice.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type DiskDefinition, originOf } from "./definition.ts";
import {
  allDisks,
  checkName,
  faultOf,
  membersOf,
  mustBeMembers,
  usage,
  writeDisk,
} from "./stored.ts";
import { planSectors } from "../storage/disks.ts";

const SIZE_MIN = 1024 ** 2;
/** PostgreSQL, Kibana, Icinga, NRPE and AMQP usually listen on these. */
const FOREIGN_PORTS = [5432, 5433, 5434, 5601, 5665, 5666, 5671, 5672];

/** `protect` has compared the sectors for its plan, and must not ask again during its pause. */
export type PlannedDisk = DiskDefinition & { readonly sectorBytes?: number | undefined };

/** Writes the record, from which the two nodes set up their copies. Returns these nodes. */
export function* recordDisk(
  definition: PlannedDisk,
  cluster: Cluster,
): Asking<readonly string[]> {
  const { name } = definition;
  const { files, now } = cluster;
  checkName(name);
  const members = membersOf(cluster);
  const disk = newDisk(definition, { members, others: allDisks(files), now });
  const addresses = yield* addressesOf(definition, disk.nodes, cluster);
  const sectorBytes = definition.sectorBytes ?? (yield* planSectors(disk, cluster));
  writeDisk(files, name, { ...disk, addresses, ...sectorBytes !== undefined && { sectorBytes } });
  for (const node of disk.nodes) {
    cluster.note(`${node} will store a copy ${yield* plannedPlace(name, { disk, node }, cluster)}`);
  }
  return disk.nodes;
}

/** Throws if the size, the places or the nodes are invalid. */
export function newDisk(
  definition: Omit<DiskDefinition, "name">,
  { members, others, now }: {
    readonly members: readonly string[];
    readonly others: readonly ReplicatedDisk[];
    readonly now: number;
  },
): ReplicatedDisk {
  if (definition.max_loss_s !== undefined) throw usage("max_loss_s applies only with every_s");
  const size = definition.size === undefined ? null : sizeOf(definition.size);
  const devices = placesOf(members, definition, size !== null);
  const offset = Array.from({ length: MINORS.count }, (_, at) => at).find((each) =>
    !FOREIGN_PORTS.includes(FIRST_PORT + each) &&
    !others.some(({ minor, port }) => minor === MINORS.first + each || port === FIRST_PORT + each)
  );
  if (offset === undefined) {
    throw usage(`there are already ${others.length} disks, which is the maximum`);
  }
  const nodes = Object.keys(devices).toSorted();
  return {
    ...UNEVENTFUL,
    nodes,
    current: nodes.slice(0, 1),
    at: now,
    devices,
    size,
    minor: MINORS.first + offset,
    port: FIRST_PORT + offset,
    isNew: true,
    tuning: definition.tuning ?? {},
  };
}

function sizeOf(text: string): number {
  const size = parseSize(text);
  if (size === null) throw usage(`"${text}" is not a valid size (for example, 100G)`);
  if (size >= SIZE_MIN) return size;
  throw usage(`${formatBytes(size)} is too small for a disk; add a unit, as in 100G`);
}

/** Returns where each of the two nodes will store its copy. */
function placesOf(
  members: readonly string[],
  { nodes, from, places: given }: Omit<DiskDefinition, "name">,
  hasSize: boolean,
): Readonly<Record<string, string>> {
  if (given !== undefined && (nodes !== undefined || from !== undefined)) {
    throw usage("places replaces nodes and from; specify one or the other");
  }
  const chosen = nodes ?? members;
  if (given === undefined && chosen.length !== 2) {
    throw usage(
      `specify exactly two nodes with --on NODE,NODE; the members are ${members.join(", ")}`,
    );
  }
  const places = Object.entries(
    given ?? Object.fromEntries(chosen.map((node) => [node, from ?? ANYWHERE])),
  );
  mustBeMembers(members, places.map(([node]) => node));
  if (places.length !== 2) throw usage("a disk needs storage locations on two different nodes");
  return Object.fromEntries(places.map(([node, place]) => [node, placeOf(place, hasSize)]));
}

/** Validates the place for a copy. If the size is known, a path outside /dev is a directory. */
export function placeOf(text: string, hasSize: boolean): string {
  const isFolder = hasSize && text.startsWith("/") && !text.startsWith("/dev/");
  const place = isFolder ? `${text.replace(/\/+$/, "")}/` : encodePool(text);
  if (!isPlace(place)) {
    throw usage(
      `"${text}" is not a device (/dev/…), a volume group, a thin pool (GROUP/POOL), ` +
        "a ZFS dataset, or an absolute directory path",
    );
  }
  if (isToBeMade(place) && !hasSize) throw usage("specify the disk size, such as --size 100G");
  return place;
}

/** True if the copy that a disk has on `node` is what a user asks for with `place`. */
export function isAt(
  name: string,
  { disk, node }: { readonly disk: ReplicatedDisk; readonly node: string },
  place: string,
): boolean {
  const device = disk.devices[node] ?? "";
  if ([decodePool(device), disk.identities[node]?.pool?.name].includes(place)) return true;
  const asked = [place, `${place.replace(/\/+$/, "")}/`];
  return place === ANYWHERE || asked.includes(device) || asked.includes(originOf(name, device));
}

/** Returns the addresses for the record. A node without one uses its heartbeat address. */
function* addressesOf(
  { addresses, network: asked }: DiskDefinition,
  nodes: readonly string[],
  cluster: Cluster,
): Asking<ReplicatedDisk["addresses"]> {
  if (addresses !== undefined) {
    if (asked !== undefined) throw usage("specify either network or addresses");
    for (const [node, address] of Object.entries(addresses)) {
      if (!nodes.includes(node)) throw usage(`${node} has an address, but no copy`);
      if (parseIp(address) === null) throw usage(`"${address}" is not an IP address`);
    }
    return addresses;
  }
  if (asked !== undefined && parseNetwork(asked) === null) {
    throw usage(`"${asked}" is not a valid network (for example, 10.1.0.0/24)`);
  }
  try {
    return yield* announceLink({ kind: "disk", nodes, link: asked }, cluster);
  } catch (error) {
    // Scripts know an unusable --network by this code.
    const isNoLink = error instanceof ProblemError && error.problem.code === "storage.no-link";
    throw isNoLink ? usage(error.problem.why) : error;
  }
}

/** A dry run names the volume, and checks its room. Only the node that answers can look at its own. */
function* plannedPlace(
  name: string,
  { disk, node }: { readonly disk: ReplicatedDisk; readonly node: string },
  { isDryRun, status }: Cluster,
): Asking<string> {
  const from = disk.devices[node] ?? "";
  if (!isToBeMade(from)) return `on ${from}`;
  const size = disk.size ?? 0;
  const bytes = formatBytes(size);
  const pool = decodePool(from) && `thin pool ${decodePool(from)}`;
  if (isDryRun && node === status.node?.name) {
    const path = yield* ask("planVolume", { name, from, size });
    const dataset = findDataset(path) && `ZFS dataset ${findDataset(path)}`;
    const where = isFilePath(path)
      ? "a file"
      : dataset ?? pool ?? `volume group ${path.split("/")[2]}`;
    return `of ${bytes} in ${where}: ${path}`;
  }
  if (from !== ANYWHERE) {
    return `of ${bytes} in ${
      from.startsWith("/") ? `a file in ${from}` : pool ?? `volume group ${from}`
    }`;
  }
  const hint = isDryRun ? `; run this command on ${node} to see which` : "";
  return `of ${bytes} in a volume group, or in a file if the node has no volume group${hint}`;
}

/** Returns why setting up a new disk has failed; null if nothing has gone wrong so far. */
export function whyNoCopy(disk: ReplicatedDisk): string | null {
  const fault = faultOf(disk);
  const unequal = unequalDevices(disk);
  if (fault !== null || unequal === null) return fault;
  const sizes = unequal.map(({ node, bytes }) => `${formatBytes(bytes)} on ${node}`).join(", ");
  return `the devices have different sizes (${sizes}); if that is intended, specify --size`;
}
