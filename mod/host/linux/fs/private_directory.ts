/** Directories whose contents only this user may change. @module */
import type { Account } from "../../../base/account.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { folderOf } from "./files.ts";

/** Mode bits of stat(2) that let the group or other users write. */
const OTHERS_MAY_WRITE = 0o022;

/**
 * Creates a directory with the given mode if it does not exist. An existing one must belong to this
 * user or to root, and no other user may write in it, because that user could have replaced
 * pentad's files. Its read permissions are left as they are, because other users may have files in
 * it, too. Throws `node.open-directory`.
 */
export function ownDirectory(path: string, mode: number): void {
  Deno.mkdirSync(path, { recursive: true, mode });
  const self = Deno.uid();
  const refuse = (why: string) => new ProblemError("node.open-directory", `"${path}" ${why}`);
  // If the path is a link, check the owner of the link, too, because that user can redirect it.
  for (const info of [Deno.lstatSync(path), Deno.statSync(path)]) {
    if (info.uid !== 0 && info.uid !== self) throw refuse(`belongs to user ${info.uid}`);
  }
  const found = (Deno.statSync(path).mode ?? 0) & 0o777;
  if ((found & OTHERS_MAY_WRITE) !== 0) {
    throw refuse(`has mode ${found.toString(8).padStart(4, "0")}: other users may write there`);
  }
}

/**
 * Mode bit of stat(2). In a directory with this bit, only the owner of a file or of the directory
 * may rename the file.
 */
const STICKY = 0o1000;

/**
 * Returns a message that explains how another user could replace a file that this user writes in a
 * directory; null if no other user could. A user who owns a directory above the file, or can write
 * to one, can replace everything below it, so that the same path leads to a different file from one
 * system call to the next. `sudoer` is the user who ran sudo, and is trusted because they could act
 * as this user anyway.
 */
export function exchangeFault(directory: string, sudoer: Account | null = null): string | null {
  const users = [0, Deno.uid(), sudoer?.uid];
  const groups = [0, Deno.gid(), sudoer?.gid];
  for (let path = Deno.realPathSync(directory);;) {
    const { uid, gid, mode } = Deno.statSync(path);
    if (uid !== null && !users.includes(uid)) {
      return `"${path}" belongs to user ${uid}, who could replace files there`;
    }
    const others = gid !== null && groups.includes(gid)
      ? OTHERS_MAY_WRITE & 0o007
      : OTHERS_MAY_WRITE;
    if (((mode ?? 0) & others) !== 0 && ((mode ?? 0) & STICKY) === 0) {
      return `other users may write to "${path}", and could replace files there`;
    }
    if (path === "/") return null;
    path = folderOf(path);
  }
}
