/**
 * Restores single paths of a service that may be running. Each is first copied to a folder of the same
 * disk that the service cannot reach, and then changes places with the present one in one rename. So
 * a path is at any moment either old or new.
 *
 * @module
 */
import { formatBytes } from "../../../base/size.ts";
import {
  type PathCheck,
  type PathStaging,
  type RestoredPath,
  type RestoreRun,
  STAGING_FOLDER,
} from "../../../base/snapshots/restore_verbs.ts";
import { HERE } from "../../ffi/abi.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { copyAttributes } from "../data/copy/attributes.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import type { Place } from "../data/copy/file_copy.ts";
import { encodeName, libc } from "../data/copy/libc.ts";
import { FileStatus } from "../data/copy/listing.ts";
import { makeDirectory, type WalkedDirectory } from "../data/copy/walk.ts";
import { CopySandbox, SOURCE, TARGET } from "../data/copy_sandbox.ts";
import { run } from "../data/programs.ts";
import { removeChild } from "../data/remove_tree.ts";
import { NoRoomError } from "../data/room.ts";
import { openDisk } from "../data/service_disk.ts";
import { bytesDurable } from "../fs/atomic_write.ts";
import { openDirectory, type PathHandle } from "../fs/resolver.ts";
import { mustHaveNoHolder } from "./holders.ts";
import {
  copyPlaces,
  inspectPlace,
  mustLeadThroughDirectories,
  type Names,
  splitPlace,
} from "./places.ts";

/** The copies are below this folder of a run, each at its place. */
const COPIES = "files";
const RECORD_FILE = "record.json";
/** The service keeps as much room as the copy takes, up to this. */
const RESERVE_BYTES_MAX = 256 * 1024 ** 2;

interface StagingRecord {
  /** The inode of each path's copy; null for a path that is to be removed. */
  readonly inodes: readonly (string | null)[];
  /** The snapshot in which no path has been replaced yet. */
  readonly replaced: number | null;
}

/** The root of the disk, and the two folders of a run. */
interface Trees {
  readonly live: Descriptor;
  readonly work: Descriptor;
  readonly copies: Descriptor;
}

/** Throws if {@link stagePaths} would refuse a path. It writes nothing. */
export async function checkPaths(source: string, check: PathCheck): Promise<void> {
  using disk = await openDisk(check.root);
  using from = await openDirectory(source);
  await using sandbox = await CopySandbox.open(from, disk);
  using former = Descriptor.openTop(sandbox.reach(SOURCE), "");
  using live = Descriptor.openTop(sandbox.reach(TARGET), disk.path);
  await mustBeRestorable(check, { disk, former, live });
}

/** Copies paths from the directory `source`, which is laid out like the disk. It changes no path yet. */
export async function stagePaths(source: string, staging: PathStaging): Promise<void> {
  const { root, token, paths } = staging;
  using disk = await openDisk(root);
  await removeChild(disk, STAGING_FOLDER);
  using _copies = await disk.openBelow(`${STAGING_FOLDER}/${token}/${COPIES}`, 0o700);

  using from = await openDirectory(source);
  await using sandbox = await CopySandbox.open(from, disk);
  using former = Descriptor.openTop(sandbox.reach(SOURCE), "");
  using trees = openTrees(sandbox, disk, token);
  await mustBeRestorable(staging, { disk, former, live: trees.live });

  const places = paths.map(({ place }) => splitPlace(place));
  copyPlaces({ source: former, target: trees.copies }, places, (walked) => mustFit(disk, walked));
  await run("sync", "-f", "--", disk.pinned);

  const inodes = places.map((names) => readInode(trees.copies, names));
  writeRecord(disk, token, { inodes, replaced: null });
}

/**
 * Puts the copies in their places, and returns the ID of a snapshot from just before. A repetition
 * leaves alone what is in place already, because the service may have written there since.
 */
export async function placePaths(
  { root, token, paths }: RestoreRun & { readonly paths: readonly RestoredPath[] },
  takeSnapshot: () => Promise<number>,
): Promise<number> {
  using disk = await openDisk(root);
  const record: StagingRecord = JSON.parse(Deno.readTextFileSync(locateRecord(disk, token)));
  await using sandbox = await CopySandbox.open(disk, disk);
  using trees = openTrees(sandbox, disk, token);

  const pending = paths.filter(({ place }, at) =>
    readInode(trees.copies, splitPlace(place)) === record.inodes[at]
  );
  let { replaced } = record;
  if (replaced === null || pending.length > 0) {
    await mustHaveNoHolder(disk, trees.live, pending);
    const newest = await takeSnapshot();
    if (replaced === null || pending.length === paths.length) replaced = newest;
    writeRecord(disk, token, { ...record, replaced });
  }

  for (const each of pending) {
    mustLeadThroughDirectories(trees.live, each, "on the disk");
    swapPlace(trees, splitPlace(each.place));
  }
  await run("sync", "-f", "--", disk.pinned);
  return replaced;
}

/** Deletes the copies, or the files that they have replaced. */
export async function dropStagedPaths({ root }: Pick<RestoreRun, "root">): Promise<void> {
  using disk = await openDisk(root);
  await removeChild(disk, STAGING_FOLDER);
}

/** Opens all three through one mount, because no rename crosses from one to another. */
function openTrees(sandbox: CopySandbox, disk: PathHandle, token: string): Trees & Disposable {
  using opened = new DisposableStack();
  const open = (parent: Descriptor, names: Names) =>
    opened.use(parent.openDirectory(names) ?? parent.reportMissing(names.join("/")));

  const live = opened.use(Descriptor.openTop(sandbox.reach(TARGET), disk.path));
  const work = open(live, [STAGING_FOLDER, token]);
  const copies = open(work, [COPIES]);
  const kept = opened.move();
  return { live, work, copies, [Symbol.dispose]: () => kept.dispose() };
}

async function mustBeRestorable(
  { paths, mayRemove, stopsFirst }: PathCheck,
  { disk, former, live }: { disk: PathHandle; former: Descriptor; live: Descriptor },
): Promise<void> {
  for (const wanted of paths) {
    mustLeadThroughDirectories(former, wanted, "in the snapshot");
    mustLeadThroughDirectories(live, wanted, "on the disk");
    if (mayRemove || inspectPlace(former, splitPlace(wanted.place)) !== null) continue;
    throw new Error(`the snapshot has no ${wanted.path}; check the path, or choose another time`);
  }
  if (!stopsFirst) await mustHaveNoHolder(disk, live, paths);
}

function mustFit(disk: PathHandle, walked: readonly WalkedDirectory[]): void {
  const files = walked.flatMap(({ changes }) => changes ?? []).map(({ status }) => status)
    .filter(({ type }) => type !== HERE.S_IFDIR);
  const bytes = new Map(files.map((status) => [status.id, 512 * Number(status.long("blocks"))]))
    .values().reduce((sum, each) => sum + each, 0);

  const { bytes: size = 0, availableBytes = 0 } = capacitySync(disk.pinned) ?? {};
  const needed = bytes + Math.min(bytes, size / 20, RESERVE_BYTES_MAX);
  if (needed <= availableBytes) return;
  throw new NoRoomError(
    `the copy needs ${formatBytes(needed)} beside the present files, and the disk has ` +
      `${formatBytes(availableBytes)} free; delete files, restore fewer paths at a time, or ` +
      "restore the whole service, which needs no free space",
  );
}

/** Afterwards, the folder of the copies has what was at the place, if anything was. */
function swapPlace(trees: Trees, names: Names): void {
  const [way, name = ""] = [names.slice(0, -1), names.at(-1)];
  const isRemoval = inspectPlace(trees.copies, names) === null;
  const isPresent = inspectPlace(trees.live, names) !== null;
  if (isRemoval && !isPresent) return;

  using live = provideWay(trees.live, way, { model: trees.copies, work: trees.work });
  using staged = provideWay(trees.copies, way, { model: trees.live, work: trees.work });
  const [copy, present] = [{ directory: staged, name }, { directory: live, name }];
  if (isRemoval) rename(present, copy, HERE.RENAME_NOREPLACE);
  else rename(copy, present, isPresent ? HERE.RENAME_EXCHANGE : HERE.RENAME_NOREPLACE);
}

/** Opens a directory. Each missing one on the way appears at once, with the attributes of its model. */
function provideWay(
  top: Descriptor,
  way: Names,
  { model, work }: { readonly model: Descriptor; readonly work: Descriptor },
): Descriptor {
  const found = top.openDirectory(way);
  if (found !== null) return found;

  using parent = provideWay(top, way.slice(0, -1), { model, work });
  using original = model.openDirectory(way) ?? model.reportMissing(way.join("/"));
  const [draft, name = ""] = [crypto.randomUUID(), way.at(-1)];
  using made = makeDirectory(work, draft);
  copyAttributes({ file: original, status: FileStatus.read(original) }, made);

  rename({ directory: work, name: draft }, { directory: parent, name }, HERE.RENAME_NOREPLACE);
  return parent.openDirectory([name]) ?? parent.reportMissing(name);
}

function rename(from: Place, to: Place, flags: number): void {
  const [source, target] = [encodeName(from.name), encodeName(to.name)];
  const call = () => libc().renameat2(from.directory.fd, source, to.directory.fd, target, flags);
  to.directory.call(call, "replace", { name: to.name });
}

function readInode(top: Descriptor, names: Names): string | null {
  return inspectPlace(top, names)?.long("inode").toString() ?? null;
}

function writeRecord(disk: PathHandle, token: string, record: StagingRecord): void {
  bytesDurable(locateRecord(disk, token), new TextEncoder().encode(JSON.stringify(record)));
}

function locateRecord(disk: PathHandle, token: string): string {
  return `${disk.at(STAGING_FOLDER)}/${token}/${RECORD_FILE}`;
}
