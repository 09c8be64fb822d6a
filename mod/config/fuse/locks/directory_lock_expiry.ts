/**
 * Measures how long each lock directory in `priv/lock` has gone without renewal. The leader
 * measures this on its own monotonic clock, from when it first saw the lock's current version. A
 * new leader starts again at zero, so a holder that could not renew its lock while there was no
 * leader gets the full timeout again, and no lock is removed early.
 *
 * @module
 */
import type { Instant, Millis } from "../../../base/time.ts";
import { LOCK_EXPIRY_MS, LOCK_RETRY_MS } from "../../../base/timing.ts";
import { isLock, LOCKS } from "../permissions.ts";
import { MANAGER_LOCK } from "../../state/protected_files.ts";
import type { RowsView } from "../../state/rows.ts";

interface Sight {
  readonly version: number;
  readonly since: Instant;
  /** When the removal of the lock was last proposed; null if never. */
  removedAt: Instant | null;
}

/** Keeps track of the age of each lock. */
export class LockAges {
  readonly #sights = new Map<string, Sight>();
  #leads = false;
  #changed = true;

  /** Called when a path in the replicated tree has changed. */
  note(path: string): void {
    if (path === LOCKS || isLock(path)) this.#changed = true;
  }

  /**
   * If this node is the leader, records which lock directories exist in `priv/lock`, and when it
   * first saw the current version of each.
   */
  look(rows: RowsView, leads: boolean, now: Instant): void {
    if (leads !== this.#leads) this.#sights.clear();
    const look = leads && (this.#changed || !this.#leads);
    this.#leads = leads;
    if (!look) return;
    this.#changed = false;
    const locks = new Map((rows.children(LOCKS) ?? []).map((row) => [`${LOCKS}/${row.name}`, row]));
    for (const path of this.#sights.keys()) if (!locks.has(path)) this.#sights.delete(path);
    for (const [path, { version }] of locks) {
      if (this.#sights.get(path)?.version === version) continue;
      this.#sights.set(path, { version, since: now, removedAt: null });
    }
  }

  /**
   * Called when a program asks for the removal of the lock directory `path`, which it saw at
   * `version`. Returns how long the lock has gone without renewal, or null if it has not expired
   * yet.
   */
  expired(path: string, version: number, now: Instant): Millis | null {
    const sight = this.#sights.get(path);
    // The HA manager's lock is renewed by heartbeats, and the HA core itself takes it over from a
    // dead node, so it never expires here.
    if (sight === undefined || sight.version !== version || path === MANAGER_LOCK) return null;
    const age = now - sight.since;
    if (age <= LOCK_EXPIRY_MS) return null;
    if (sight.removedAt !== null && now - sight.removedAt < LOCK_RETRY_MS) return null;
    sight.removedAt = now;
    return age;
  }
}
