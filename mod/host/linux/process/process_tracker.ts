/**
 * Finds every process that belongs to a resource of this node, and never kills any other process.
 *
 * A process is ours if it is in one of our control groups, was started with our token in its
 * environment, shares a session with one of ours, has a parent that is ours, or was found to be
 * ours before and is still the same process. So no process escapes by setsid(2), a cleared
 * environment or a dead parent alone; with control groups, not even all three together let it
 * escape.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import { boottime, SIGKILL, signalProcess } from "../../ffi/pidfd.ts";
import { ControlGroups, type GroupKind } from "./cgroup.ts";
import {
  environmentOf,
  inodeOf,
  isAlive,
  isBlank,
  lookAt,
  lookAtAll,
  type ProcessName,
  type ProcessStat,
  readStat,
  valueOf,
} from "./proc.ts";
import { UNREAD } from "./proc_file.ts";

/**
 * Environment variable that is set in all of a node's processes; its value is a random token that
 * identifies the node.
 */
export const NODE_VARIABLE = "PENTAD_NODE";
/**
 * Environment variable that marks a resource's processes: `TOKEN:ID`. Token and id share one
 * variable, because a resource may itself run a node, which replaces {@link NODE_VARIABLE} but
 * still belongs to the resource.
 */
export const RESOURCE_VARIABLE = "PENTAD_RESOURCE";
/** Environment variable that marks a monitor command: `TOKEN:ID`. */
export const MONITOR_VARIABLE = "PENTAD_MONITOR";

/** Environment variable that marks a cleanup command: `TOKEN:ID`. */
export const UNDO_VARIABLE = "PENTAD_UNDO";

/** The environment variable that marks the processes of each kind. */
export const VARIABLE_OF: Readonly<Record<GroupKind, string>> = {
  resource: RESOURCE_VARIABLE,
  monitor: MONITOR_VARIABLE,
  undo: UNDO_VARIABLE,
  hook: "PENTAD_HOOK_OF",
};

/** How long pentad tries to kill all resources before it reports a failure. */
export const KILL_LIMIT_MS: Millis = 10_000;
/** How long the processes that a command left running may take to exit after they are killed. */
const CLEAR_MS: Millis = 5000;
/** Interval between checks on processes that are about to exit. */
const LOOK_MS: Millis = 10;
/**
 * Number of consecutive empty scans that prove that nothing is left. During a single scan of /proc,
 * a process may fork a child whose pid the scan has already passed, and exit before its own pid is
 * read.
 */
const EMPTY_LOOKS = 2;
/**
 * Maximum number of /proc scans to wait for a process whose environment appears empty, as it does
 * during execve(2). If it stays empty, the process is not ours.
 */
const BLANK_LOOKS = 50;
/** Age at which a process can safely be assumed to have called execve(2). */
const SETTLED_MS: Millis = 10_000;
/**
 * Unit of start times in /proc/PID/stat: USER_HZ is 100 wherever Linux runs Deno
 * (proc_pid_stat(5)).
 */
const TICK_MS = 10;
/** How many signals are sent at a time: each one needs a file descriptor. */
const SIGNALS_AT_ONCE = 64;

/** A process that belongs to a resource. */
export interface OwnProcess extends ProcessName {
  readonly id: ResourceId;
}

/** Which processes to search for. */
export interface HuntScope {
  /**
   * Whether the environments of processes are read, too. That can block on a process that hangs in
   * the kernel, so urgent searches begin without it.
   */
  readonly environments: boolean;
  /** If set, only processes of this resource are returned. */
  readonly id?: ResourceId;
  /** The processes of these resources are left out. */
  readonly spared?: ReadonlySet<ResourceId>;
}

/** The result of one scan of /proc. */
interface Look {
  readonly found: readonly OwnProcess[];
  /** True if at least one process could not be classified as ours or foreign. */
  readonly blank: boolean;
}

/**
 * Shares scans of /proc, because many resources need a scan at the same time when they start or
 * stop together. Each request is answered by the next scan that begins after it, and one scan
 * serves all waiting requests.
 */
class SharedLook {
  readonly #read: () => Promise<Look>;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<Look> | null = null;

  constructor(read: () => Promise<Look>) {
    this.#read = read;
  }

  next(): Promise<Look> {
    if (this.#next !== null) return this.#next;
    const next = this.#next = this.#last.then(() => {
      this.#next = null;
      return this.#read();
    });
    this.#last = next.catch(() => null);
    return next;
  }
}

/** Tracks one kind of process on this node: resources, monitor commands or cleanup commands. */
export class ProcessHunt {
  readonly #prefix: string;
  /** Control groups for the tracked processes; null if this process cannot create any. */
  readonly groups: ControlGroups | null;
  readonly #known = new Map<number, OwnProcess>();
  /**
   * Inodes in /proc, by pid, of processes that are known not to be ours: usually most of the host's
   * processes.
   */
  readonly #strangers = new Map<number, number>();
  /**
   * `deep` scans read the environment of each process, `quick` scans do not. Only one scan of each
   * kind runs at a time.
   */
  readonly #looks = {
    deep: new SharedLook(() => this.#read(true)),
    quick: new SharedLook(() => this.#read(false)),
  };

  /**
   * `kind` selects the environment variable that marks the tracked processes. Its value is `token`,
   * which identifies this node, followed by a colon and the resource id.
   */
  constructor(kind: GroupKind, token: string) {
    this.#prefix = `${VARIABLE_OF[kind]}=${token}:`;
    this.groups = ControlGroups.of(token, kind);
  }

  /** Registers a process that is ours even if its environment does not show it. */
  know(process: OwnProcess): void {
    this.#known.set(process.pid, process);
  }

  /**
   * Returns all live processes that belong to this node's resources. If a scan that reads their
   * environments finds none, but some process could not be classified as ours or foreign, the scan
   * is repeated.
   */
  async find(scope: HuntScope): Promise<readonly OwnProcess[]> {
    for (let looks = 1;; looks++) {
      const { found, blank } = await this.#look(scope);
      const proven = found.length > 0 || !blank || !scope.environments;
      if (proven || looks === BLANK_LOOKS) return found;
      await pause(LOOK_MS);
    }
  }

  async #look({ environments, id, spared }: HuntScope): Promise<Look> {
    const look = await this.#looks[environments ? "deep" : "quick"].next();
    const found = look.found.filter((each) => each.id === (id ?? each.id) && !spared?.has(each.id));
    return { ...look, found };
  }

  async #read(environments: boolean): Promise<Look> {
    const before = [...this.#known.values()];
    // Read the inode of /proc/PID before the files in it. If the pid is reused in between, the next
    // scan sees a different inode and examines the new process instead of skipping it.
    const inodes = new Map<number, number | null>();
    const { stats: all, unread } = await lookAtAll((pid) => {
      const inode = inodeOf(pid);
      inodes.set(pid, inode);
      return inode !== null && this.#strangers.get(pid) === inode;
    });
    const stats = all.filter(({ pid, session }) => pid !== Deno.pid && session !== 0);
    // Kernel threads have no session, and are never ours.
    const others = all.filter(({ session }) => session === 0);
    // List the members of the control groups only after scanning /proc. If a pid was reused in
    // between, `isAnother` then detects the reuse by the changed start time.
    const members = this.groups?.members();
    const owners = new Map<number, ResourceId>();
    let blank = unread.length > 0;
    await Promise.all(stats.map(async (stat) => {
      const owner = members?.get(stat.pid) ?? await this.#ownerOf(stat, environments);
      if (owner === null) others.push(stat);
      else if (owner === UNREAD) blank = true;
      else if (!await isAnother(stat)) owners.set(stat.pid, owner);
    }));
    spread(stats, owners);
    if (environments) {
      this.#noteStrangers(others.filter(({ pid }) => !owners.has(pid)), inodes);
    }
    const read = stats.flatMap(({ pid, start }) => {
      const owner = owners.get(pid);
      return owner === undefined ? [] : [{ pid, start, id: owner }];
    });
    const silent = unread.flatMap((pid) => {
      const known = this.#known.get(pid);
      const owner = members?.get(pid) ?? known?.id;
      return owner === undefined ? [] : [{ pid, start: known?.start ?? 0, id: owner }];
    });
    this.#forget(before, new Set([...read, ...silent].map(({ pid }) => pid)));
    for (const each of read) this.#known.set(each.pid, each);
    return { found: [...read, ...silent], blank };
  }

  /** Forgets processes that are gone. Keeps any that were registered during the last /proc scan. */
  #forget(before: readonly OwnProcess[], living: ReadonlySet<number>): void {
    for (const each of before) {
      if (!living.has(each.pid) && this.#known.get(each.pid) === each) {
        this.#known.delete(each.pid);
      }
    }
  }

  async #ownerOf(
    { pid, start }: ProcessStat,
    environments: boolean,
  ): Promise<ResourceId | null | typeof UNREAD> {
    const known = this.#known.get(pid);
    if (known?.start === start) return known.id;
    if (!environments) return null;
    const environment = await environmentOf(pid);
    if (environment === UNREAD) return UNREAD;
    if (environment === "" && await isBlank(pid)) return UNREAD;
    const id = valueOf(environment, this.#prefix);
    return id !== null && isResourceId(id) ? id : null;
  }

  /**
   * Remembers processes that are not ours. They never become ours, because a process has its
   * environment variables, its session and its parent from the start. Recently started processes
   * are skipped: a process that we start shows our own environment until it executes its program.
   */
  #noteStrangers(
    others: readonly ProcessStat[],
    inodes: ReadonlyMap<number, number | null>,
  ): void {
    for (const pid of this.#strangers.keys()) if (!inodes.has(pid)) this.#strangers.delete(pid);
    const settled = (boottime() - SETTLED_MS) / TICK_MS;
    for (const { pid, start } of others) {
      const inode = inodes.get(pid) ?? null;
      if (inode !== null && start < settled) this.#strangers.set(pid, inode);
    }
  }

  /**
   * Kills all processes in our control groups at once, without a scan of /proc, which may block.
   * Returns the processes that were in the groups.
   */
  strike(spared?: ReadonlySet<ResourceId>): { readonly pid: number; readonly id: ResourceId }[] {
    const members = [...this.groups?.members() ?? []].map(([pid, id]) => ({ pid, id }));
    this.groups?.kill(undefined, spared);
    return members.filter(({ id }) => !spared?.has(id));
  }

  /**
   * Sends SIGKILL until resource `id` has no processes left; without `id`, this applies to all
   * resources. Returns the processes that still exist after `limitMs`.
   */
  async killAll(
    scope: Omit<HuntScope, "environments">,
    limitMs: Millis,
  ): Promise<readonly OwnProcess[]> {
    const end = performance.now() + limitMs;
    this.groups?.kill(scope.id, scope.spared);
    await signalAll(await this.find({ ...scope, environments: false }), SIGKILL);
    let looks = 0;
    for (let empty = 0; empty < EMPTY_LOOKS;) {
      const { found: left, blank } = await this.#look({ ...scope, environments: true });
      await signalAll(left, SIGKILL);
      const late = performance.now() > end;
      const proven = left.length === 0 && (!blank || late || ++looks > BLANK_LOOKS);
      empty = proven ? empty + 1 : 0;
      if (left.length > 0 && late) return left;
      if (empty < EMPTY_LOOKS) await pause(LOOK_MS);
    }
    return [];
  }

  /**
   * Kills the processes that a finished command of resource `id` left running. With control groups,
   * no scan is needed if there are none.
   */
  async clearAway(id: ResourceId): Promise<void> {
    if (this.groups === null || this.groups.isBusy(id)) await this.killAll({ id }, CLEAR_MS);
  }
}

/**
 * True if the pid has been reused since /proc was scanned, in which case the scan's data might
 * describe the new process.
 */
async function isAnother({ pid, start }: ProcessStat): Promise<boolean> {
  const now = await lookAt(pid);
  return now !== UNREAD && now !== null && now.start !== start;
}

/**
 * Sends a signal to `process`, never to another process that has reused its pid; false if the
 * process is gone or cannot be identified.
 */
export async function signal(process: ProcessName, number: number): Promise<boolean> {
  return await signalProcess(process.pid, number, async () => await isAlive(process) === true);
}

/**
 * Like {@link signal}, for a daemon or keeper. Neither replaces itself by execve(2), so reading its
 * /proc/PID/stat never blocks (proc_file.ts), and another process that is hung cannot delay the
 * signal.
 */
export async function signalPentad({ pid, start }: ProcessName, number: number): Promise<boolean> {
  return await signalProcess(pid, number, () => Promise.resolve(readStat(pid)?.start === start));
}

/** Sends the signal `number` to each of `processes`. */
export async function signalAll(processes: readonly ProcessName[], number: number): Promise<void> {
  for (let at = 0; at < processes.length; at += SIGNALS_AT_ONCE) {
    const some = processes.slice(at, at + SIGNALS_AT_ONCE);
    // deno-lint-ignore no-await-in-loop -- only a limited number of signals at a time
    await Promise.all(some.map((each) => signal(each, number)));
  }
}

/** Returns the given processes that still exist, or may exist. */
export async function livingOf(processes: readonly ProcessName[]): Promise<ProcessName[]> {
  const living = await Promise.all(processes.map(isAlive));
  return processes.filter((_, at) => living[at] !== false);
}

/** Returns all descendants of the process `root`, without `root` itself. */
export async function descendants(root: ProcessName): Promise<ProcessName[]> {
  if (await isAlive(root) !== true) return [];
  const { stats } = await lookAtAll();
  const found = new Map<number, ProcessName>([[root.pid, root]]);
  for (let before = 0; before < found.size;) {
    before = found.size;
    for (const stat of stats) if (found.has(stat.parent)) found.set(stat.pid, stat);
  }
  found.delete(root.pid);
  return [...found.values()];
}

/**
 * Returns all of a node's processes except the caller, including the keeper and the daemon's helper
 * processes. `unread` is true if some processes could not be read; they may belong to the node as
 * well.
 */
export async function markedBy(
  token: string,
): Promise<{ marked: readonly ProcessName[]; unread: boolean }> {
  const { stats, unread } = await lookAtAll();
  const marks = await Promise.all(stats.map(async ({ pid }) => {
    const environment = await environmentOf(pid);
    return environment === UNREAD ? UNREAD : valueOf(environment, `${NODE_VARIABLE}=`);
  }));
  return {
    marked: stats.filter(({ pid }, at) => pid !== Deno.pid && marks[at] === token),
    unread: unread.length > 0 || marks.includes(UNREAD),
  };
}

/** Describes processes for a message, for example `3 processes cannot be killed: 17, 18, 19`. */
export function describeLeft(left: readonly ProcessName[]): string {
  const shown = left.slice(0, 8).map(({ pid }) => pid).join(", ");
  return `${left.length} process${left.length === 1 ? "" : "es"} cannot be killed: ${shown}`;
}

/** Resolves after `ms` milliseconds. */
export function pause(ms: Millis): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Adds to `owners` the members of our processes' sessions, and our processes' children. */
function spread(stats: readonly ProcessStat[], owners: Map<number, ResourceId>): void {
  const sessions = new Map<number, ResourceId>();
  const own = readStat(Deno.pid)?.session;
  for (let before = -1; before < owners.size;) {
    before = owners.size;
    for (const { pid, session } of stats) {
      const owner = owners.get(pid);
      if (owner !== undefined && session !== own) sessions.set(session, owner);
    }
    for (const { pid, session, parent } of stats) {
      if (owners.has(pid)) continue;
      const owner = sessions.get(session) ?? owners.get(parent);
      if (owner !== undefined) owners.set(pid, owner);
    }
  }
}
