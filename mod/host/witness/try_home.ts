/**
 * Tests the location of a witness when an administrator configures it: is it reachable and
 * writable, does it enforce conditional writes, and how long does a change take?
 *
 * @module
 */
import { type BucketHome, type FolderHome, homeName } from "../../base/cluster/witness_home.ts";
import { type Mount, mountBelow } from "../linux/fuse/mountinfo.ts";
import type { Disk, DiskFailure, DiskPort } from "../ports.ts";
import { BucketObject } from "./bucket_object.ts";
import type { HomeAnswer } from "./shared_volume.ts";

/** The test result for a witness location that is suitable. */
export interface HomeTrial {
  /** How long one change to the witness takes. */
  readonly changeMs: number;
}

/** File systems that are local to one host. */
const LOCAL: ReadonlySet<string> = new Set([
  ...["bcachefs", "btrfs", "exfat", "ext2", "ext3", "ext4", "f2fs", "jfs", "ntfs3", "overlay"],
  ...["ramfs", "tmpfs", "vfat", "xfs", "zfs"],
]);
/** Timeout for testing a bucket. */
const TRIAL_MS = 30_000;

/**
 * Tests the folder or bucket that is to store a witness. `disks` must be the implementation that
 * does each disk's I/O in a separate process, because access to a folder may hang.
 */
export function tryHome(
  home: FolderHome | BucketHome,
  disks: DiskPort,
): Promise<HomeTrial | DiskFailure> {
  return home.kind === "folder" ? tryFolder(homeName(home), disks) : tryBucket(home);
}

/**
 * Tests a folder by writing a new revision with unchanged contents (a `drain` call). Creates the
 * folder if it is missing.
 */
async function tryFolder(path: string, disks: DiskPort): Promise<HomeTrial | DiskFailure> {
  const opened = await new Promise<Disk | DiskFailure>((done) => disks.open(path, done));
  if ("failure" in opened) return opened;
  const begin = performance.now();
  const failure = await new Promise<DiskFailure | null>((done) => {
    if (opened.drain === undefined) done({ failure: "unsupported", detail: `"${path}" is a disk` });
    else opened.drain(done);
  });
  const changeMs = Math.round(performance.now() - begin);
  opened.close();
  if (failure !== null) return failure;
  return { changeMs };
}

/**
 * Returns the type of the file system that contains a folder (such as `ext4`) if it is local to
 * this host; null for other types. Unless the host exports the folder, the other nodes cannot reach
 * it, and a witness there fails together with this node.
 */
export function localType(mounts: readonly Mount[], path: string): string | null {
  const type = mountBelow(mounts, path)?.type ?? "";
  return LOCAL.has(type) ? type : null;
}

/**
 * Tests a bucket by writing a temporary object next to the one that stores the witness, and then
 * deletes the temporary object.
 */
async function tryBucket(home: BucketHome): Promise<HomeTrial | DiskFailure> {
  const signal = AbortSignal.timeout(TRIAL_MS);
  try {
    const trial = new BucketObject(home, `${home.object}.trial`);
    const result = await tryConditions(trial, signal);
    await trial.remove(signal);
    return result;
  } catch (error) {
    if (!signal.aborted) return { failure: "absent", detail: `"${home.endpoint}" is not a URL` };
    const detail = `${homeName(home)} did not respond within ${TRIAL_MS / 1000} s`;
    return { failure: "hung", detail: `${detail}: ${String(error)}` };
  }
}

async function tryConditions(
  trial: BucketObject,
  signal: AbortSignal,
): Promise<HomeTrial | DiskFailure> {
  // Read the test object first: it may be left over from an earlier test, because not every access
  // key has permission to delete it.
  const begin = performance.now();
  const before = await trial.read(signal);
  if (before.answer !== "found" && before.answer !== "nothing") return failureOf(before);
  const over = before.answer === "found" ? before.version : null;
  const made = await trial.replace(over, new Uint8Array([1]), signal);
  const changeMs = Math.round(performance.now() - begin);
  if (made.answer !== "done") return failureOf(made);
  const found = await trial.read(signal);
  if (found.answer !== "found") return failureOf(found);
  const again = await trial.replace(null, new Uint8Array([2]), signal);
  if (again.answer !== "conflict") return ignored(again, "If-None-Match");
  const replaced = await trial.replace(found.version, new Uint8Array([3]), signal);
  if (replaced.answer !== "done") return failureOf(replaced);
  const late = await trial.replace(found.version, new Uint8Array([4]), signal);
  if (late.answer !== "conflict") return ignored(late, "If-Match");
  return { changeMs };
}

function ignored(answer: HomeAnswer, condition: string): DiskFailure {
  if (answer.answer !== "done") return failureOf(answer);
  const detail =
    `The object store ignores ${condition}, so two nodes could win a tie-break at the same time; ` +
    "use one that supports conditional writes";
  return { failure: "unsupported", detail };
}

function failureOf(answer: HomeAnswer): DiskFailure {
  if (answer.answer === "failed") return answer.failure;
  const detail = answer.answer === "lost"
    ? answer.detail
    : `Unexpected response: "${answer.answer}"`;
  return { failure: "io", detail };
}
