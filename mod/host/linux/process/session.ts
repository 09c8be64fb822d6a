/**
 * Starts commands in their own sessions, and keeps a list of the running resources, so that a
 * restarted daemon finds them.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import { UNCHECKED } from "../../../base/problem/running_faults.ts";
import type { Millis } from "../../../base/time.ts";
import { type ProcessHealth, type ProcessSpec, SUM_MAX } from "../../process_port.ts";
import type { ControlGroups, GroupKind } from "./cgroup.ts";
import { smallText } from "../fs/files.ts";
import { kernelBoot, type ProcessName } from "./proc.ts";
import { NODE_VARIABLE, pause, type ProcessHunt, VARIABLE_OF } from "./process_tracker.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { offThread } from "../fs/off_thread.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { OTHER_FILES } from "../../../base/stored/other_files.ts";

export { boundLog, rotateLog } from "./log_limit.ts";

/** Exit statuses that shells and env(1) use to report that they could not run a command. */
const NOT_RUN: readonly number[] = [126, 127];
/** How long a monitor command's processes may take to exit after they are killed. */
const MONITOR_KILL_MS: Millis = 2000;
/**
 * Interval between attempts to start a process on a host that is short of file descriptors,
 * processes or memory.
 */
const SCARCE_MS: Millis = 100;
/** Default time limit for finding out whether a program can be started. */
const FAULT_MS: Millis = 10_000;
const RECORDS_FORMAT = OTHER_FILES.processes.version;
const RECORDS_BYTES_MAX = 1024 * 1024;
const SETSID = "/usr/bin/setsid";

/** No check waits for this search, because it may wait for a disk. */
let setsidSearch: Promise<boolean> | undefined;
let hasSetsid = false;

/**
 * Shell script that starts a command. The shell only opens the log, joins the control group,
 * changes to the working directory and becomes the command. The output goes into a file, because a
 * pipe would break when the daemon exits.
 *
 * $0 is the log, $1 the control group's directory or empty, $2 the working directory, $3 a file for
 * stderr if that does not go into the log, and the rest is the command.
 *
 * The working directory and the command may be on the FUSE mount that the daemon serves, and the
 * daemon's thread is blocked until the shell has been executed. Accessing them before then would
 * deadlock, so only the shell may access them.
 *
 * The daemon is exempt from the OOM killer (proc(5), oom_score_adj). The shell resets that setting,
 * so that the command does not inherit the exemption. It also unsets the environment variables that
 * the single-file program sets for its own runtime.
 */
const INTO_LOG = "{ echo 0 >/proc/self/oom_score_adj; } 2>/dev/null; " +
  '[ -z "${PENTAD_FILE-}" ] || ' +
  "unset DENO_DIR DENO_NO_UPDATE_CHECK DENO_TOKIO_EVENT_INTERVAL MALLOC_ARENA_MAX PENTAD_FILE; " +
  'exec >>"$0"; if [ "$3" ]; then exec 2>"$3"; else exec 2>&1; fi; ' +
  '[ -z "$1" ] || echo 0 >"$1/cgroup.procs" || exit 71; cd "$2" || exit 71; shift 3; exec "$@"';

/** Owner and output of a session. */
export interface SessionOwner {
  readonly token: string;
  readonly kind: GroupKind;
  /** File for the command's output. */
  readonly log: string;
  /** File for the command's stderr, if that does not go into the log. */
  readonly errors?: string;
  /** Control groups for the session's processes; null if there are none. */
  readonly groups: ControlGroups | null;
}

/**
 * Returns why `spec` cannot be started, or null. Files are accessed on another thread, because they
 * may be on the daemon's own mount, which this thread serves. Throws if that takes longer than
 * `limitMs`: a network file system whose server is gone may never answer.
 */
export async function startFault(
  spec: Omit<ProcessSpec, "id">,
  limitMs: Millis = FAULT_MS,
): Promise<string | null> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const [program] = spec.command;
    late.reject(
      new Error(`the file system that contains "${program}" did not respond within ${limitMs} ms`),
    );
  }, limitMs);
  try {
    return await Promise.race([faultOf(spec), late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

async function faultOf(spec: Omit<ProcessSpec, "id">): Promise<string | null> {
  const [program] = spec.command;
  if (program === undefined) return "The command is empty";
  const directory = spec.directory ?? "/";
  try {
    if (!(await infoOf(directory)).isDirectory) return `"${directory}" is not a directory`;
  } catch (error) {
    return `Cannot run in "${directory}": ${messageOf(error)}`;
  }
  // If the command starts with NAME=VALUE, keep the value out of the error message: it might be a
  // password, and the message is shown to every user who can read the status.
  const [, variable] = /^([A-Za-z_]\w*)=/.exec(program) ?? [];
  if (variable !== undefined) {
    return `The command starts with the variable ${variable}; use env(1) instead: env ${variable}=… PROGRAM`;
  }
  const path = spec.environment.PATH ?? Deno.env.get("PATH") ?? "/usr/sbin:/usr/bin:/sbin:/bin";
  return await isRunnable(program, { path, directory })
    ? null
    : `"${program}" is not an executable program`;
}

/** Starts `spec` in its own session. Throws an Error that says why it cannot be started. */
export function startSession(spec: ProcessSpec, owner: SessionOwner): Deno.ChildProcess {
  return spawnShell(spec, owner, "fork");
}

/**
 * Starts a command that waits for its input. It has a session of its own, but nothing marks it as a
 * resource's yet. Throws an Error that says why it cannot be started.
 */
export function startWaiting(spec: ProcessSpec, log: string): Deno.ChildProcess {
  return new Deno.Command("/bin/sh", {
    args: ["-c", INTO_LOG, log, "", "/", "", ...spec.command],
    env: spec.environment,
    cwd: "/",
    stdin: "piped",
    stdout: "null",
    stderr: "null",
    detached: true,
  }).spawn();
}

/**
 * To create a session, the runtime forks, which stops this thread and write-protects the whole heap.
 * setsid(1) avoids that, but leaves the command in the daemon's session for a moment. The keeper would
 * take that session for a resource's, so only checks, which it never looks for, may start that way.
 */
function spawnShell(
  spec: ProcessSpec,
  owner: SessionOwner,
  method: "fork" | "setsid",
): Deno.ChildProcess {
  const [group, directory] = [owner.groups?.make(spec.id) ?? "", spec.directory ?? "/"];
  const variable = VARIABLE_OF[owner.kind];
  const args = ["-c", INTO_LOG, owner.log, group, directory, owner.errors ?? "", ...spec.command];
  return new Deno.Command("/bin/sh", {
    args: method === "fork" ? args : ["-c", `exec ${SETSID} /bin/sh "$@"`, "sh", ...args],
    env: {
      ...spec.environment,
      [NODE_VARIABLE]: owner.token,
      [variable]: `${owner.token}:${spec.id}`,
    },
    cwd: "/",
    stdin: "null",
    stdout: "null",
    stderr: "null",
    detached: method === "fork",
  }).spawn();
}

/**
 * Like {@link startSession}, for commands that only check a resource. Commands are started through
 * a shell, which always exists, so a failure means that the host is short of descriptors, processes
 * or memory. The start is retried until `limitMs` has elapsed; then the Error is thrown.
 */
export async function startLook(
  spec: ProcessSpec,
  owner: SessionOwner,
  limitMs: Millis,
): Promise<Deno.ChildProcess> {
  setsidSearch ??= isRunnable(SETSID, { path: "", directory: "/" })
    .then((isFound) => hasSetsid = isFound);

  for (const end = performance.now() + limitMs;;) {
    try {
      return spawnShell(spec, owner, hasSetsid ? "setsid" : "fork");
    } catch (error) {
      if (performance.now() + SCARCE_MS >= end) throw error;
    }
    // deno-lint-ignore no-await-in-loop -- other processes may exit in the meantime
    await pause(SCARCE_MS);
  }
}

/**
 * Runs a monitor command; returns null if it exited with 0 in time. If the host could not start the
 * command, or has no such program, that says nothing about the resource, which still counts as
 * running.
 */
export async function runMonitor(
  spec: ProcessSpec,
  owner: Omit<SessionOwner, "groups"> & {
    readonly hunt: ProcessHunt;
    readonly timeoutMs: Millis;
  },
): Promise<ProcessHealth | null> {
  const failed = (why: string) => ({ state: "failed", why }) as const;
  const unknown = (why: string) => ({ state: "running", why: `${UNCHECKED} ${why}` }) as const;
  const { hunt } = owner;
  const fault = await startFault(spec, owner.timeoutMs).catch(messageOf);
  if (fault !== null) return unknown(`cannot run here: ${fault}`);
  let child: Deno.ChildProcess;
  try {
    child = await startLook(spec, { ...owner, groups: hunt.groups }, owner.timeoutMs);
  } catch (error) {
    return unknown(`cannot be started on this host: ${messageOf(error)}`);
  }
  const late = Promise.withResolvers<null>();
  const timer = setTimeout(() => late.resolve(null), owner.timeoutMs);
  const status = await Promise.race([child.status, late.promise]);
  clearTimeout(timer);
  if (status !== null) {
    await hunt.clearAway(spec.id);
    if (status.success) return null;
    if (NOT_RUN.includes(status.code)) {
      return unknown(`cannot run here: it ${describeStatus(status)}`);
    }
    return failed(`The monitor command ${describeStatus(status)}`);
  }
  await hunt.killAll({ id: spec.id }, MONITOR_KILL_MS);
  return failed(`The monitor command did not finish in ${owner.timeoutMs} ms`);
}

/** Describes how a process ended, for example `exited with 3` or `was killed by SIGKILL`. */
export function describeStatus({ code, signal }: Deno.CommandStatus): string {
  return signal === null ? `exited with ${code}` : `was killed by ${signal}`;
}

/** A resource's main process, as recorded in the run directory. */
export interface SessionRecord {
  readonly id: ResourceId;
  readonly main: ProcessName;
  /** Checksum of the resource definition that the process was started with, if known. */
  readonly sum?: string;
}

/**
 * Reads the list of running resources, skipping invalid entries and those from an earlier boot.
 */
export function readRecords(path: string): SessionRecord[] {
  try {
    const text = inMemory(path, () => smallText(path, RECORDS_BYTES_MAX));
    const value = JSON.parse(text) as Record<string, unknown> | null;
    if (value?.format !== RECORDS_FORMAT || value.boot !== kernelBoot()) return [];
    return Array.isArray(value.resources) ? value.resources.flatMap(recordOf) : [];
  } catch {
    return [];
  }
}

/** Writes the list of running resources atomically. Throws if the run directory is not writable. */
export function writeRecords(path: string, records: readonly SessionRecord[]): void {
  const resources = records.map(({ id, main, sum }) => {
    return { id, pid: main.pid, start: main.start, ...(sum !== undefined && { sum }) };
  });
  const text = JSON.stringify({ format: RECORDS_FORMAT, boot: kernelBoot(), resources });
  inMemory(path, () => {
    Deno.writeTextFileSync(`${path}.new`, `${text}\n`, { mode: 0o600 });
    Deno.renameSync(`${path}.new`, path);
  });
}

function recordOf(value: unknown): SessionRecord[] {
  if (typeof value !== "object" || value === null) return [];
  const { id, pid, start, sum } = value as Record<string, unknown>;
  if (typeof id !== "string" || !isResourceId(id)) return [];
  if (typeof pid !== "number" || typeof start !== "number") return [];
  const fine = Number.isSafeInteger(pid) && Number.isSafeInteger(start) && pid > 1;
  const known = typeof sum === "string" && sum.length <= SUM_MAX ? { sum } : {};
  return fine ? [{ id, main: { pid, start }, ...known }] : [];
}

async function isRunnable(
  program: string,
  where: { path: string; directory: string },
): Promise<boolean> {
  const absolute = (name: string) => name.startsWith("/") ? name : `${where.directory}/${name}`;
  const candidates = program.includes("/")
    ? [absolute(program)]
    : where.path.split(":").map((folder) => absolute(`${folder}/${program}`));
  for (const candidate of candidates) {
    try {
      const { isFile, mode } = await infoOf(candidate);
      if (isFile && ((mode ?? 0) & 0o111) !== 0) return true;
    } catch {
      // The program is missing or not accessible at this path: try the next directory in PATH.
    }
  }
  return false;
}

/** Pending stat(2) calls, by path. */
const looks = new Map<string, Promise<Deno.FileInfo>>();

/**
 * Like `Deno.stat`, but with at most one call at a time for each path: a call that never returns
 * ties up one of the runtime's few threads.
 */
function infoOf(path: string): Promise<Deno.FileInfo> {
  const look = looks.get(path) ?? offThread(path, Deno.stat).finally(() => looks.delete(path));
  looks.set(path, look);
  return look;
}
