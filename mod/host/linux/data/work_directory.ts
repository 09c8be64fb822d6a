/** Directories for stamps and unfinished copies, which no user may enter. @module */
import { openEntry, type PathHandle, UntrustedLinkError } from "../fs/resolver.ts";

const OTHERS_MAY_ACCESS = 0o077;

/**
 * Opens a directory that only root can enter, and creates it if it is missing. A user who owns the
 * directory above can rename it, or have made one of that name, so this checks what it has opened.
 */
export async function openWorkDirectory(path: string): Promise<PathHandle> {
  using entry = await openEntry(path, { create: 0o755 });
  const directory = await entry.parent.openChild(entry.name, 0o700);
  if (isWorkDirectory(directory)) return directory;

  directory[Symbol.dispose]();
  if (directory.info.isSymlink) throw new UntrustedLinkError(directory.path);
  throw new Error(`${path} is in the way, because other users have access to it; rename it`);
}

/** True if this is a directory that only root can enter. */
export function isWorkDirectory({ info }: PathHandle): boolean {
  return info.isDirectory && info.uid === 0 && ((info.mode ?? 0) & OTHERS_MAY_ACCESS) === 0;
}
