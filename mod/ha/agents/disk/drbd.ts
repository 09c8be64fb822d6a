/**
 * Runs DRBD's commands for the resource drivers. Whether this node's copy of a disk may be used is
 * decided not here but by the daemon (`mod/daemon/copies/`).
 *
 * @module
 */
import { ALREADY_WRITER, ASK_COMMAND, PROMOTION } from "../../../base/cluster/replicated_disk.ts";
import { POOLS_FOLDER, RELEASE_POOL } from "../../../base/snapshots/mappings.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessPort, Undo } from "../../../host/ports.ts";
import { type Done, type StartSpec } from "../agent_driver.ts";
import type { Failure } from "../ocf/ocf.ts";

/** A start can be slow: a majority may have to agree that this node may write. */
export const DISK_TIMEOUTS = { start: 60_000, stop: 30_000, monitor: 20_000 } as const;

export const LOOK_MS: Millis = 20_000;
/** Exit statuses of drbdadm(8). */
const STATUS = {
  /** DRBD's files on this host do not mention the disk. */
  undefined: 1,
  /** This node's copy of the disk is not set up in DRBD yet; the daemon sets it up at startup. */
  notReady: 10,
  /**
   * The disk's DRBD role cannot change now: the device is in use (as it can be briefly after the
   * process that used it has exited), or DRBD still regards the other node as primary.
   */
  busy: 11,
  /**
   * The state of this node's copy of the disk does not allow a change of role. pentad promotes only
   * a copy that may be used, so this is transient: the two hosts are still connecting.
   */
  unusable: 17,
} as const;
type Status = keyof typeof STATUS;
const ENDED = /^Command '.*' terminated with exit code \d+$/;

/**
 * Defines the shell function `drbd VERB DISK`, which runs drbdadm. That program also reports a disk
 * as unknown if any resource file of the host is faulty, although the disk may be in use. So the
 * function then asks the kernel, and uses drbdsetup(8), which reads no files.
 */
const DRBD = 'drbd() { drbdadm "$1" "$2" && return; failure=$?; ' +
  `case $failure in ${STATUS.undefined} | ${STATUS.notReady}) ;; *) return $failure ;; esac; ` +
  "[ -e /proc/drbd ] || return $failure; " +
  'minor=$(drbdsetup events2 --now "$2" 2> /dev/null | ' +
  String.raw`sed -n 's/^exists device .* minor:\([0-9]*\).*/\1/p'); ` +
  '[ -n "$minor" ] || return $failure; ' +
  'if [ "$1" = sh-dev ]; then echo "/dev/drbd$minor"; else drbdsetup "$1" "$minor"; fi; }; ';

/** Removes the mappings of the disk's pool, if it has one. Whether that was enough, DRBD then says. */
const LEAVE_POOL = `[ -d ${POOLS_FOLDER} ] && device=\${found:-$(drbd sh-dev "$2")} && ` +
  `[ -e "${POOLS_FOLDER}/\${device#/dev/}.main.lock" ] && release_pool "$device"; `;

/** Returns the command that prints a disk's role on this node. */
export function roleOf(disk: string): readonly string[] {
  return ["sh", "-c", `${DRBD}drbd "$1" "$2"`, "sh", "role", disk];
}

/**
 * Returns a shell script that retries `drbd $1 $2` for a few seconds, as long as its exit status
 * is listed in `again`. A status listed in `fine` counts as success. `first` precedes each attempt.
 */
export function untilDone(
  again: readonly Status[],
  fine: readonly Status[] = [],
  first = "",
): string {
  const cases = [
    ...fine.map((each) => `${STATUS[each]}) break ;; `),
    ...again.map((each) => {
      return `${STATUS[each]}) [ "$tries" -gt 0 ] && sleep 0.2 || exit "$status" ;; `;
    }),
  ];
  return `${DRBD}tries=10; until ${first}drbd "$1" "$2"; do status=$?; tries=$((tries - 1)); ` +
    `case $status in ${cases.join("")}*) exit "$status" ;; esac; done; `;
}

/** A command that is run on behalf of the resource `id`. */
interface Command {
  readonly id: StartSpec["id"];
  readonly command: readonly string[];
  readonly timeoutMs: Millis;
  readonly role: "start" | "look" | "undo";
}

export class Drbd {
  readonly #processes: ProcessPort;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  /**
   * Fails unless the daemon confirms that this node's copy may be used. For a scheduled copy, the daemon
   * first fetches the latest changes. `done` is also told whether this node is already the writer,
   * so that a takeover does not lose time running a separate command to find out.
   */
  ask(
    { id }: Pick<StartSpec, "id">,
    disk: string,
    done: (failure: Failure | null, isWriter?: boolean) => void,
  ): void {
    const command = [ASK_COMMAND, PROMOTION, disk];
    const timeoutMs = DISK_TIMEOUTS.start;
    this.run({ id, command, timeoutMs, role: "look" }, ({ status, failure }) => {
      if (status === 0 || status === ALREADY_WRITER) return done(null, status !== 0);
      if (status !== null) {
        return done({ why: `the copy of disk ${disk} on this node is old`, scope: "node" });
      }
      const why = `cannot determine whether the copy of disk ${disk} may be used: ${failure?.why}`;
      done({ why, scope: failure?.absent ? "node" : "once" });
    });
  }

  /**
   * Makes this node the writer of a disk. The caller must first record the resource's cleanup step
   * that demotes the disk again ({@link demotion}).
   */
  promote(
    { id, timeoutMs }: Pick<StartSpec, "id"> & { readonly timeoutMs: Millis },
    disk: string,
    done: Done,
  ): void {
    this.run({ id, command: changeOf("primary", disk), timeoutMs, role: "start" }, (result) => {
      done(result.status === 0 ? null : failureOf("primary", result));
    });
  }

  /** Starts the process for a change of role ahead of time, and returns what dismisses it. */
  preload(id: Command["id"], verb: "primary" | "secondary", disk: string): () => void {
    const command = changeOf(verb, disk);
    const first = verb === "primary" ? "" : `${DRBD}found=$(drbd sh-dev "$2"); `;
    const waiter = command.with(2, `${first}read -r _ || exit; ${command[2]}`);
    const role = verb === "primary" ? "start" : "undo";
    const environment = this.#environment;
    return this.#processes.preload?.({ id, role, command, environment, waiter }) ?? (() => {});
  }

  /** Returns the cleanup step that demotes a disk, so that this node is no longer its writer. */
  demotion(disk: string): Undo {
    return {
      undo: "command",
      command: changeOf("secondary", disk),
      environment: this.#environment,
      timeoutMs: DISK_TIMEOUTS.stop,
    };
  }

  run(command: Command, done: (result: OperationResult) => void): void {
    const environment = this.#environment;
    const output = command.role === "look" ? "stdout" : "all";
    this.#processes.operate({ ...command, environment, output }, done);
  }

  get #environment(): Record<string, string> {
    return { PATH: this.#processes.places.path, LC_ALL: "C" };
  }
}

/** Returns the command that changes a disk's role. Demotion succeeds on a node without a copy. */
export function changeOf(verb: "primary" | "secondary", disk: string): readonly string[] {
  const script = verb === "primary"
    ? untilDone(["notReady", "busy", "unusable"])
    : RELEASE_POOL + untilDone(["busy"], ["undefined", "notReady"], LEAVE_POOL);
  return ["sh", "-c", script, "sh", verb, disk];
}

/** True if drbdadm(8) found no copy of the disk on this host. */
export function isAbsent({ status }: OperationResult): boolean {
  return status === STATUS.undefined || status === STATUS.notReady;
}

export function failureOf(verb: string, result: OperationResult): Failure {
  const isElsewhere = isAbsent(result) || result.failure?.absent === true;
  return { why: wordsOf(verb, result), scope: isElsewhere ? "node" : "once" };
}

export function wordsOf(verb: string, { status, failure, output }: OperationResult): string {
  const lines = output.trim().split("\n");
  // Skip drbdadm's final "Command … terminated" line: the actual error is printed before it.
  const last = (lines.findLast((each) => !ENDED.test(each)) ?? lines.at(-1) ?? "").slice(0, 240);
  return `drbdadm ${verb}: ${failure?.why ?? `it exited with ${status}`}: ${last}`;
}
