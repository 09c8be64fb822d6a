/** Opens the keeper's socket, under a lock that allows one keeper per node. @module */
import { runPaths } from "../process/run_directory.ts";

/** Mode of the keeper's files in the run directory. */
export const PRIVATE_MODE = 0o600;

/** Locks the run directory and listens there; null if another keeper holds the lock. */
export function listenAlone(folder: string, self: string): Deno.Listener<Deno.UnixConn> | null {
  const paths = runPaths(folder);
  const lock = Deno.openSync(paths.keeperLock, {
    create: true,
    read: true,
    write: true,
    mode: PRIVATE_MODE,
  });
  if (!lock.tryLockSync(true)) return null;
  Deno.writeTextFileSync(paths.keeperPid, `${self}\n`, { mode: PRIVATE_MODE });
  try {
    Deno.removeSync(paths.keeperSocket);
  } catch {
    // There is no old socket to remove.
  }
  // Set the socket's mode through the umask rather than afterwards, so that there is no window in
  // which another user could connect.
  const umask = Deno.umask(0o777 & ~PRIVATE_MODE);
  try {
    return Deno.listen({ transport: "unix", path: paths.keeperSocket });
  } finally {
    Deno.umask(umask);
  }
}
