/** Takes, lists, names, measures and drops the snapshots of a mounted disk. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import type { PoolState, Snapshot, SnapshotOrigin } from "../../../base/snapshots/catalog.ts";
import { CHUNK_BYTES, sumBytes } from "../../../base/snapshots/layout.ts";
import { findPoolDevice, locateMapping } from "../../../base/snapshots/mappings.ts";
import type { SnapshotRequest } from "../../../base/snapshots/verbs.ts";
import { DataWorkerError } from "../data/worker_call.ts";
import { commandOf, textOf } from "../system/command.ts";
import { buildEnvironment, readPoolStatus, runTool, tellPool } from "./device_mapper.ts";
import { type Catalog, SNAPSHOTS_MAX } from "./header.ts";
import { findSource, isLocked, mustBeWritable, PoolSession, takeLock } from "./session.ts";

/** A snapshot does not wait longer for the trim. The next one goes on where it has stopped. */
const TRIM_SECONDS = 20;
const ERROR_BYTES_MAX = 4096;
const MAPPING = /data_(?:begin|block)="(\d+)"(?: length="(\d+)")?/g;

/** Returns null for a plain disk. */
export async function readPool(root: string): Promise<PoolState | null> {
  if (findPoolDevice(findSource(root)) === null) return null;
  using session = await PoolSession.open(root);
  return await readState(session);
}

/** Returns the snapshot that a request with this token has made; null if there is none. */
export async function findByToken(root: string, token: string): Promise<Snapshot | null> {
  using session = await PoolSession.open(root);
  return findRepeated(session.catalog, { token });
}

/** The snapshot holds all that was written before the call, and is as after a power cut. */
export async function takeSnapshot(root: string, request: SnapshotRequest): Promise<Snapshot> {
  {
    using session = await PoolSession.open(root);
    const repeated = findRepeated(session.catalog, request);
    if (repeated !== null) return repeated;
    await session.mustHaveRoom();
  }

  // Without a trim, each snapshot would also keep the blocks of files that are long gone.
  if (request.origin === "schedule") {
    await runTool("timeout", "-s", "KILL", `${TRIM_SECONDS}`, "fstrim", root).catch(() => {});
  }
  await runTool("sync", "-f", root);

  using session = await PoolSession.open(root);
  const repeated = findRepeated(session.catalog, request);
  if (repeated !== null) return repeated;
  mustAdmit(session.catalog, request.name);
  // Every write that was confirmed before this moment is in the snapshot.
  const takenAt = Date.now();
  const id = await session.clone(await session.findMounted());
  return await listSnapshot(session, id, { ...request, takenAt });
}

/** Deletes snapshots, and closes their views by force: room comes before a backup. */
export async function dropSnapshots(root: string, ids: readonly number[]): Promise<void> {
  using session = await PoolSession.open(root);
  mustBeWritable(await readPoolStatus(session.device));
  const { snapshots, loose } = session.catalog;
  // After a return to a snapshot, the replaced volume is mounted until the service has stopped.
  const mounted = await session.findMounted();
  const dropped = snapshots.filter(({ id }) => ids.includes(id) && id !== mounted);

  await session.commit({
    snapshots: snapshots.filter((each) => !dropped.includes(each)),
    loose: [...loose, ...dropped.map(({ id }) => ({ id, source: id, isShown: false }))],
  });
  await session.releaseMetadata();
  const doomed = session.catalog.loose.filter(({ source }) => ids.includes(source));
  await session.deleteLoose(doomed.map(({ id }) => id));
}

/** Deletes all snapshots of one origin. */
export async function dropByOrigin(root: string, origin: SnapshotOrigin): Promise<void> {
  const { snapshots = [] } = await readPool(root) ?? {};
  const ids = snapshots.filter((each) => each.origin === origin).map(({ id }) => id);
  if (ids.length > 0) await dropSnapshots(root, ids);
}

/** Closes and deletes every clone that is being written or read, when no snapshot is left to drop. */
export async function dropClones(root: string): Promise<void> {
  using session = await PoolSession.open(root);
  await session.releaseMetadata();
  await session.deleteLoose(session.catalog.loose.map(({ id }) => id));
}

export async function nameSnapshot(root: string, id: number, name: string): Promise<Snapshot> {
  using session = await PoolSession.open(root);
  const { snapshots } = session.catalog;
  mustExist(session.catalog, id);
  mustAdmit({ snapshots: snapshots.filter((each) => each.id !== id) }, name);

  const renamed = snapshots.map((each) => each.id === id ? { ...each, name } : each);
  await session.commit({ snapshots: renamed });
  return mustExist(session.catalog, id);
}

/** Replaces the notes by what `edit` returns, and returns the state with them. */
export async function editNotes(
  root: string,
  edit: (state: PoolState) => string,
): Promise<PoolState> {
  using session = await PoolSession.open(root);
  const state = await readState(session);
  const notes = edit(state);
  if (notes !== state.notes) await session.commit({ notes });
  return { ...state, notes };
}

/** Returns the bytes that these snapshots occupy together. A drop need not wait, and interrupts it. */
export async function measureHeld(root: string, ids: readonly number[]): Promise<number> {
  if (ids.length === 0) return 0;
  const device = findPoolDevice(findSource(root)) ?? "";
  using _measuring = await takeLock(device, "measure.lock");

  let chunks: number;
  {
    using session = await PoolSession.open(root);
    for (const id of ids) mustExist(session.catalog, id);
    chunks = sumBytes(session.catalog.data) / CHUNK_BYTES;
    await session.releaseMetadata();
    await tellPool(device, "reserve_metadata_snap");
  }
  const count = await countChunks(device, ids, chunks).catch((error: Error) => error);

  using session = await PoolSession.open(root);
  if ((await readPoolStatus(device)).heldRoot === null) {
    throw new DataWorkerError("A snapshot was removed during the measurement", TRY_AGAIN);
  }
  await session.releaseMetadata();
  if (count instanceof Error) throw count;
  return count * CHUNK_BYTES;
}

/** Lists a volume as a snapshot, in the same commit as `change`. */
export async function listSnapshot(
  session: PoolSession,
  id: number,
  { origin, name, token, takenAt = Date.now() }: SnapshotRequest & { readonly takenAt?: number },
  change: Partial<Catalog> = {},
): Promise<Snapshot> {
  const { snapshots, loose } = session.catalog;
  mustAdmit(session.catalog, name);
  const snapshot = { id, takenAt, origin, name };
  await session.commit({
    ...change,
    snapshots: [...snapshots, { ...snapshot, token: token ?? null }],
    loose: loose.filter((each) => each.id !== id && each.id !== change.live),
  });
  return snapshot;
}

export function findRepeated(
  { snapshots }: Catalog,
  { token }: Pick<SnapshotRequest, "token">,
): Snapshot | null {
  const found = snapshots.find((each) => each.token === token);
  return found === undefined ? null : describeSnapshot(found);
}

export function mustExist({ snapshots }: Catalog, id: number): Snapshot {
  const found = snapshots.find((each) => each.id === id);
  if (found === undefined) throw new Error(`snapshot ${id} no longer exists`);
  return describeSnapshot(found);
}

function mustAdmit({ snapshots }: Pick<Catalog, "snapshots">, name: string | null): void {
  if (name !== null && snapshots.some((each) => each.name === name)) {
    throw new Error(`another snapshot has the name "${name}"`);
  }
  if (snapshots.length >= SNAPSHOTS_MAX) {
    throw new ProblemError("storage.pool-full", `the disk has ${SNAPSHOTS_MAX} snapshots`);
  }
}

function describeSnapshot({ id, takenAt, origin, name }: Snapshot): Snapshot {
  return { id, takenAt, origin, name };
}

async function readState(session: PoolSession): Promise<PoolState> {
  const { device, catalog: { snapshots, volumeBytes, notes } } = session;
  const { poolBytes, usedBytes, metadataShare, heldRoot } = await readPoolStatus(device);
  // A measurement that has crashed leaves its copy of the metadata.
  if (heldRoot !== null && !isLocked(device, "measure.lock")) {
    await session.releaseMetadata().catch(() => {});
  }

  const listed = snapshots.map(describeSnapshot);
  return { snapshots: listed, volumeBytes, notes, poolBytes, usedBytes, metadataShare };
}

/** Counts the chunks that any of the volumes maps, in the frozen copy of the metadata. */
async function countChunks(device: string, ids: readonly number[], all: number): Promise<number> {
  const selection = ids.flatMap((id) => ["--dev-id", String(id)]);
  const command = ["thin_dump", ...selection, locateMapping(device, "meta"), "--metadata-snap"];
  const streams = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  await using child = commandOf(command, { ...streams, env: buildEnvironment() }).spawn();
  const complaints = textOf(child.stderr, ERROR_BYTES_MAX);

  const isMapped = new Uint8Array(all);
  let rest = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = rest + text;
    const end = lines.lastIndexOf("\n") + 1;
    for (const [, first, length = 1] of lines.slice(0, end).matchAll(MAPPING)) {
      isMapped.fill(1, Number(first), Number(first) + Number(length));
    }
    rest = lines.slice(end);
  }

  if (!(await child.status).success) throw new Error(`thin_dump: ${(await complaints).trim()}`);
  return isMapped.reduce((sum, each) => sum + each, 0);
}
