/**
 * Exclusive use of a mounted disk's pool, in the data worker. A demotion kills whoever holds the lock,
 * so the daemon never takes it. Nothing that can wait for room in the pool happens under it, because
 * making room needs it too.
 *
 * The catalog lists a thin volume as loose before it is created, and until it has been deleted. So
 * after a crash at any point, the next session knows what to delete.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { formatBytes } from "../../../base/size.ts";
import { CHUNK_BYTES } from "../../../base/snapshots/layout.ts";
import {
  findPoolDevice,
  locateMapping,
  locateRunFile,
  nameMapping,
} from "../../../base/snapshots/mappings.ts";
import { DataWorkerError } from "../data/worker_call.ts";
import { removePath } from "../fs/off_thread.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import {
  dmsetup,
  findMappedVolume,
  type PoolStatus,
  readPoolStatus,
  registerPool,
  runTool,
  tellPool,
  tellPoolAtRest,
} from "./device_mapper.ts";
import { type Catalog, completeHeader, readHeader, writeCatalog } from "./header.ts";

/** With less, the writes that are under way might wait for room while the volume is suspended. */
const FREE_BYTES_MIN = 4 * 1024 ** 2;
/** The most metadata that one chunk needs, in a volume's tree or as a count of its references. */
const METADATA_PER_CHUNK = 64;
/** This share of the metadata stays free besides, for the changes of one transaction. */
const METADATA_RESERVE = 0.05;

export class PoolSession implements Disposable {
  readonly device: string;
  readonly #catalogOffset: number;
  readonly #held: DisposableStack;
  #catalog: Catalog;

  private constructor(device: string, offset: number, catalog: Catalog, held: DisposableStack) {
    this.device = device;
    this.#catalogOffset = offset;
    this.#catalog = catalog;
    this.#held = held;
  }

  /** Waits for the lock, and first clears away what a crash has left. */
  static async open(root: string): Promise<PoolSession> {
    const device = findPoolDevice(findSource(root));
    if (device === null) throw new Error(`the disk at ${root} has no snapshots`);

    using held = new DisposableStack();
    held.use(await takeLock(device, "main.lock"));
    // This keeps the disk from being demoted, and thus the catalog from changing on the other host.
    held.use(await Deno.open(device));
    if (findPoolDevice(findSource(root)) !== device) throw notMounted(root);

    const header = await readHeader(device);
    const catalog = await completeHeader(device, header);
    const session = new PoolSession(device, header.catalogOffset, catalog, held.move());
    // What cannot be deleted now must not keep the pool from being read or enlarged.
    await session.#recover().catch(() => {});
    return session;
  }

  get catalog(): Catalog {
    return this.#catalog;
  }

  /** Changes the catalog atomically and durably. */
  async commit(change: Partial<Catalog>): Promise<void> {
    const catalog = { ...this.#catalog, ...change };
    await writeCatalog(this.device, { catalogOffset: this.#catalogOffset, catalog });
    this.#catalog = catalog;
  }

  /** Returns the volume that is mounted. After a return to a snapshot, the catalog's is another. */
  async findMounted(): Promise<number> {
    const id = await findMappedVolume(this.device, "live");
    if (id === null) throw notMounted(this.device);
    return id;
  }

  /** Clones a thin volume, and returns the number of the clone, which is loose. */
  async clone(source: number, { isShown = false } = {}): Promise<number> {
    const { nextId: id, loose } = this.#catalog;
    await this.mustHaveRoom();
    const tell = source === await this.findMounted() ? tellPoolAtRest : tellPool;

    await this.commit({ nextId: id + 1, loose: [...loose, { id, source, isShown }] });
    await tell(this.device, `create_snap ${id} ${source}`);
    // The message succeeds even if the kernel could not make it durable.
    mustBeWritable(await readPoolStatus(this.device));
    return id;
  }

  /** Throws unless the metadata would suffice even if the service then rewrote everything. */
  async mustHaveRoom(): Promise<void> {
    const status = await readPoolStatus(this.device);
    const { poolBytes, usedBytes, metadataBytes, metadataShare } = status;
    mustBeWritable(status);
    if (poolBytes - usedBytes < FREE_BYTES_MIN) {
      throw new ProblemError("storage.pool-full", `all ${formatBytes(poolBytes)} are in use`);
    }

    const chunks = (poolBytes + this.#catalog.volumeBytes) / CHUNK_BYTES;
    if ((1 - METADATA_RESERVE - metadataShare) * metadataBytes < chunks * METADATA_PER_CHUNK) {
      throw new ProblemError("storage.pool-full", "the pool's metadata is nearly full");
    }
  }

  /** Deletes loose volumes, also those that are in use. */
  async deleteLoose(ids: readonly number[]): Promise<void> {
    if (ids.length === 0) return;
    mustBeWritable(await readPoolStatus(this.device));

    const mappings = await dmsetup("ls");
    for (const id of ids) {
      const name = nameMapping(this.device, `view${id}`);
      if (mappings.split(/\s+/).includes(name)) await closeView(this.device, id);
      await tellPool(this.device, `delete ${id}`).catch((error) => {
        if (!messageOf(error).includes("No data available")) throw error;
      });
    }

    mustBeWritable(await readPoolStatus(this.device));
    await this.commit({ loose: this.#catalog.loose.filter(({ id }) => !ids.includes(id)) });
  }

  /** Ends a measurement, whose copy of the metadata keeps deleted volumes from being freed. */
  async releaseMetadata(): Promise<void> {
    const { heldRoot } = await readPoolStatus(this.device);
    if (heldRoot !== null) await tellPool(this.device, "release_metadata_snap");
  }

  [Symbol.dispose](): void {
    this.#held.dispose();
  }

  async #recover(): Promise<void> {
    const { device } = this;
    const unused = this.#catalog.loose.filter(({ id, isShown }) =>
      !isLocked(device, `view${id}.owner`) && !(isShown && listViewMounts(device, id).length > 0)
    );
    if (unused.length === 0) return;

    using _rest = await takeLock(device, "pause.lock");
    await dmsetup("resume", "--nolockfs", nameMapping(device, "live"));
    await this.deleteLoose(unused.map(({ id }) => id));
  }
}

/**
 * Returns the device that is mounted at `root`, without accessing the file system. Before the mount,
 * the live volume's own path may stand for `root`.
 */
export function findSource(root: string): string {
  if (findPoolDevice(root) !== null) return root;
  const mount = mountAt(readMounts(), root);
  if (mount === null) throw notMounted(root);
  return mount.source;
}

/** Waits for one of a pool's locks, which ends with its file or with this process. */
export async function takeLock(device: string, name: string): Promise<Deno.FsFile> {
  registerPool(device);
  const file = await Deno.open(locateRunFile(device, name), { create: true, write: true });
  await file.lock(true);
  return file;
}

export function isLocked(device: string, name: string): boolean {
  using file = Deno.openSync(locateRunFile(device, name), { create: true, write: true });
  return !file.tryLockSync(true);
}

export function listViewMounts(device: string, id: number): readonly string[] {
  const view = locateMapping(device, `view${id}`);
  return readMounts().filter(({ source }) => source === view).map(({ target }) => target);
}

/**
 * Makes a view let go of its volume, whoever uses it. While its owner lives, it stays mounted, so that
 * a reader meets errors rather than an empty directory.
 */
export async function closeView(device: string, id: number): Promise<void> {
  const name = nameMapping(device, `view${id}`);
  await dmsetup("wipe_table", "--force", "--nolockfs", "--noflush", name);
  if (isLocked(device, `view${id}.owner`)) return;

  for (const target of listViewMounts(device, id)) await runTool("umount", "--lazy", "--", target);
  // A mapping that is still open holds nothing, and the demotion tries again.
  await dmsetup("remove", name).catch(() => {});
  await removePath(locateRunFile(device, `view${id}`));
}

export function mustBeWritable({ isWritable }: PoolStatus): void {
  if (isWritable) return;
  throw new ProblemError("storage.pool-read-only", "the pool's metadata is full, or has an error");
}

function notMounted(root: string): Error {
  return new DataWorkerError(`the disk is not mounted at ${root}`, TRY_AGAIN);
}
