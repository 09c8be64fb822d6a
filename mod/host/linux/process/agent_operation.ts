/**
 * Runs one operation of an agent to completion. The output goes into a file: a pipe would break
 * when the daemon exits, and that would kill the processes that the agent has left running.
 *
 * @module
 */
import { maskSecrets, secretsOfProgram } from "../../../base/text/secrets.ts";
import type { Millis } from "../../../base/time.ts";
import { SIGTERM } from "../../ffi/pidfd.ts";
import { type Operation, OPERATION_OUTPUT_MAX, type OperationResult } from "../../process_port.ts";
import type { GroupKind } from "./cgroup.ts";
import type { PreloadedProcesses } from "./preloaded.ts";
import { type ProcessName, readStat } from "./proc.ts";
import { describeLeft, type ProcessHunt, signalAll } from "./process_tracker.ts";
import { boundLog } from "./log_limit.ts";
import { findMountOperation, guardMount, type MountCreator } from "./mount_guard.ts";
import { describeStatus, startFault, startLook } from "./session.ts";
import { startSession } from "./session.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { removeInMemory } from "../fs/memory_paths.ts";

/** Time between SIGTERM and SIGKILL for an operation that exceeds its timeout. */
const TERM_MS: Millis = 1000;
const KILL_MS: Millis = 5000;
/** How often the size of an operation's output is checked. */
const SIZE_LOOK_MS: Millis = 50;
/** An operation is stopped if its output exceeds this size. */
const OUTPUT_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Number of characters from the end of an operation's output that are copied to the resource's log.
 */
export const LOGGED_MAX = 4096;

/**
 * The kind of control group that the processes of an operation belong to, for each operation role.
 */
export const KIND_OF: Readonly<Record<Operation["role"], GroupKind>> = {
  start: "resource",
  look: "monitor",
  undo: "undo",
  hook: "hook",
};

/** What an operation needs from the daemon or keeper that runs it. */
export interface OperationOwner {
  readonly token: string;
  /** Directory of the log files. */
  readonly logs: string;
  /**
   * Finds and kills the operation's processes. It must track the kind of control group that
   * {@link KIND_OF} assigns to the operation's role.
   */
  readonly hunt: ProcessHunt;
  /** Called right before the fork; returns why the operation must not start, or null. */
  readonly refusal?: () => string | null;
  readonly forked?: (main: ProcessName) => void;
  readonly create?: MountCreator;
  readonly preloaded?: PreloadedProcesses;
}

/** Runs one operation. Never throws. */
export async function runOperation(
  operation: Operation,
  owner: OperationOwner,
): Promise<OperationResult> {
  const { id, command, environment, role } = operation;
  const mount = findMountOperation(operation);
  const guarded = mount && await guardMount(mount, owner.create);
  if (guarded !== null) return guarded;

  const spec = { id, command, environment, directory: null };
  try {
    const fault = await startFault(spec, operation.timeoutMs);
    if (fault !== null) return failed(true, fault);
  } catch (error) {
    return failed(false, messageOf(error));
  }
  const refused = owner.refusal?.() ?? null;
  if (refused !== null) return failed(false, refused);
  const log = `${owner.logs}/${id}.${role}`;
  // On every health check, truncate the output file of the resource's start operation if it has
  // grown too large: the processes that this operation launched keep writing to it.
  if (role === "look") boundLog(`${owner.logs}/${id}.start`);
  let child: Deno.ChildProcess;
  try {
    inMemory(log, () => Deno.writeTextFileSync(log, "", { mode: 0o600 }));
    const kind = KIND_OF[role];
    const errors = operation.output === "stdout" ? { errors: "/dev/null" } : {};
    const { token, hunt } = owner;
    const session = { token, kind, log, ...errors, groups: hunt.groups };
    // When starting a resource, there must be no `await` between checking that the start is allowed
    // (`owner.refusal`) and forking.
    child = role === "look"
      ? await startLook(spec, session, operation.timeoutMs)
      : owner.preloaded?.release(operation, owner) ?? startSession(spec, session);
  } catch (error) {
    return failed(false, messageOf(error));
  }
  const main = { pid: child.pid, start: readStat(child.pid)?.start ?? 0 };
  owner.hunt.know({ ...main, id });
  owner.forked?.(main);
  const end = await endOf(child, { operation, log });
  const result = typeof end === "string"
    ? await cutShort(operation, { owner, child, why: end, log })
    : resultOf(end, await readEnd(log));
  // Only a start operation may leave processes running.
  if (role !== "start") await owner.hunt.clearAway(id);
  note(operation, { owner, result, log });
  // Drivers quote a failure's output in events and status; only root's log keeps it as it was.
  if (result.status === 0 || operation.output === "stdout") return result;
  return { ...result, output: maskSecrets(result.output, secretsOfProgram(operation)) };
}

/** Returns the exit status, or why the operation must be cut short. */
async function endOf(
  child: Deno.ChildProcess,
  { operation, log }: { operation: Operation; log: string },
): Promise<Deno.CommandStatus | string> {
  const late = Promise.withResolvers<string>();
  const { timeoutMs } = operation;
  const timer = setTimeout(() => late.resolve(`it did not finish in ${timeoutMs} ms`), timeoutMs);
  const size = setInterval(() => {
    if (sizeOf(log) <= OUTPUT_BYTES_MAX) return;
    late.resolve(`it printed more than ${OUTPUT_BYTES_MAX} bytes`);
  }, SIZE_LOOK_MS);
  const end = await Promise.race([child.status, late.promise]);
  clearTimeout(timer);
  clearInterval(size);
  return end;
}

async function cutShort(
  { id }: Operation,
  how: { owner: OperationOwner; child: Deno.ChildProcess; why: string; log: string },
): Promise<OperationResult> {
  const { owner, child, why, log } = how;
  await signalAll(await owner.hunt.find({ environments: false, id }), SIGTERM);
  const late = Promise.withResolvers<null>();
  const timer = setTimeout(() => late.resolve(null), TERM_MS);
  await Promise.race([child.status, late.promise]);
  clearTimeout(timer);
  const left = await owner.hunt.killAll({ id }, KILL_MS);
  child.unref();
  const output = await readEnd(log);
  if (sizeOf(log) > OUTPUT_BYTES_MAX) truncate(log);
  const more = left.length === 0 ? "" : `; ${describeLeft(left)}`;
  return { status: null, failure: { absent: false, why: `${why}${more}` }, output };
}

function resultOf(status: Deno.CommandStatus, output: string): OperationResult {
  if (status.signal === null) return { status: status.code, failure: null, output };
  const why = `it ${describeStatus(status)}`;
  return { status: null, failure: { absent: false, why }, output };
}

/** Returns the result of an operation whose command did not run. */
function failed(absent: boolean, why: string): OperationResult {
  return { status: null, failure: { absent, unstarted: true, why }, output: "" };
}

async function readEnd(log: string): Promise<string> {
  try {
    using file = await inMemory(log, Deno.open);
    const { size } = await file.stat();
    await file.seek(Math.max(0, size - OPERATION_OUTPUT_MAX), Deno.SeekMode.Start);
    const bytes = new Uint8Array(Math.min(size, OPERATION_OUTPUT_MAX));
    let length = 0;
    for (let got: number | null = 0; got !== null && length < bytes.length; length += got ?? 0) {
      got = await file.read(bytes.subarray(length));
      if (got === null) break;
    }
    return new TextDecoder().decode(bytes.subarray(0, length));
  } catch {
    return "";
  }
}

/**
 * Appends the output of an operation to the resource's log; the output of a check (`look`) is
 * appended only if the check failed, and that of a hook never.
 */
function note(
  { id, role, command, output }: Operation,
  { owner, result, log }: { owner: OperationOwner; result: OperationResult; log: string },
): void {
  // The last line of a resource's log is quoted as the cause of its exit, so a hook keeps its own.
  if (role === "hook") return boundLog(log);
  if (role === "look") removeInMemory(log);
  if (output === "stdout" || (role === "look" && result.status === 0)) return;
  const how = result.failure?.why ?? `exited with ${result.status}`;
  const text = `-- ${command.slice(0, 2).join(" ")}: ${how}\n${result.output.slice(-LOGGED_MAX)}`;
  const path = `${owner.logs}/${id}.log`;
  try {
    boundLog(path);
    const lines = text.endsWith("\n") ? text : `${text}\n`;
    inMemory(path, () => Deno.writeTextFileSync(path, lines, { append: true, mode: 0o600 }));
  } catch {
    // A log that cannot be written does not make the operation fail.
  }
}

function sizeOf(path: string): number {
  try {
    return inMemory(path, Deno.statSync).size;
  } catch {
    return 0;
  }
}

function truncate(path: string): void {
  try {
    inMemory(path, Deno.truncateSync);
  } catch {
    // If the log cannot be truncated, it is already gone.
  }
}
