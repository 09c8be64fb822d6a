/**
 * Opens snapshots, and returns to them. A snapshot is as after a power cut, and its journal must be
 * replayed. So only a clone of it is ever mounted, which is called a view.
 *
 * @module
 */
import type { Snapshot } from "../../../base/snapshots/catalog.ts";
import { CHUNK_BYTES, roundUp } from "../../../base/snapshots/layout.ts";
import { locateMapping, locateRunFile } from "../../../base/snapshots/mappings.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import type { SnapshotRequest } from "../../../base/snapshots/verbs.ts";
import { DataWorkerError } from "../data/worker_call.ts";
import { removePath } from "../fs/off_thread.ts";
import { openDirectory } from "../fs/resolver.ts";
import { createMappings, describeVolume, findMappedVolume, runTool } from "./device_mapper.ts";
import { measureExt4, readAt } from "./header.ts";
import { closeView, listViewMounts, PoolSession, takeLock } from "./session.ts";
import { findByToken, listSnapshot, mustExist } from "./snapshots.ts";

const OPTIONS = "nosuid,nodev,noexec,errors=remount-ro";

/** Its disposal throws if it has been closed by force, because a reader may then have missed files. */
export interface OpenedSnapshot extends AsyncDisposable {
  readonly path: string;
}

/** Works on a clone that is mounted at `path`. It may take long, because no lock is held. */
type Edit = (path: string) => Promise<void> | void;

/** Mounts a snapshot read-only, until it is disposed of or dropped, or the disk leaves this host. */
export async function openSnapshot(root: string, id: number): Promise<OpenedSnapshot> {
  await using cleanup = new AsyncDisposableStack();
  const view = cleanup.use(await View.create(root, id));
  const path = await view.mount("ro");

  const owned = cleanup.move();
  return {
    path,
    async [Symbol.asyncDispose]() {
      await using _owned = owned;
      await view.mustBeIntact();
    },
  };
}

/** Like {@link openSnapshot}, at a path of the caller's, where it stays when this process ends. */
export async function showSnapshot(root: string, id: number, path: string): Promise<void> {
  using target = await openDirectory(path, { create: 0o755 });
  {
    using session = await PoolSession.open(root);
    const isShown = session.catalog.loose.some((view) =>
      view.source === id && listViewMounts(session.device, view.id).includes(target.path)
    );
    if (isShown) return;
  }

  await using cleanup = new AsyncDisposableStack();
  const view = cleanup.use(await View.create(root, id, { isShown: true }));
  await view.mount("ro", target.mountPoint);
  cleanup.move();
  view.disown();
}

/**
 * Makes a clone of a snapshot the live volume, from the next mount on. `prepare` may change the clone
 * first. The same commit lists the replaced volume as a snapshot, which this returns.
 */
export async function returnTo(
  root: string,
  id: number,
  { token, prepare }: { readonly token: string; readonly prepare: Edit },
): Promise<Snapshot> {
  const repeated = await findByToken(root, token);
  if (repeated !== null) return repeated;

  await using view = await View.create(root, id);
  await view.edit(prepare);

  using session = await PoolSession.open(root);
  await view.finish();
  const request = { origin: "restore", name: null, token } as const;
  return await listSnapshot(session, session.catalog.live, request, { live: view.id });
}

/** Lets `fill` change a clone of the mounted volume, and lists the result as a snapshot. */
export async function buildSnapshot(
  root: string,
  request: Required<SnapshotRequest>,
  fill: Edit,
): Promise<Snapshot> {
  const repeated = await findByToken(root, request.token);
  if (repeated !== null) return repeated;

  await using view = await View.create(root, "mounted");
  await view.edit(fill);

  using session = await PoolSession.open(root);
  await view.finish();
  return await listSnapshot(session, view.id, request);
}

/** A loose clone with its mapping. Any session deletes it once its owner's lock is free. */
class View implements AsyncDisposable {
  readonly id: number;
  readonly #root: string;
  readonly #device: string;
  readonly #bytes: number;
  readonly #owner: Deno.FsFile;

  private constructor(root: string, session: PoolSession, id: number, owner: Deno.FsFile) {
    this.id = id;
    this.#root = root;
    this.#device = session.device;
    this.#bytes = session.catalog.volumeBytes;
    this.#owner = owner;
  }

  static async create(
    root: string,
    source: number | "mounted",
    options: { readonly isShown?: boolean } = {},
  ): Promise<View> {
    using session = await PoolSession.open(root);
    const { device, catalog } = session;
    const from = source === "mounted" ? await session.findMounted() : mustExist(catalog, source).id;
    const id = await session.clone(from, options);

    await createMappings(device, [[`view${id}`, describeVolume(device, id, catalog.volumeBytes)]]);
    return new View(root, session, id, await takeLock(device, `view${id}.owner`));
  }

  /** Returns the mount point. */
  async mount(access: "ro" | "rw", target?: string): Promise<string> {
    const path = target ?? locateRunFile(this.#device, `view${this.id}`);
    if (target === undefined) await Deno.mkdir(path, { recursive: true });
    const options = ["--no-canonicalize", "-t", "ext4", "-o", `${access},${OPTIONS}`];
    await runTool("mount", ...options, "--", this.#mapping, path);
    return path;
  }

  /** Mounts the clone for `edit`, and makes its changes durable. */
  async edit(edit: Edit): Promise<void> {
    const path = await this.mount("rw");
    // The volume may have grown since the snapshot.
    const bytes = measureExt4(await readAt(this.#mapping, 0, CHUNK_BYTES)) ?? 0;
    if (roundUp(bytes) < this.#bytes) await runTool("resize2fs", "--", this.#mapping);

    await edit(path);
    // Unlike the unmount, this reports a write that has failed.
    await runTool("sync", "-f", path);
    await runTool("umount", "--", path);
  }

  /** Called under the pool's lock, before the clone gets its place in the catalog. */
  async finish(): Promise<void> {
    await this.mustBeIntact();
    await closeView(this.#device, this.id);
  }

  async mustBeIntact(): Promise<void> {
    if (await findMappedVolume(this.#device, `view${this.id}`) === this.id) return;
    const why = "the snapshot was closed while it was in use, to make room or to move the disk";
    throw new DataWorkerError(why, TRY_AGAIN);
  }

  disown(): void {
    this.#owner.close();
  }

  /** If anything fails here, the next session or the demotion does it. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const target of listViewMounts(this.#device, this.id)) {
      await runTool("umount", "--lazy", "--", target).catch(() => {});
    }
    this.disown();

    await closeView(this.#device, this.id).catch(() => {});
    using _deleting = await PoolSession.open(this.#root).catch(() => null);
    await removePath(locateRunFile(this.#device, `view${this.id}.owner`));
  }

  get #mapping(): string {
    return locateMapping(this.#device, `view${this.id}`);
  }
}
