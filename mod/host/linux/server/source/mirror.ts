/**
 * Makes one file system of a machine and its directory on the server's disk equal, in either
 * direction, and in passes that may be repeated.
 *
 * As in `data/tree_copy.ts`, size and modification time are not trusted. Each pass first lists the
 * inode and the status change time of the sender's files, and copies those whose entry is new since
 * the previous pass. This compares no clocks. Without such a list, as after an interrupted pass or a
 * reboot of the sender, it compares the contents of all files.
 *
 * @module
 */
import type { CopyPass } from "../../../../base/shell/data_verbs.ts";
import { shellWord } from "../../../../base/text/shell_word.ts";
import { CopySandbox, TARGET } from "../../data/copy_sandbox.ts";
import { encodeRecords, readRecords, run } from "../../data/programs.ts";
import { syncDirectory } from "../../fs/atomic_write.ts";
import { folderOf, isThere } from "../../fs/files.ts";
import { removePath } from "../../fs/off_thread.ts";
import type { PathHandle } from "../../fs/resolver.ts";
import { confine, Machine, quoteComplaint, SSH_FAILED, UnreachableError, VIEW } from "./machine.ts";
import { findExcept } from "./machine_facts.ts";

const RSYNC = [
  "rsync",
  "--archive",
  "--hard-links",
  "--acls",
  "--xattrs",
  "--sparse",
  "--numeric-ids",
  "--modify-window=-1",
  "--force",
];
/** rsync exits with these if a file has vanished while its attributes were read, or before that. */
const PARTIAL_TRANSFER = 23;
const FILE_VANISHED = 24;
const ATTEMPTS_MAX = 3;
/** Such a file may change again within the same step of its file system's clock: three seconds. */
const JUST_CHANGED = ["-cmin", "-0.05"];
/** Such a file is updated in place, which writes only the changed blocks, and needs no room. */
const LARGE_DATA = ["-type", "f", "-size", "+16M", "-links", "1", "!", "-perm", "/111"];
const LARGE_FILES_MAX = 100_000;

export interface Mirror {
  readonly machine: Machine;
  readonly mount: string;
  readonly directory: PathHandle;
  readonly direction: "from-source" | "to-source";
  readonly pass: CopyPass;
  /** These paths, as seen from the mount point, are neither copied nor deleted. */
  readonly excluded: readonly string[];
  /** Further options of rsync. */
  readonly options: readonly string[];
  /** The file that keeps the list between passes. Its name is valid for one boot of the sender. */
  readonly stamp: string;
}

/** rsync has been unable to copy some files, as happens when they change meanwhile. */
export class PartialCopyError extends Error {}

/** Makes one pass, and resolves when the copy is durable. */
export async function mirrorFileSystem(mirror: Mirror): Promise<void> {
  const { stamp } = mirror;
  await removePath(`${stamp}.previous`);
  if (isThere(stamp)) await Deno.rename(stamp, `${stamp}.previous`);
  syncDirectory(folderOf(stamp));

  for (let attempt = 1;; attempt++) {
    try {
      await copyDifferences(mirror);
      break;
    } catch (error) {
      if (!(error instanceof PartialCopyError) || attempt === ATTEMPTS_MAX) throw error;
    }
  }

  await flush(mirror, "receiver");
  await run("sync", "--", `${stamp}.next`);
  await Deno.rename(`${stamp}.next`, stamp);
  await removePath(`${stamp}.previous`);
}

/** Runs rsync once, confined at both ends. Only in a live pass may files vanish. */
export async function transfer(mirror: Mirror, options: readonly string[]): Promise<void> {
  const { machine, mount, directory, direction, pass } = mirror;
  const ends = [`${machine.host}:./`, `${TARGET}/`];
  await using sandbox = await CopySandbox.open(directory, directory);
  const { code, err } = await sandbox.attempt([
    ...RSYNC,
    // Neither end sees a mount, and a nested subvolume of btrfs belongs to the copy.
    "--no-one-file-system",
    `--rsh=${machine.shell.map(shellWord).join(" ")}`,
    `--rsync-path=${[...machine.guard, ...confine(mount, ["rsync"])].map(shellWord).join(" ")}`,
    ...mirror.excluded.map((path) => `--exclude=${path}`),
    ...mirror.options,
    ...options,
    ...direction === "from-source" ? ends : ends.toReversed(),
  ]);
  if (code === 0 || (pass === "live" && code === FILE_VANISHED)) return;

  // rsync does not always pass on the exit status of ssh.
  if (code === SSH_FAILED || /^(Timeout, server|client_loop:|Connection to|ssh:) /m.test(err)) {
    throw new UnreachableError(machine, err);
  }
  await machine.run(["true"]);
  const why = err.replaceAll(`"${VIEW}/`, () => mount === "/" ? '"/' : `"${mount}/`);
  const isLocked = direction === "to-source" && err.includes("Operation not permitted");
  const remedy = isLocked
    ? ` (if the file is immutable, run: ${machine.prefix}chattr -ia FILE)`
    : "";
  const files = `${quoteComplaint(mount)} of ${machine.name}`;
  const message = `cannot copy ${files}${remedy}: ${quoteComplaint(why)}`;
  const isPartial = code === PARTIAL_TRANSFER || code === FILE_VANISHED;
  throw isPartial ? new PartialCopyError(message) : new Error(message);
}

/** Flushes the file system at one end. */
export async function flush(mirror: Mirror, end: End): Promise<void> {
  if (isMachine(mirror, end)) await mirror.machine.run(["sync", "-f", "--", mirror.mount]);
  else await run("sync", "-f", "--", mirror.directory.pinned);
}

type End = "sender" | "receiver";

async function copyDifferences(mirror: Mirror): Promise<void> {
  await listSenderFiles(mirror);
  // Flushing makes each mapped page report its next change.
  await flush(mirror, "sender");

  const hasPrevious = isThere(`${mirror.stamp}.previous`);
  if (hasPrevious) await copyChangedFiles(mirror);
  const isTrusted = hasPrevious || await isReceiverEmpty(mirror);
  await transfer(mirror, ["--delete-before", ...isTrusted ? [] : ["--checksum"]]);
}

async function listSenderFiles(mirror: Mirror): Promise<void> {
  const next = `${mirror.stamp}.next`;
  const unique = [...JUST_CHANGED, "-printf", `${crypto.randomUUID()} %P\\0`];
  const expression = ["-type", "f", "(", ...unique, "-o", "-printf", "%i:%C@ %P\\0", ")"];

  await Deno.writeTextFile(next, "");
  for await (const entries of findFiles(mirror, "sender", expression)) {
    await Deno.writeFile(next, encodeRecords(entries), { append: true });
  }
  await run("sort", "-z", "-S", "64M", "-T", folderOf(next), "-o", next, "--", next);
}

/** Updates the files whose entry is new, whatever their size and time say. */
async function copyChangedFiles(mirror: Mirror): Promise<void> {
  const { stamp } = mirror;
  const large = await findLargeData(mirror);

  for (const isInPlace of [true, false]) {
    const list = `${stamp}.list`;
    await Deno.writeTextFile(list, "");
    const changed = readRecords("comm", "-z", "-13", "--", `${stamp}.previous`, `${stamp}.next`);
    for await (const entries of changed) {
      const paths = entries.map((entry) => entry.slice(entry.indexOf(" ") + 1));
      // rsync would take a name that begins with "#" or ";" for a comment.
      const chosen = paths.filter((path) => large.has(path) === isInPlace).map((path) =>
        `./${path}`
      );
      await Deno.writeFile(list, encodeRecords(chosen), { append: true });
    }

    const selection = ["--from0", `--files-from=${list}`, "--existing", "--ignore-missing-args"];
    const options = [...selection, "--ignore-times", ...isInPlace ? ["--inplace"] : []];
    if ((await Deno.stat(list)).size > 0) await transfer(mirror, options);
    await Deno.remove(list);
  }
}

/** Leaves out the libraries and kernels, which a parked machine may be using. */
async function findLargeData(mirror: Mirror): Promise<Set<string>> {
  const large = new Set<string>();
  if (/^\/(usr|boot)(\/|$)/.test(mirror.mount)) return large;

  const data = { ...mirror, excluded: [...mirror.excluded, "/usr", "/boot"] };
  for await (const paths of findFiles(data, "receiver", [...LARGE_DATA, "-printf", "%P\\0"])) {
    for (const path of paths) if (large.size < LARGE_FILES_MAX) large.add(path);
  }
  return large;
}

async function isReceiverEmpty(mirror: Mirror): Promise<boolean> {
  if (isMachine(mirror, "receiver")) return false;
  return await run("find", `${mirror.directory.pinned}/`, "-type", "f", "-print", "-quit") === "";
}

function findFiles(
  mirror: Mirror,
  end: End,
  expression: readonly string[],
): AsyncGenerator<string[]> {
  const { machine, mount, directory, excluded, pass } = mirror;
  const command = findExcept(excluded, expression);
  if (isMachine(mirror, end)) return machine.find(confine(mount, command), pass === "live");
  return Machine.atLogin(null).find(["env", "-C", directory.pinned, ...command], pass === "live");
}

function isMachine({ direction }: Mirror, end: End): boolean {
  return (direction === "from-source") === (end === "sender");
}
