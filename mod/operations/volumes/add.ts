/** `volume add`: a replicated disk in two thin pools, with the record of a volume. Pure. @module */
import * as z from "zod";
import { encodePoolStrictly, POOL_NAME } from "../../base/cluster/disk_place.ts";
import {
  printVolume,
  SECTOR_BYTES,
  STORAGE_ID,
  VOLUME_NAME,
  volumePath,
} from "../../base/volumes/volume.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../node/votes.ts";
import { beginDisk, type NewDisk, startDisk, undoDisk } from "../disks/add.ts";
import { diskIn, membersOf, nodeName, usage, writeDisk } from "../disks/stored.ts";
import { type Cluster, type Finish, operation } from "../operation.ts";
import { isBase } from "../../base/volumes/labels.ts";
import { chooseIdentity, requireFreeLabel, requireLabels } from "./identity.ts";
import { SNAPSHOT_NAME } from "../../base/volumes/snapshot.ts";
import { findOrigin, type InitialContent } from "./origin.ts";
import { readVolume } from "./stored.ts";

const MIB = 1024 ** 2;

export const VOLUME_ADD = operation({
  name: "volume add",
  method: "POST",
  path: "/v1/volumes",
  summary: "Creates an empty volume, or a clone, for a storage of Proxmox VE",
  input: () => ({
    name: z.string().regex(VOLUME_NAME),
    storage: z.string().regex(STORAGE_ID),
    size_bytes: volumeSize().optional(),
    clone_of: z.strictObject({
      volume: z.string().regex(VOLUME_NAME),
      snapshot: z.string().regex(SNAPSHOT_NAME),
    }).optional().meta({ description: "In place of a size: the snapshot whose blocks it shares" }),
    pool: z.string().regex(POOL_NAME).max(120).meta({
      description: "A thin pool such as pve/data, or a ZFS dataset",
    }),
    nodes: z.array(nodeName()).max(64).optional().meta({ description: "By default, both members" }),
    replacement: z.boolean().optional().meta({
      description: "For a restore that has passed its check: accept a pool that is 90 % full",
    }),
  }),
  result: () => z.strictObject({ disk: z.string() }),
  problems: [
    "cli.usage",
    "storage.disk-exists",
    "storage.no-copy",
    "storage.no-volume",
    "storage.volume-unready",
  ],
  // Proxmox VE gives up after a minute.
  timeoutS: 50,
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  *begin({ name, storage, size_bytes, pool, nodes, replacement, clone_of: source }, cluster) {
    const pair = nodes ?? membersOf(cluster);
    const away = findAbsentNode(pair, storage, cluster);
    const present = pair.filter((node) => node !== away);
    const { bytes, diskBytes, holders, origin } = source === undefined
      ? planEmpty(size_bytes, present)
      : findOrigin(cluster.files, { ...source, storage }, present);

    requireFreeLabel(cluster.files, name);
    // What a slow node has left of an earlier attempt must not pass for a clone, nor a clone for empty.
    const stem = origin ? `${name}.${cluster.now.toString(36)}` : name;
    const { disk, device } = chooseIdentity(cluster.files, stem);
    const isPlain = device === name && !isBase(name);
    if (!isPlain) requireLabels(cluster, origin ? "a linked clone" : `using the name ${name} now`);

    const from = encodePoolStrictly(pool);
    const definition = { name: disk, size: String(diskBytes), from, nodes: pair, resource: false };
    const state = yield* beginDisk(definition, cluster);
    const late = pair.find((node) => !holders.includes(node));
    if (late !== undefined) {
      // That node fills its copy as a replaced host does.
      const alone = {
        current: holders,
        relocating: [late],
        flaws: { [late]: "incomplete" },
      } as const;
      writeDisk(cluster.files, disk, { ...diskIn(cluster.files, disk), ...alone });
    }

    const volume = {
      name,
      device: isPlain ? undefined : device,
      origin,
      createdAt: cluster.now,
      storage,
      bytes,
      snapshots: [],
      claim: null,
      rollback: null,
      remains: null,
      ...replacement && { isReplacement: replacement },
    };
    cluster.files.write(volumePath(disk), printVolume(volume));
    return { state, progress: "setting up the copies" };
  },
  steps: {
    next(added: NewDisk, cluster) {
      const step = diskIn(cluster.files, added.name).isNew ? startDisk(added, cluster) : null;
      return step !== null && "wait" in step ? step : finish(added, cluster);
    },
    undo(added, cluster) {
      const step = undoDisk(added, cluster);
      if ("result" in step) return finish(added, cluster);
      cluster.files.remove(volumePath(added.name));
      return step;
    },
  },
});

function planEmpty(bytes: number | undefined, holders: readonly string[]): InitialContent {
  if (bytes === undefined) throw usage("specify size_bytes or clone_of");
  return { bytes, diskBytes: Math.ceil(bytes / MIB) * MIB, holders };
}

/** From now on, a clone does not depend on its origin. */
function finish({ name: disk }: NewDisk, { files }: Cluster): Finish<{ disk: string }> {
  const volume = readVolume(files, disk);
  if (volume?.origin) files.write(volumePath(disk), printVolume({ ...volume, origin: undefined }));
  return { result: { disk } };
}

/** Throws unless there are two nodes, and one of them is up. */
function findAbsentNode(
  nodes: readonly string[],
  storage: string,
  { status }: Cluster,
): string | undefined {
  if (nodes.length !== 2) {
    const why = `the storage needs exactly two nodes: run pvesm set ${storage} --nodes NODE,NODE`;
    throw new ProblemError("storage.volume-unready", why);
  }
  const [away, other] = status.nodes.filter(({ name, state }) =>
    nodes.includes(name) && !isThere(state)
  );
  if (other === undefined) return away?.name;
  throw new ProblemError("storage.volume-unready", `neither ${nodes.join(" nor ")} is up`);
}

export function volumeSize() {
  return z.int().min(SECTOR_BYTES).max(2 ** 50).multipleOf(SECTOR_BYTES);
}
