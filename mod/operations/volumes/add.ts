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
import { diskIn, membersOf, nodeName, writeDisk } from "../disks/stored.ts";
import { type Cluster, operation } from "../operation.ts";
import { isBase } from "../../base/volumes/labels.ts";
import { chooseIdentity, requireFreeLabel, requireLabels } from "./identity.ts";

const MIB = 1024 ** 2;

export const VOLUME_ADD = operation({
  name: "volume add",
  method: "POST",
  path: "/v1/volumes",
  summary: "Creates an empty volume for a storage of Proxmox VE",
  input: () => ({
    name: z.string().regex(VOLUME_NAME),
    storage: z.string().regex(STORAGE_ID),
    size_bytes: volumeSize(),
    pool: z.string().regex(POOL_NAME).max(120).meta({
      description: "A thin pool such as pve/data, or a ZFS dataset",
    }),
    nodes: z.array(nodeName()).max(64).optional().meta({ description: "By default, both members" }),
    replacement: z.boolean().optional().meta({
      description: "For a restore that has passed its check: accept a pool that is 90 % full",
    }),
  }),
  result: () => z.strictObject({ disk: z.string() }),
  problems: ["cli.usage", "storage.disk-exists", "storage.no-copy", "storage.volume-unready"],
  // Proxmox VE gives up after a minute.
  timeoutS: 50,
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  *begin({ name, storage, size_bytes: bytes, pool, nodes, replacement }, cluster) {
    const pair = nodes ?? membersOf(cluster);
    const away = findAbsentNode(pair, storage, cluster);
    requireFreeLabel(cluster.files, name);
    const { disk, device } = chooseIdentity(cluster.files, name);
    if (device !== name || isBase(name)) requireLabels(cluster, `using the name ${name} now`);

    const size = `${Math.ceil(bytes / MIB)}M`;
    const state = yield* beginDisk(
      { name: disk, size, from: encodePoolStrictly(pool), nodes: pair, resource: false },
      cluster,
    );
    if (away !== undefined) {
      // A restore has deleted the former volumes by now. The other node fills its copy when it returns.
      const current = pair.filter((node) => node !== away);
      const alone = { current, relocating: [away], flaws: { [away]: "incomplete" } } as const;
      writeDisk(cluster.files, disk, { ...diskIn(cluster.files, disk), ...alone });
    }
    const volume = {
      name,
      device: device === name ? undefined : device,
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
      return step !== null && "wait" in step ? step : { result: { disk: added.name } };
    },
    undo(added, cluster) {
      const step = undoDisk(added, cluster);
      if ("result" in step) return { result: { disk: added.name } };
      cluster.files.remove(volumePath(added.name));
      return step;
    },
  },
});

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
