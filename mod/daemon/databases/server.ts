/** What the daemon needs from the server of a replicated database on this host. @module */
import type { Millis } from "../../base/time.ts";
import { type Engine, ENGINES } from "../../ha/mod.ts";
import type { Follower, InstanceIdentity } from "../../storage/mod.ts";

/** The state of a database instance, as its server reports it. */
export interface Instance extends InstanceIdentity {
  readonly role: "writer" | "follower" | "down";
  /** True if the instance is a follower that is currently receiving transactions. */
  readonly isFollowing: boolean;
  /** The followers that must have a transaction before it is confirmed; null if unknown. */
  readonly waitsFor: readonly string[] | null;
  readonly followers: ReadonlyMap<string, Follower>;
}

/** The state of an instance that is about to follow the writer. */
export interface Following {
  /** How long the instance has been trying to follow without success. */
  readonly sinceMs: Millis;
  /** True if a majority has recorded that this instance has every confirmed transaction. */
  readonly isCurrent: boolean;
}

/**
 * Controls a database server on this host. All methods throw an Error with the reason if they fail.
 */
export interface DatabaseServer {
  /** Returns the instance's current state. Throws if the server is running but does not respond. */
  look(): Promise<Instance>;
  /** Returns why the instance cannot take part in replication, with the remedy; null if it can. */
  fault(isFirst: boolean): Promise<string | null>;
  /** Starts a stopped instance as a follower, in preparation for its promotion. */
  prepare(): Promise<void>;
  /**
   * Makes the instance follow the node with this address. Data that exists only on a former writer
   * is overwritten.
   */
  follow(writer: string, how: Following): Promise<void>;
  /**
   * Makes the server confirm a transaction only once all followers in `nodes` have it. Calling this
   * on a follower with an empty list prepares it for promotion.
   */
  waitFor(nodes: readonly string[]): Promise<void>;
  /** Stops all writes; returns the followers that have received everything. */
  settle(): Promise<readonly string[]>;
}

/** An instance that is not running. */
export const DOWN: Instance = {
  ...{ role: "down", run: "", isDurable: true, isFollowing: false, waitsFor: null },
  followers: new Map(),
};

/** True if the process `pid` is a running server of the given database engine. */
export function isRunning(pid: string, engine: Engine): boolean {
  if (!/^\d+$/.test(pid)) return false;
  try {
    const status = Deno.readTextFileSync(`/proc/${pid}/status`);
    // A process that has exited remains as a zombie (Z) until its parent reaps it.
    return new RegExp(`^Name:\\s+${ENGINES[engine].process}\n[^]*^State:\\s+[^ZX]`, "m")
      .test(status);
  } catch {
    return false;
  }
}
