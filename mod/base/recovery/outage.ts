/**
 * Says what was down in a server when its backup was made. A trial cannot expect that, and its pass
 * must not suggest that the server was healthy. Pure.
 *
 * @module
 */
import { findWorkload, type ServerState } from "../server/source/workload.ts";
import { firstOf } from "../text/first_of.ts";

const NAMED_MAX = 5;

interface Outage {
  readonly units: string[];
  readonly ports: string[];
}

/** Returns the failed units that a trial would otherwise expect, and the planned ports that are closed. */
export function findOutage(
  state: Omit<ServerState, "isBooted">,
  planned: readonly string[],
): Outage {
  const failed = state.units.filter((unit) => unit.state === "failed" && !unit.isUnwanted);
  const revived = failed.map((unit) => ({ ...unit, state: "active" }));
  return {
    units: [...findWorkload({ units: revived, ports: [] }).units],
    ports: planned.filter((port) => !state.ports.includes(port)),
  };
}

/** Returns a trial's remark; null if nothing was down that the user has not waived. */
export function describeOutage(
  outage: Outage | undefined,
  waived: readonly string[],
): string | null {
  const names = [
    ...outage?.units.filter((unit) => !waived.includes(`unit:${unit}`)) ?? [],
    ...outage?.ports.filter((port) => !waived.includes(`port:${port}`)) ?? [],
  ];
  if (names.length === 0) return null;
  return "ATTENTION: the trial has left out what was already down when this backup was made: " +
    firstOf(names, NAMED_MAX);
}
