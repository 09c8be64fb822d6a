/**
 * The keeper's deadlines: it kills the resources when the node's lease (`guard`) ends, and the
 * daemon as well when the watchdog gets no keepalive. Pure: the caller passes the time.
 *
 * Each message carries the time at which it was sent. A message sent before the deadline counts
 * even if it is read late. One sent after the deadline does not undo the expiry, however soon it is
 * read: while the daemon and the keeper were both suspended, other nodes may have taken over.
 *
 * @module
 */
import { after, earliest, EPOCH, type Instant, type Millis, NEVER } from "../../../base/time.ts";
import type { ProcessName } from "../process/proc.ts";

/**
 * Pause after the first failed attempt to kill all resources, for example because a process could
 * not be killed or a cleanup command failed.
 */
const PAUSE_MS_MIN: Millis = 50;
/**
 * Maximum pause between two attempts to kill all resources. The pause doubles after each failed
 * attempt, so that a failing cleanup command is not rerun in a tight loop. The maximum is shorter
 * than the shortest watchdog timeout.
 */
const PAUSE_MS_MAX: Millis = 1000;

/** The action that is due now: kill the resources, or fire the watchdog. */
export type Duty = "kill" | "bite" | null;

interface Armed {
  readonly timeoutMs: Millis;
  readonly daemon: ProcessName;
  until: Instant;
}

/** Decides when the keeper must act, based on the node's lease and watchdog. */
export class KeeperDuty {
  #lease: Instant | null = null;
  /** True if the keeper has already acted on the end of the current lease. */
  #lapsed = false;
  #wanted = 0;
  #killed = 0;
  #pauseMs: Millis = 0;
  /** Earliest time for the next attempt to kill all resources. */
  #againAt = EPOCH;
  #armed: Armed | null = null;

  /** Called when the daemon has extended the lease to `until`, in a message sent at `sentAt`. */
  lease(until: Instant, sentAt: Instant): void {
    const late = this.#lease !== null && sentAt >= this.#lease;
    if (late && !this.#lapsed) this.#wanted++;
    this.#lapsed = late && until <= sentAt;
    this.#lease = until;
  }

  /** True if resources are allowed to run at `now`; always false before the first lease. */
  held(now: Instant): boolean {
    return this.#lease !== null && now < this.#lease && this.#wanted === this.#killed;
  }

  /** True once a daemon has sent a lease. */
  get told(): boolean {
    return this.#lease !== null;
  }

  /** When the last lease ends; null if there was none, or if it is suspended. */
  get leaseEnd(): Instant | null {
    return this.#lease === NEVER ? null : this.#lease;
  }

  /** Requests that all resources be killed immediately. */
  want(): void {
    this.#wanted++;
  }

  /**
   * Called when a resource has been started, or something such as an address has been set up for
   * it. If the lease has already expired, the resource must be killed. The expiry itself triggers a
   * kill of all resources. If that kill has already begun, it may miss the new resource, so another
   * kill is requested.
   */
  started(now: Instant): void {
    if (!this.held(now) && !this.#lapses(now)) this.want();
  }

  /**
   * Records that an attempt to kill all resources has succeeded. `seen` is the value that
   * {@link begin} returned for that attempt.
   */
  killed(seen: number): void {
    this.#killed = Math.max(this.#killed, seen);
    this.#pauseMs = 0;
    this.#againAt = EPOCH;
  }

  /**
   * Records that an attempt to kill all resources finished at `now` without removing everything.
   */
  failed(now: Instant): void {
    this.#pauseMs = Math.min(Math.max(PAUSE_MS_MIN, 2 * this.#pauseMs), PAUSE_MS_MAX);
    this.#againAt = after(now, this.#pauseMs);
  }

  /** Arms the watchdog for a daemon; a watchdog that is already overdue still fires. */
  arm(daemon: ProcessName, ask: { readonly timeoutMs: Millis; readonly sentAt: Instant }): void {
    if (this.#armed !== null && ask.sentAt >= this.#armed.until) return;
    const until = after(ask.sentAt, ask.timeoutMs);
    this.#armed = { daemon, timeoutMs: ask.timeoutMs, until };
  }

  /**
   * Called when the daemon has sent a keepalive, which counts only if it was sent before the
   * deadline.
   */
  pet(sentAt: Instant): void {
    if (this.#armed === null || sentAt >= this.#armed.until) return;
    this.#armed.until = after(sentAt, this.#armed.timeoutMs);
  }

  disarm(): void {
    this.#armed = null;
  }

  /** The daemon that the watchdog watches; null while it is not armed. */
  get daemon(): ProcessName | null {
    return this.#armed?.daemon ?? null;
  }

  /** When the result of {@link due} will next change. */
  deadline(): Instant {
    const lease = this.#lease === null || this.#lapsed ? NEVER : this.#lease;
    return earliest(lease, this.#armed?.until ?? NEVER);
  }

  /**
   * Returns the action that is due at `now`. It has no side effects, because the caller might still
   * read a message that extends the deadline before it acts.
   */
  due(now: Instant): Duty {
    if (this.#armed !== null && now >= this.#armed.until) return "bite";
    const isWanted = this.#wanted > this.#killed || this.#lapses(now);
    return isWanted && now >= this.#againAt ? "kill" : null;
  }

  /**
   * Called when the keeper begins to kill all resources, at `now`. Returns the value to pass to
   * {@link killed}.
   */
  begin(now: Instant): number {
    if (this.#lapses(now)) {
      this.#lapsed = true;
      this.#wanted++;
    }
    return this.#wanted;
  }

  /** True if the lease has ended, and the keeper has not yet begun to kill the resources. */
  #lapses(now: Instant): boolean {
    return this.#lease !== null && !this.#lapsed && now >= this.#lease;
  }
}
