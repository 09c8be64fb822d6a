/**
 * On a standby, dpkg writes a package's files into the host's own directories. A mount later covers
 * them, or the writer's configuration replaces them. This module finds them again, so that a skipped
 * update needs no download. Its caller trusts a file only if that has the package's checksum.
 *
 * @module
 */
import fs from "node:fs";
import { stripFileName } from "../../../base/requirements/places.ts";
import { HERE } from "../../ffi/abi.ts";
import { cString, openLibc } from "../../ffi/libc.ts";
import { attempt } from "../footprint/files.ts";
import { commandOf, outputOf } from "../system/command.ts";
import { FILE_BYTES_MAX, type FileContent, lstatFile, writeDraft } from "./packaged_files.ts";

/** This call has the same number on all architectures. */
const SYS_OPEN_TREE = 428n;
const OPEN_TREE_CLONE = 1;
const AT_FDCWD = -100n;
const CONFFILE_BYTES_MAX = 1024 ** 2;

const SYMBOLS = {
  // long syscall(long number, ...);
  syscall: { parameters: ["i64", "i64", "buffer", "i64"], result: "i64" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

interface CoveredFile {
  /** A path that leads to it, past the mount. */
  readonly covered: string;
  readonly info: Deno.FileInfo;
  /** True if only root can change the directories on that path. */
  readonly isRootOnly: boolean;
}

/** Reads the file that the mount at `directory` covers at `path`; null if there is none. */
export function readCoveredFile(directory: string, path: string): FileContent | null {
  return useCoveredFile(directory, path, ({ covered, info }) => {
    return { bytes: Deno.readFileSync(covered), info };
  });
}

/** Gives such a file the bytes and the time of `content`. It keeps its owner and its mode. */
export function replaceCoveredFile(directory: string, path: string, content: FileContent): void {
  useCoveredFile(directory, path, ({ covered, info, isRootOnly }) => {
    // A process that was inside before the mount could still put a link in the way.
    if (!isRootOnly) return;
    const draft = covered.replace(/[^/]+$/, ".$&.dpkg-tmp");
    writeDraft(draft, { bytes: content.bytes, info: { ...info, mtime: content.info.mtime } });
    Deno.renameSync(draft, covered);
  });
}

function useCoveredFile<T>(
  directory: string,
  path: string,
  use: (file: CoveredFile) => T,
): T | null {
  const { syscall, close } = library ??= openLibc(SYMBOLS);
  const parent = stripFileName(directory);
  // A clone of the parent's mount has no mounts below it, and nobody else sees it.
  const flags = BigInt(OPEN_TREE_CLONE | HERE.O_CLOEXEC);
  const tree = Number(syscall(SYS_OPEN_TREE, AT_FDCWD, cString(parent), flags));
  if (tree < 0) return null;

  try {
    let covered = `/proc/self/fd/${tree}`;
    let info: Deno.FileInfo | null = null;
    let isRootOnly = true;
    // No user can reach these directories while they are covered, so a check by name is enough.
    for (const name of path.slice(parent.length).split("/").filter(Boolean)) {
      covered += `/${name}`;
      info = lstatFile(covered);
      if (info === null || info.isSymlink) return null;
      if (info.isDirectory) isRootOnly &&= info.uid === 0 && ((info.mode ?? 0) & 0o022) === 0;
    }
    if (!info?.isFile || info.size > FILE_BYTES_MAX) return null;
    return use({ covered, info, isRootOnly });
  } finally {
    close(tree);
  }
}

/** Yields a file from each of the `count` newest archives of a database's replaced configurations. */
export async function* readArchivedFiles(
  backups: string,
  member: string,
  count: number,
): AsyncGenerator<{ readonly bytes: Uint8Array; readonly mtime: Date; readonly mode: number }> {
  const names = attempt(() => fs.readdirSync(backups)) ?? [];
  const archives = names.filter((each) => /^\d.*\.tar\.gz$/.test(each)).sort().reverse();
  for (const name of archives.slice(0, count)) {
    const words = ["--occurrence", "--file", `${backups}/${name}`, "--", member];
    const { out } = await outputOf(["tar", "-tzv", "--utc", "--full-time", ...words]);
    const [, bits = "", size, day, time] = /^-(\S{9}) \S+ +(\d+) (\S+) (\S+)/.exec(out) ?? [];
    if (size === undefined || Number(size) > CONFFILE_BYTES_MAX) continue;

    const { stdout } = await commandOf(["tar", "-xzO", ...words]).output();
    const mode = parseInt(bits.replace(/[^-]/g, "1").replaceAll("-", "0"), 2);
    yield { bytes: stdout, mode, mtime: new Date(`${day}T${time}Z`) };
  }
}
