/**
 * Creates the API's Unix sockets in a directory that only trusted users can write to, and checks
 * whether a daemon is already listening on them.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";

/** Mode of the socket's directory: only its owner and its group can reach the socket. */
const DIRECTORY_MODE = 0o750;
const SOCKET_MODE = 0o660;
/** Mode of the private directory in which sockets are created. */
const ROOM_MODE = 0o700;
/**
 * A socket is first created in a private directory, whose name is the socket's name minus this many
 * characters. Socket paths have a length limit, so the temporary path must be no longer than the
 * final one.
 */
const ROOM_NAME_SHORTER = 3;
/** Mode bit of a directory (stat(2)): other users may write to it. */
const OTHERS_WRITE = 0o002;
/** Mode bit of a directory (stat(2)): only the owner of a file may remove the file. */
const STICKY = 0o1000;
/** All permission bits for the group and for other users. */
const OTHERS_ANY = 0o077;

/** Creates the socket's directory, and removes a leftover socket on which nothing is listening. */
export async function clearPlace(socket: string): Promise<void> {
  const [directory] = splitPath(socket);
  try {
    Deno.mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE });
  } catch (error) {
    throw placeFault(`the directory "${directory}" cannot be created`, error);
  }
  const fault = ownerFault(Deno.statSync(directory), Deno.uid());
  if (fault !== null) throw placeFault(`the directory "${directory}" ${fault}`, null);
  let found: Deno.FileInfo;
  try {
    found = Deno.lstatSync(socket);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return;
    throw placeFault(`cannot stat "${socket}"`, error);
  }
  if (!found.isSocket) throw placeFault(`"${socket}" exists, but is not a socket`, null);
  if (await answers(socket)) {
    throw new ProblemError("node.already-running", `a daemon is listening on "${socket}"`);
  }
  Deno.removeSync(socket);
}

/**
 * Creates a private directory next to the socket. Other users can never open a socket that is
 * created in it, whatever the umask is. Changing the umask instead would affect the whole process,
 * in which other threads create files at the same time.
 */
export function privateRoom(socket: string): string {
  const [directory, name] = splitPath(socket);
  // The path of the socket in the private directory must not be longer than the final path, which
  // may already have the maximum length.
  const room = `${directory}/.${name.slice(0, Math.max(1, name.length - ROOM_NAME_SHORTER))}`;
  try {
    Deno.mkdirSync(room, { mode: ROOM_MODE });
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    const { isDirectory, mode, uid } = Deno.lstatSync(room);
    const isOurs = isDirectory && uid === Deno.uid() && ((mode ?? 0) & OTHERS_ANY) === 0;
    if (!isOurs) {
      throw placeFault(`"${room}" exists, but is not a private directory owned by this user`, null);
    }
  }
  return room;
}

/**
 * Moves a socket from its {@link privateRoom} to its final path, accessible to owner and group. If
 * `group` is given, the socket and its directory belong to that group.
 */
export function openTo(made: string, socket: string, group: number | null = null): void {
  if (group !== null) {
    for (const path of [splitPath(socket)[0], made]) Deno.chownSync(path, null, group);
  }
  Deno.chmodSync(made, SOCKET_MODE);
  Deno.renameSync(made, socket);
}

/**
 * Removes a socket that nothing is listening on any more. If the API server is still running, its
 * periodic check will recreate the socket.
 */
export function dropSocket(socket: string): void {
  try {
    if (Deno.lstatSync(socket).isSocket) Deno.removeSync(socket);
  } catch {
    // The socket has already been removed.
  }
}

/** False if the socket has been removed. */
export function isInPlace(socket: string): boolean {
  try {
    Deno.lstatSync(socket);
    return true;
  } catch (error) {
    return !(error instanceof Deno.errors.NotFound);
  }
}

/**
 * Returns why a directory is unsafe for the socket, or null if it is safe. Any user who can write
 * to the directory could replace the socket and receive requests that are meant for the daemon.
 */
export function ownerFault(
  { mode, uid }: Pick<Deno.FileInfo, "mode" | "uid">,
  self: number | null,
): string | null {
  if (mode === null || uid === null) return null;
  if (uid !== 0 && uid !== self) return "belongs to another user";
  const open = (mode & OTHERS_WRITE) !== 0 && (mode & STICKY) === 0;
  return open ? "is writable by other users" : null;
}

/** The error for a path at which the socket cannot be created. */
export function placeFault(why: string, cause: unknown): ProblemError {
  return new ProblemError("api.cannot-listen", why, { cause });
}

async function answers(socket: string): Promise<boolean> {
  try {
    (await Deno.connect({ transport: "unix", path: socket })).close();
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.ConnectionRefused) return false;
    if (error instanceof Deno.errors.NotFound) return false;
    throw placeFault(`cannot check whether a daemon is listening on "${socket}"`, error);
  }
}

function splitPath(path: string): readonly [string, string] {
  const at = path.lastIndexOf("/");
  return [path.slice(0, Math.max(1, at)), path.slice(at + 1)];
}
