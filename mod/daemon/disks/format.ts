/** `storage format`: inspects a disk and labels it only if it is empty. @module */
import { toHex } from "../../base/codec/bytes.ts";
import type { ClusterId, NodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { DiskProcessPort } from "../../host/linux/disk/port.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import type { Disk, DiskFailure, DiskPort, ReservationState } from "../../host/ports.ts";
import {
  BLOCK_BYTES,
  classifyKeys,
  type Content,
  DISK_BYTES_MIN,
  freshBlocks,
  GROUP_MAX,
  HEAD_BYTES,
  inspect,
  TAIL_BYTES,
  WRITE_BYTES_MAX,
} from "../../storage/mod.ts";

/** The cluster and the node for which a disk is labelled, and how. */
export interface FormatRequest {
  readonly cluster: ClusterId;
  readonly clusterName: string;
  readonly self: NodeId;
  /**
   * Additional disks that form one witness together with the given disk; an even number of them.
   */
  readonly with: readonly string[];
  /** Whether to write the labels; if false, the disks are only inspected. */
  readonly commit: boolean;
}

/**
 * The response to a request to label a disk: what the disk contained, and the uuid of the label
 * that it has now (or would get).
 */
export interface FormatAnswer {
  readonly uuid: string;
  readonly found: string;
}

/**
 * Inspects a disk and (if `commit`) labels it. Refuses a disk that contains anything; if one of
 * several disks is refused, no label is written to any of them.
 */
export async function formatDisk(
  port: DiskPort,
  path: string,
  ask: FormatRequest,
): Promise<FormatAnswer> {
  const paths = [path, ...ask.with];
  if (paths.length % 2 === 0 || paths.length > GROUP_MAX || new Set(paths).size !== paths.length) {
    const why = `a witness needs an odd number of different disks, at most ${GROUP_MAX}`;
    throw new ProblemError("storage.unusable", why);
  }
  const disks: { readonly path: string; readonly disk: Disk; readonly uuid: string }[] = [];
  try {
    for (const each of paths) {
      // Open the disks one at a time, so that the error names the first disk that is refused.
      const disk = await diskCall<Disk>(each, (done) => port.open(each, done));
      disks.push({ path: each, disk, uuid: toHex(randomBytes(16)) });
      const known = await ours(disk, each, ask);
      if (known === null) {
        await mustBeNobodys(disk, each, ask);
        continue;
      }
      if (paths.length === 1) return { uuid: known, found: "this cluster's label" };
      const why = `"${each}" already has a label; all disks of a multi-disk witness must be empty`;
      throw new ProblemError("storage.unusable", why);
    }
    const group = disks.length === 1 ? [] : disks.map(({ uuid }) => uuid).sort();
    if (ask.commit) { for (const each of disks) await label(each, group, ask); }
    return { uuid: disks[0]?.uuid ?? "", found: "nothing" };
  } finally {
    for (const { disk } of disks) disk.close();
  }
}

/** Does the same as {@link formatDisk}, in a worker process that exits afterwards. */
export async function formatHere(
  selfCommand: readonly string[],
  path: string,
  ask: FormatRequest,
): Promise<FormatAnswer> {
  const port = new DiskProcessPort({ selfCommand });
  try {
    return await formatDisk(port, path, ask);
  } finally {
    await port.close();
  }
}

/**
 * Returns the uuid of a disk that this cluster has labelled; null if the disk is empty. Throws if
 * the disk contains anything else.
 */
async function ours(disk: Disk, path: string, ask: FormatRequest): Promise<string | null> {
  if (disk.sizeBytes < DISK_BYTES_MIN) {
    const why =
      `"${path}" is only ${disk.sizeBytes} bytes, but pentad needs at least ${DISK_BYTES_MIN}`;
    throw new ProblemError("storage.unusable", why);
  }
  const content = await look(disk, path);
  if (content.content === "empty") return null;
  if (content.content === "foreign") {
    throw new ProblemError("storage.foreign-disk", `"${path}" contains: ${content.name}`);
  }
  if (content.cluster === ask.cluster) return content.uuid;
  const why = `"${path}" is labelled for the cluster "${content.clusterName}"`;
  throw new ProblemError("storage.wrong-cluster", why);
}

/**
 * Refuses a disk on which another cluster or program has registered a reservation key. A registered
 * host may write to the disk, and as long as it is registered, no node can win a tie-break there.
 * Registrations remain even after the disk is wiped or the cluster that created them is gone. A
 * disk that cannot report registrations is assumed to have none.
 */
async function mustBeNobodys(
  disk: Disk,
  path: string,
  { cluster, self }: FormatRequest,
): Promise<void> {
  const found = await new Promise<ReservationState | DiskFailure>((done) =>
    disk.readReservations(done)
  );
  if ("failure" in found) return;
  const [key] = classifyKeys(found.keys, { cluster, self, key: null }).strangers;
  if (key === undefined) return;
  const why =
    `another cluster or program has registered the key 0x${key} on "${path}"; to remove it, run ` +
    `pentad storage reservations register ${path} --key 1, then clear ${path} --key 1`;
  throw new ProblemError("storage.foreign-disk", why);
}

/**
 * Reads the part of the disk that a label would overwrite, and the end of the disk, where some
 * formats keep their metadata.
 */
async function look(disk: Disk, path: string): Promise<Content> {
  const head = await readAll(disk, path, { from: 0, to: HEAD_BYTES });
  const end = Math.floor(disk.sizeBytes / BLOCK_BYTES) * BLOCK_BYTES;
  const tail = await readAll(disk, path, { from: Math.max(0, end - TAIL_BYTES), to: end });
  return inspect(head, tail);
}

async function readAll(
  disk: Disk,
  path: string,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Uint8Array> {
  const all = new Uint8Array(to - from);
  for (let at = from; at < to; at += WRITE_BYTES_MAX) {
    const length = Math.min(WRITE_BYTES_MAX, to - at);
    // Read the blocks in order, because sequential reads are fastest.
    all.set(await diskCall<Uint8Array>(path, (done) => disk.read(at, length, done)), at - from);
  }
  return all;
}

async function label(
  { disk, path, uuid }: { readonly disk: Disk; readonly path: string; readonly uuid: string },
  group: readonly string[],
  { cluster, clusterName, self }: FormatRequest,
): Promise<void> {
  const wallSeconds = Math.floor(Date.now() / 1000);
  const input = { uuid, cluster, clusterName, self, wallSeconds, group };
  for (const { offset, bytes } of freshBlocks(input)) {
    // Write the blocks one at a time, because the label must be written last.
    await diskCall<null>(path, (done) => disk.write(offset, bytes, done));
  }
}

/**
 * Wraps a callback-based disk operation in a promise. A failure becomes a ProblemError that names
 * the disk.
 */
export function diskCall<T>(
  path: string,
  start: (done: (result: T | DiskFailure) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) =>
    start((result) => {
      if (result !== null && typeof result === "object" && "failure" in result) {
        const { failure, detail } = result as DiskFailure;
        reject(new ProblemError("storage.unusable", `"${path}": ${failure}: ${detail}`));
      } else resolve(result as T);
    })
  );
}
