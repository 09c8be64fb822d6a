/**
 * Every commit and every heartbeat makes another core publish several facts (internal
 * notifications). These filters recognize those that are no news to the HA core: most of them.
 *
 * @module
 */
import type { Fact, MemberHealth, Position } from "../streams.ts";
import { isHaPath } from "./files/ha_files.ts";

/** The HA core's state that determines whether a notification from another core is relevant. */
export interface Known {
  readonly position: Position | null;
  /** True if the HA core is waiting for the outcome of the transaction identified by `tag`. */
  readonly awaits: (tag: string) => boolean;
}

/**
 * True if a notification from another core (`fact`) may change something that the HA core must
 * re-evaluate.
 */
export function isOfConcern(fact: Fact, { position, awaits }: Known): boolean {
  switch (fact.fact) {
    case "config.applied":
      return fact.whole || fact.changes.some(({ path }) => isHaPath(path));
    case "config.outcome":
      return awaits(fact.tag);
    case "config.position": {
      const { leader, writable, term } = fact.position;
      return position?.leader !== leader || position.writable !== writable ||
        position.term !== term;
    }
    default:
      return true;
  }
}

/** True if a member stays online and keeps its lease, incarnation and watchdog; its load may differ. */
export function isStillHealthy(before: MemberHealth | undefined, now: MemberHealth): boolean {
  return before !== undefined && isHealthy(before) && isHealthy(now) && before.boot === now.boot &&
    before.vitals?.armed === now.vitals?.armed &&
    before.vitals?.shortWatchdog === now.vitals?.shortWatchdog;
}

function isHealthy({ state, vitals }: MemberHealth): boolean {
  return state === "online" && vitals !== null && vitals.guardMarginMs > 0;
}
