/** The data worker's verbs that apply the rules of retention to a real pool. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { CONFIG_BACKUPS } from "../../../base/shell/database_functions.ts";
import type { KeeperReport, KeeperVerbs, KeptDisk } from "../../../base/snapshots/keeper_verbs.ts";
import { CHUNK_BYTES } from "../../../base/snapshots/layout.ts";
import { UNMANAGE_PREFIX } from "../../../base/snapshots/policy.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { listFolder } from "../fs/off_thread.ts";
import { openDirectory } from "../fs/resolver.ts";
import { growPool } from "../pool/creation.ts";
import { measureExt4, readAt } from "../pool/header.ts";
import { findSource } from "../pool/session.ts";
import {
  dropClones,
  dropSnapshots,
  editNotes,
  measureHeld,
  nameSnapshot,
  takeSnapshot,
} from "../pool/snapshots.ts";
import { showSnapshot } from "../pool/views.ts";
import { SnapshotKeeper } from "./keeper.ts";

export const KEEPER_HANDLERS: Pick<VerbHandlers, keyof KeeperVerbs> = {
  "tend-snapshots": (disk) => work(disk, (keeper) => keeper.tend()),
  "thin-snapshots": (disk) => openKeeper(disk).thin(),
  "request-snapshot": (disk) => work(disk, (keeper) => keeper.request(disk.name)),
  "remove-snapshot": (disk) => work(disk, (keeper) => keeper.remove(disk.snapshot)),
  async "keep-snapshot"(disk) {
    const { summary, refusal } = await work(disk, (keeper) => keeper.request(disk.name));
    if (refusal === null || summary.snapshots.some(({ name }) => name === disk.name)) return;
    throw new ProblemError(refusal.code, `${refusal.why}; or go on without it, with --no-copy`);
  },
  async "measure-file-system"({ root }) {
    const bytes = measureExt4(await readAt(findSource(root), 0, CHUNK_BYTES));
    if (bytes === null) throw new Error(`the file system at ${root} is not ext4`);
    return bytes;
  },
};

async function work(
  disk: KeptDisk,
  act: (keeper: SnapshotKeeper) => Promise<KeeperReport>,
): Promise<KeeperReport> {
  await growPool(disk.root);
  const report = await act(openKeeper(disk));
  await showUnmanaged(disk, report);
  return report;
}

function openKeeper(disk: KeptDisk): SnapshotKeeper {
  const { root } = disk;
  return new SnapshotKeeper(disk, {
    take: (origin) => takeSnapshot(root, { origin, name: null }),
    name: async (id, name) => void await nameSnapshot(root, id, name),
    drop: (ids) => dropSnapshots(root, ids),
    dropClones: () => dropClones(root),
    measureHeld: (ids) => measureHeld(root, ids),
    editNotes: (edit) => editNotes(root, edit),
    measureData() {
      const { bytes = 0, freeBytes = 0 } = capacitySync(root) ?? {};
      return bytes - freeBytes;
    },
    now: Date.now,
  });
}

/** Mounts each snapshot of `service unmanage` where a plain disk would have its copy. */
async function showUnmanaged(
  { service, root }: KeptDisk,
  { summary }: KeeperReport,
): Promise<void> {
  const folder = `${CONFIG_BACKUPS}/${service}`;
  // This removes the mount points of deleted snapshots, and fails for all that holds files.
  for (const name of await listFolder(folder)) {
    if (name.startsWith(UNMANAGE_PREFIX)) await Deno.remove(`${folder}/${name}`).catch(() => {});
  }

  for (const { id, name } of summary.snapshots) {
    if (!name?.startsWith(UNMANAGE_PREFIX)) continue;
    using parent = await openDirectory(folder, { create: 0o755 });
    await Deno.chmod(parent.pinned, 0o700);
    await showSnapshot(root, id, `${folder}/${name}`);
  }
}
