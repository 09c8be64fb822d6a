/**
 * The files in a node's run directory that concern its processes. The directory is on a tmpfs in
 * production and private to root.
 *
 * @module
 */
import { toHex } from "../../../base/codec/bytes.ts";
import { isThere, smallText } from "../fs/files.ts";
import { inMemory } from "../fs/lease_thread.ts";

const TOKEN_BYTES = 16;

/** Paths in a run directory. */
export interface RunPaths {
  readonly token: string;
  /** The process ID of the newest daemon, for `pentad check`. */
  readonly daemonPid: string;
  readonly keeperSocket: string;
  readonly keeperLock: string;
  readonly keeperPid: string;
  readonly keeperLog: string;
  /** The lease with which a new keeper starts; see `keeper/first_lease.ts`. */
  readonly keeperLease: string;
  /** The process that keeps the watchdog device open; see `watchdog/holder.ts`. */
  readonly holderPid: string;
  /** The process that keeps a stopped hardware watchdog open during a restart of the daemon. */
  readonly hardwareHolderPid: string;
  /** The parameters with which softdog was loaded; see `watchdog/softdog_action.ts`. */
  readonly softdogNote: string;
  /** The daemon's plan for a pause, and the keeper's record of it; see `pause/pause_files.ts`. */
  readonly pausePlan: string;
  readonly pause: string;
  /** Directory with one file for each network gate; see `gate/port.ts`. */
  readonly gates: string;
  readonly records: string;
  readonly logs: string;
  /** Directory with the stages of resources; see `stage_records.ts`. */
  readonly stages: string;
  /**
   * Directory with one file for each resource, which records what the resource holds apart from
   * processes, such as an IP address, and how to release it.
   */
  readonly held: string;
  /** Directory of the stand-ins for the Pacemaker programs that agents call. */
  readonly standIns: string;
}

/** The paths of the files in a run directory. */
export function runPaths(folder: string): RunPaths {
  return {
    token: `${folder}/node-token`,
    daemonPid: `${folder}/daemon.pid`,
    keeperSocket: `${folder}/keeper.sock`,
    keeperLock: `${folder}/keeper.lock`,
    keeperPid: `${folder}/keeper.pid`,
    keeperLog: `${folder}/keeper.log`,
    keeperLease: `${folder}/keeper.lease`,
    holderPid: `${folder}/holder.pid`,
    hardwareHolderPid: `${folder}/hardware-holder.pid`,
    softdogNote: `${folder}/softdog`,
    pausePlan: `${folder}/pause-plan.json`,
    pause: `${folder}/pause.json`,
    gates: `${folder}/gates`,
    records: `${folder}/resources.json`,
    logs: `${folder}/logs`,
    stages: `${folder}/stages`,
    held: `${folder}/held`,
    standIns: `${folder}/stand-ins`,
  };
}

/**
 * Replaces a file in the run directory in one step, or removes it if `text` is null. Returns false
 * if there is no file now: an outdated one never stays.
 */
export function replaceRunFile(path: string, text: string | null): boolean {
  const isWritten = text !== null && succeeds(() =>
    inMemory(path, () => {
      Deno.writeTextFileSync(`${path}.new`, text, { mode: 0o600 });
      Deno.renameSync(`${path}.new`, path);
    })
  );
  if (!isWritten) succeeds(() => inMemory(path, Deno.removeSync));
  return isWritten;
}

function succeeds(call: () => void): boolean {
  try {
    call();
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the path of the API socket for read-only clients. It is outside the run
 * directory, which only its owner's group may enter.
 */
export function readersSocket(folder: string): string {
  return `${folder.replace(/\/+$/, "")}-readers/api.sock`;
}

/**
 * Returns the token that identifies this node's processes. It is created once and lasts as long as
 * the run directory, so that a restarted daemon finds what the previous one started. `own` is a
 * token that the caller already knows; it is written if the directory has none.
 */
export function nodeToken(folder: string, own: string | null = null): string {
  inMemory(folder, () => Deno.mkdirSync(folder, { recursive: true, mode: 0o700 }));
  const { token } = runPaths(folder);
  const random = () => toHex(crypto.getRandomValues(new Uint8Array(TOKEN_BYTES)));
  const fresh = own ?? random();
  const temporary = `${token}.${random()}`;
  try {
    inMemory(
      temporary,
      () => Deno.writeTextFileSync(temporary, fresh, { mode: 0o600, createNew: true }),
    );
    // Create the token file as a hard link to the temporary file: that fails if the token file
    // already exists, and never leaves it half written.
    inMemory(token, () => Deno.linkSync(temporary, token));
    return fresh;
  } catch (error) {
    const text = tokenIn(token);
    if (text !== null) return text;
    if (!inMemory(token, isThere)) throw error;
    throw new Error(`"${token}" contains no valid token`, { cause: error });
  } finally {
    // On a full disk the temporary file may be empty or missing.
    if (inMemory(temporary, isThere)) inMemory(temporary, Deno.removeSync);
  }
}

/**
 * Removes the file with the token that marks this node's processes, if its content is invalid.
 * Processes with the old token can then no longer be found, just as if the whole directory had been
 * lost. Throws if the file cannot be removed.
 */
export function dropDamagedToken(folder: string): void {
  const { token } = runPaths(folder);
  if (inMemory(token, isThere) && tokenIn(token) === null) inMemory(token, Deno.removeSync);
}

function tokenIn(path: string): string | null {
  try {
    const text = inMemory(path, () => smallText(path, 2 * TOKEN_BYTES));
    return /^[0-9a-f]{32}$/.test(text) ? text : null;
  } catch {
    return null;
  }
}
