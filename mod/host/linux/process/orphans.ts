/**
 * Kills processes that were left behind when their run directory was lost. If the directory is lost
 * while the host keeps running (it was deleted, or its file system was unmounted), the token
 * that identifies this node's processes is lost as well. The processes keep running, but a
 * restarted daemon would not find them and would start every resource a second time. So the token
 * is also recorded in the state directory, and processes with an outdated token are killed first.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { stateFailureCode } from "../../database_failure.ts";
import { smallText } from "../fs/files.ts";
import { kernelBoot } from "./proc.ts";
import {
  describeLeft,
  KILL_LIMIT_MS,
  markedBy,
  pause,
  ProcessHunt,
  signalAll,
  VARIABLE_OF,
} from "./process_tracker.ts";
import { SIGKILL } from "../../ffi/pidfd.ts";
import { ControlGroups, type GroupKind } from "./cgroup.ts";
import { dropDamagedToken, nodeToken } from "./run_directory.ts";
import { withoutLease } from "../fs/lease_thread.ts";
import { writeDurably } from "../fs/off_thread.ts";

const NOTE = STATE_FILES.runToken.path;
const LOOK_MS = 10;

/**
 * Kills the processes that the previous run of the daemon left behind, if the token that marks them
 * as this node's differs from the one now stored in the run directory `run`. Throws if a process
 * cannot be killed.
 */
export async function endFormerIncarnation(run: string, state: string): Promise<void> {
  const path = `${state}/${NOTE}`;
  const token = tokenOf(run);
  const boot = kernelBoot();
  const [formerBoot, former] = noted(path);
  if (formerBoot === boot && former === token) return;
  // After a reboot, no process from the previous boot is left.
  if (formerBoot === boot && former !== undefined) await end(former);
  try {
    await writeDurably(path, `${boot} ${token}\n`);
  } catch (error) {
    throw unusable(path, error);
  }
}

/**
 * Returns the token stored in a run directory, which marks the node's processes. A damaged token is
 * replaced, because the processes that it marked cannot be found either way.
 */
function tokenOf(run: string): string {
  try {
    dropDamagedToken(run);
    return nodeToken(run);
  } catch (error) {
    throw unusable(run, error);
  }
}

function unusable(path: string, cause: unknown): ProblemError {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new ProblemError(stateFailureCode(why), `"${path}": ${why}`, { cause });
}

/**
 * Reads the kernel boot id and the token that marked the previous daemon's processes; empty if the
 * file is missing or invalid.
 */
function noted(path: string): readonly string[] {
  try {
    const words = withoutLease(() => smallText(path)).trim().split(" ");
    return words.length === 2 && /^[0-9a-f]{32}$/.test(words[1] ?? "") ? words : [];
  } catch {
    return [];
  }
}

async function end(token: string): Promise<void> {
  // First kill every process whose environment has the previous daemon's marker token. This
  // includes the old keeper, which would otherwise keep running alongside a new one.
  for (const limit = performance.now() + KILL_LIMIT_MS;; await pause(LOOK_MS)) {
    const { marked: left, unread } = await markedBy(token);
    const isLate = performance.now() > limit;
    if (left.length === 0 && (!unread || isLate)) break;
    if (isLate) throw stuck(describeLeft(left));
    await signalAll(left, SIGKILL);
  }
  for (const kind of Object.keys(VARIABLE_OF) as GroupKind[]) {
    // deno-lint-ignore no-await-in-loop -- kill all processes of one kind before the next
    const left = await new ProcessHunt(kind, token).killAll({}, KILL_LIMIT_MS);
    if (left.length > 0) throw stuck(describeLeft(left));
  }
  ControlGroups.removeAll(token);
}

function stuck(why: string): ProblemError {
  return new ProblemError(
    "node.already-running",
    `left over from the previous run of this node: ${why}`,
  );
}
