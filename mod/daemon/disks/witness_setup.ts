/**
 * Prepares the location of a witness that is not a disk: labels an empty location for this cluster,
 * accepts a location with this cluster's label, and refuses any other.
 *
 * @module
 */
import { toHex } from "../../base/codec/bytes.ts";
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import type { Disk, DiskPort } from "../../host/ports.ts";
import { BLOCK_BYTES, decodeLabel, freshBlocks, LABEL_BLOCK } from "../../storage/mod.ts";
import { diskCall } from "./format.ts";

/** What {@link prepareWitness} found at the intended witness location. */
export interface PreparedWitness {
  /** UUID in the witness's label: the existing one, or the one that would be written. */
  readonly uuid: string;
  readonly isNew: boolean;
  /** How long one write to the witness took; null if nothing was written. */
  readonly changeMs: Millis | null;
}

/** Inspects the location `name` and (with `commit`) labels it if it is empty. */
export async function prepareWitness(
  port: DiskPort,
  name: string,
  ask: { readonly spec: ClusterSpec; readonly self: NodeId; readonly commit: boolean },
): Promise<PreparedWitness> {
  const { spec, self, commit } = ask;
  const disk = await diskCall<Disk>(
    name,
    (done) => port.open(name, done, { acceptsRollback: true }),
  );
  try {
    if (disk.kind !== "witness") {
      throw new ProblemError(
        "storage.witness-unfit",
        `"${name}" is not a witness directory, bucket or server`,
      );
    }
    const offset = LABEL_BLOCK * BLOCK_BYTES;
    const block = await diskCall<Uint8Array>(name, (done) => disk.read(offset, BLOCK_BYTES, done));
    const label = decodeLabel(block);
    if (label.found === "ok") {
      const { cluster, clusterName, uuid } = label.value;
      if (cluster === spec.id) return { uuid, isNew: false, changeMs: null };
      const why = `"${name}" is the witness of the cluster "${clusterName}"`;
      throw new ProblemError("storage.wrong-cluster", why);
    }
    if (label.found !== "blank") {
      throw new ProblemError("storage.foreign-disk", `"${name}" has no valid label: ${label.why}`);
    }
    const uuid = toHex(randomBytes(16));
    const changeMs = commit ? await writeLabel(disk, name, { uuid, spec, self }) : null;
    return { uuid, isNew: true, changeMs };
  } finally {
    disk.close();
  }
}

/** Writes the label of a new witness, and returns how long the slowest write took. */
async function writeLabel(
  disk: Disk,
  name: string,
  { uuid, spec, self }: {
    readonly uuid: string;
    readonly spec: ClusterSpec;
    readonly self: NodeId;
  },
): Promise<Millis> {
  const wallSeconds = Math.floor(Date.now() / 1000);
  const input = { uuid, cluster: spec.id, clusterName: spec.name, self, wallSeconds, group: [] };
  let slowest = 0;
  // The new witness is still empty, so skip all-zero blocks. The label is written last.
  for (const { offset, bytes } of freshBlocks(input)) {
    if (bytes.every((byte) => byte === 0)) continue;
    const begun = performance.now();
    // deno-lint-ignore no-await-in-loop -- the label must be written last
    await diskCall<null>(name, (done) => disk.write(offset, bytes, done));
    slowest = Math.max(slowest, performance.now() - begun);
  }
  return Math.round(slowest);
}
