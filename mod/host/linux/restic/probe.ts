/**
 * Shows whether two hosts share a directory, before a repository is created in it: one leaves a file,
 * and the other takes it. No directory is created, so a refusal leaves nothing behind.
 *
 * @module
 */
import { recognizeFailure } from "../../../base/backups/failures.ts";
import type { DirectoryProbe } from "../../../base/backups/verbs.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError } from "../../../base/problem/problem.ts";

export async function leaveProbe(probe: DirectoryProbe): Promise<Record<never, never>> {
  await tryEachPlace(probe, (path) => Deno.writeTextFile(path, ""));
  return {};
}

export async function takeProbe(probe: DirectoryProbe): Promise<{ readonly isFound: boolean }> {
  // A read-only file system refuses to remove even a file that it does not have.
  const take = (path: string) => Deno.lstat(path).then(() => Deno.remove(path));
  return { isFound: await tryEachPlace(probe, take) };
}

/** Goes up from the directory until `use` finds what it needs. Returns false if it never does. */
async function tryEachPlace(
  { directory, token }: DirectoryProbe,
  use: (path: string) => Promise<void>,
): Promise<boolean> {
  const names = directory.split("/").filter(Boolean);
  for (let depth = names.length; depth >= 0; depth--) {
    try {
      await use(["", ...names.slice(0, depth), `.pentad-probe-${token}`].join("/"));
      return true;
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) continue;
      const why = messageOf(error);
      throw new ProblemError(recognizeFailure([why])?.code ?? "backup.failed", why);
    }
  }
  return false;
}
