/** Checks and measures the directories that go onto a replicated disk. Pure. @module */
import { isToBeMade } from "../../base/cluster/disk_place.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Ext4Misfit } from "../../base/replication/ext4_limits.ts";
import { HOST_OWN, isWithin, UNMOUNTABLE } from "../../base/requirements/places.ts";
import type { TreeMeasures } from "../../base/shell/data_verbs.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import { counted } from "../../base/text/counted.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Asking } from "../calls.ts";
import { placeOf } from "../disks/new_disk.ts";
import { usage } from "../disks/stored.ts";
import type { Lack } from "./host_calls.ts";
import { type Directory, type DiskPlan, originalOf, type Plan, type Service } from "./plan.ts";
import type { Direction } from "./preflight.ts";
import { cannotProtect } from "./recipe.ts";
import { askDataWorker, lookForLines } from "./task.ts";
import type { EncryptionFinding } from "../../base/replication/storage_traits.ts";

export const GIB = 1024 ** 3;
/** ext4 gets an inode for so many bytes. */
const BYTES_PER_INODE = 16_384;
/** Beyond so many inodes, whose tables take 16 GiB, a disk gets a quarter of the usual share. */
const MANY_INODES = 2 ** 26;
/** ext4 counts inodes in 32 bits, and adds more when it grows. */
const INODES_MAX = 2 ** 30;
/** What ext4 leaves of a small disk, after its journal and its tables. */
export const USABLE = 0.8;
/** Each file gets two inodes. */
export const TABLE_BYTES_PER_FILE = 512;
const DIRECTORIES_MAX = 32;

/** Prints what is in the way of a mount at "$1", with the original at "$2". */
const STATE = String
  .raw`[ ! -d "$1" ] || { echo "exists"; find "$1" -maxdepth 0 -empty -printf 'empty\n'; }
if [ "$(realpath -m -- "$1")" != "$1" ] || { [ -e "$1" ] && [ ! -d "$1" ]; }; then echo "other"; fi
if [ -e "$2" ] || [ -L "$2" ]; then echo "original"; fi
case $(findmnt --fstab -n -o FSTYPE,OPTIONS -M "$1" 2> /dev/null) in
  *bind* | *noauto* | *automount*) ;; ext[234]\ * | xfs\ * | btrfs\ * | f2fs\ * | auto\ *) echo "volume" ;;
esac
LC_ALL=C.UTF-8 findmnt --list --noheadings --output TARGET | while IFS= read -r target; do
  case $target/ in "$1"/*) printf 'mount %s\n' "$target" ;; esac
done`;

/** Returns the directories by their real paths, without those inside another. Throws if one is unfit. */
export function* resolveDirectories(given: readonly Directory[]): Asking<readonly Directory[]> {
  const all: Directory[] = [];
  const reals = yield* findRealPaths(given.map(({ path }) => path));
  for (const [at, directory] of given.entries()) {
    const path = reals[at] ?? (directory.mayBeMissing ? directory.path : null);
    if (path === null) throw cannotProtect(`"${directory.path}" is not a directory on this host`);
    mustBeMountable(path);
    all.push({ ...directory, path });
  }
  const outermost = all.filter(({ path }, at) =>
    !all.some((other, its) => isWithin(path, other.path) && (path !== other.path || its < at))
  );
  mustBeFew(outermost);
  return outermost;
}

/**
 * Returns the real path of each directory, or null for anything else. Throws if a user's link leads
 * to what that user does not own, because the user would then choose what moves.
 */
export function* findRealPaths(paths: readonly string[]): Asking<readonly (string | null)[]> {
  if (paths.length === 0) return [];
  return (yield* askDataWorker("resolve-directories", { paths })).map((found) => {
    if ("real" in found) return found.real;
    const remedy = "if its target belongs to the service, name that instead";
    throw new ProblemError("ha.untrusted-link", `${found.refusal}; ${remedy}`);
  });
}

export function mustBeFew(directories: readonly Directory[]): void {
  if (directories.length <= DIRECTORIES_MAX) return;
  throw cannotProtect(
    `a service can have at most ${DIRECTORIES_MAX} directories; name one around them with --data`,
  );
}

export function mustBeMountable(path: string): void {
  const own = HOST_OWN.find((folder) => isWithin(folder, path) || isWithin(path, folder));
  if (own !== undefined || path === "/tmp") {
    throw cannotProtect(
      `"${path}" cannot move to another host, because each host needs its own ${own ?? path}; ` +
        "name the directory that holds only the service's files",
    );
  }
  if (!UNMOUNTABLE.test(path)) return;
  throw cannotProtect(
    `${JSON.stringify(path)} cannot be a mount point: rename it, so that it has no control ` +
      "character, none of % \\ [ ] * ? ^ $, and no double or final space",
  );
}

/** Throws if a directory overlaps with one of another protected service. */
export function mustBeApart({ directories }: Service, others: readonly Plan[]): void {
  for (const { service, hosts } of others) {
    for (const { volume } of Object.values(hosts)) {
      const own = directories.find(({ path }) => volume !== null && isWithin(volume, path));
      if (own !== undefined) throw cannotProtect(`"${own.path}" holds the disk of ${service.name}`);
    }
    for (const { path: taken } of service.directories) {
      const own = directories.find(({ path }) => isWithin(path, taken) || isWithin(taken, path));
      if (own === undefined) continue;
      throw cannotProtect(
        `"${own.path}" overlaps with "${taken}", which moves with ${service.resource}; to let ` +
          `two services share it, run pentad protect ${service.name} with the other's unit after it`,
      );
    }
  }
}

/** Throws unless each host can create the disk in `place`, and keeps that when a service moves. */
export function* mustStay(place: string, services: readonly Service[]): Asking<void> {
  if (!isToBeMade(placeOf(place, true))) throw usage("--place takes a volume group or a directory");
  if (!place.startsWith("/")) return;
  const [real = place] = yield* lookForLines('realpath -m -- "$1"', place);
  const moving = services.flatMap(({ directories }) => directories.map(({ path }) => path))
    .find((path) => isWithin(real, path));
  if (moving === undefined) return;
  throw cannotProtect(`the disk cannot be inside "${moving}", which moves; choose another --place`);
}

type Sum = "bytes" | "files" | "busyBytes" | "copyMs";

interface TreeFindings {
  /** Such as `user 33` and `group 33`. */
  readonly owners: readonly string[];
  /** The lines of a plan about what a copy would lose. */
  readonly notes: readonly string[];
  readonly misfits: readonly Ext4Misfit[];
  /** The trees in which fscrypt encrypts something. */
  readonly encryption: readonly EncryptionFinding[];
}

export interface Measured extends TreeFindings {
  /** Null if the service needs no disk. */
  readonly disk: DiskPlan | null;
}

export function* measureTrees(
  directories: readonly Pick<Directory, "path" | "hasForeignOwners">[],
): Asking<TreeFindings & { readonly sums: Required<Pick<DiskPlan, Sum>> }> {
  const paths = directories.map(({ path }) => path);
  const trees = paths.length === 0 ? [] : yield* askDataWorker("measure-trees", { paths });

  const sums = { bytes: 0, files: 0, busyBytes: 0, copyMs: 0 };
  for (const tree of trees) {
    for (const key of ["bytes", "files", "busyBytes", "copyMs"] as const) sums[key] += tree[key];
  }
  const owners = trees.flatMap((tree, at) => directories[at]?.hasForeignOwners ? [] : tree.owners);
  return {
    sums,
    owners: [...new Set(owners)],
    notes: trees.flatMap(describeFlagged),
    misfits: trees.flatMap(({ misfits }) => misfits),
    encryption: trees.flatMap(describeEncrypted),
  };
}

/** Throws if there is a file that ext4 cannot hold, because the copy would fail at that file. */
export function mustFitExt4(misfits: readonly Ext4Misfit[]): void {
  if (misfits.length === 0) return;
  throw cannotProtect(misfits.map(({ what, remedy }) => `${what}; ${remedy}`).join("\n"));
}

function describeEncrypted({ firstEncrypted: subject }: TreeMeasures): EncryptionFinding[] {
  return subject === null ? [] : [{ subject, state: "encrypted", detail: "fscrypt" }];
}

function describeFlagged({ flaggedFiles, firstFlagged }: TreeMeasures): string[] {
  if (firstFlagged === null) return [];
  const others = flaggedFiles > 1 ? ` and ${counted(flaggedFiles - 1, "other file")}` : "";
  return [
    `${firstFlagged}${others} will no longer be immutable or append-only; ` +
    "set that again afterwards, with chattr",
  ];
}

/** Reads through all directories. Throws if they would not fit on a disk of the size `asked`. */
export function* measure(
  service: Service,
  asked: string | undefined,
  fileSystem = "ext4",
): Asking<Measured> {
  const { sums, ...findings } = yield* measureTrees(service.directories);
  if (fileSystem === "ext4") mustFitExt4(findings.misfits);
  if (service.directories.length === 0 && !service.extraBytes) return { disk: null, ...findings };

  const bytes = sums.bytes + (service.extraBytes ?? 0);
  const files = sums.files + (service.extraFiles ?? 0);
  const busyBytes = sums.busyBytes + (service.extraBusyBytes ?? 0);
  const copyMs = sums.copyMs + (service.extraCopyMs ?? 0);
  const usual = service.defaultSize ??
    Math.ceil(2 * Math.max(1, bytes, files * BYTES_PER_INODE) / GIB) * GIB;
  const size = asked === undefined ? usual : parseSize(asked);
  if (size === null) throw cannotProtect(`"${asked}" is not a valid size (for example, 100G)`);

  const remedy = `without --size, it gets ${formatBytes(usual)}`;
  const spareBytes = size * USABLE - bytes;
  if (spareBytes < 0) {
    throw cannotProtect(
      `${formatBytes(bytes)} of files do not fit on a disk of ${formatBytes(size)}; ${remedy}`,
    );
  }

  // The share that is not usable has the tables for the usual number of inodes.
  const filesMax = Math.floor(size / BYTES_PER_INODE / 2 + spareBytes / TABLE_BYTES_PER_FILE);
  if (files > filesMax) {
    throw cannotProtect(
      `there are ${files} files, but ext4 on a disk of ${formatBytes(size)} has inodes for only ` +
        `${filesMax} beside their data; ${remedy}`,
    );
  }
  return { disk: { size, bytes, files, busyBytes, copyMs }, ...findings };
}

/** Returns the number of inodes for a new file system. */
export function countInodes({ size, files }: DiskPlan): number {
  const usual = size / BYTES_PER_INODE;
  const bySize = Math.min(usual, Math.max(MANY_INODES, usual / 4), INODES_MAX);
  return Math.ceil(Math.max(bySize, 2 * files));
}

/** Says whether a directory exists on this node's host, and what is in the way there. */
export function* inspectDirectory(
  { path, role }: Directory,
): Asking<
  { readonly exists: boolean; readonly isEmpty: boolean; readonly lacks: readonly Lack[] }
> {
  const original = originalOf(path);
  const found = yield* lookForLines(STATE, path, original);
  const isVolume = role === "data" && found.includes("volume") && found.includes(`mount ${path}`);
  const lacks = found.flatMap((line): Lack[] => {
    const mount = /^mount (.*)/.exec(line)?.[1];
    if (mount === path && isVolume) return [];
    if (mount === path) {
      const remedy = "name the directories inside it instead, or unmount it if it holds no data";
      return [{
        what: `${path} is a mount point, but not of a local volume with data in /etc/fstab`,
        remedy,
      }];
    }
    if (mount !== undefined) {
      const remedy = `run umount ${shellWord(mount)}, and remove it from /etc/fstab`;
      return [{ what: `another file system is mounted at ${mount}, inside ${path}`, remedy }];
    }
    if (line === "other") {
      return [{ what: `${path} is a file, or leads through a link`, remedy: "move that away" }];
    }
    if (line !== "original" || role !== "data") return [];
    const remedy = "rename it, because it may hold data that exists nowhere else";
    return [{ what: `${original} is left from an earlier time`, remedy }];
  });
  return { exists: found.includes("exists"), isEmpty: found.includes("empty") && !isVolume, lacks };
}

/** Returns the lines of a plan about the directories that have, or had, a volume of their own. */
export function* describeVolumes({ directories }: Service, direction: Direction): Asking<string[]> {
  const paths = directories.map(({ path }) => direction === "protect" ? path : originalOf(path));
  if (paths.length === 0) return [];
  const volumes = yield* lookForLines(
    'for path; do ! mountpoint -q -- "$path" || echo "$path"; done',
    ...paths,
  );
  return volumes.map((path) =>
    direction === "protect"
      ? `in /etc/fstab, the volume at ${path} gets the mount point ${originalOf(path)}`
      : `the volume at ${path} gets the data and its mount point back only if you have emptied it`
  );
}
