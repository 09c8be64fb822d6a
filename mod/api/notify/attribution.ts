/** Finds the incident that explains a notification. No cause is better than a wrong one. Pure. @module */
import { depthOf, focusedOn, type Incident, isAbout, listSituations } from "../../explain/mod.ts";
import type { Condition } from "./notices.ts";

/** An incident explains only what began within this time of its last event. */
const RELATED_MS = 120_000;
/** A cause may be recorded this long after its first effect, because a timeout has to pass. */
const NOTICED_MS = 60_000;

/** The situations and codes that follow from a fault of a host or of the network. */
const OF_HOSTS = /^(failover|waiting|paused|host-down|(heartbeat|config|node)\..*|ha\.guard-.*)$/;

/** Returns the incident behind the most urgent of these conditions; null if none fits. */
export function incidentBehind(
  conditions: readonly Condition[],
  incidents: readonly Incident[],
): Incident | null {
  const [situation] = listSituations(conditions);
  if (situation === undefined) return null;
  const own = conditions.filter((each) => listSituations([each])[0]?.cause === situation.cause);
  const since = Math.min(...own.map((each) => each.since));
  const near = incidents.filter(({ events, cause }) =>
    cause.ms <= since + NOTICED_MS && (events.at(-1) ?? cause).ms >= since - RELATED_MS
  );

  if (situation.cause === "witness-down") return near.findLast(explainsLostWitness) ?? null;
  if (OF_HOSTS.test(situation.cause)) return near.findLast(explainsLostHost) ?? null;

  // A warning about a resource begins with its ID, such as `exec:web`.
  const [resource] = own.flatMap(({ what }) => /^\w+:[\w.-]+/.exec(what)?.[0] ?? []);
  if (resource === undefined) return null;
  const incident = near.findLast((each) => isAbout(each, resource));
  return incident === undefined ? null : focusedOn(incident, resource);
}

function explainsLostWitness({ cause: { code } }: Incident): boolean {
  return depthOf(code) === "storage" || code === "heartbeat.no-carrier";
}

function explainsLostHost({ cause: { code } }: Incident): boolean {
  return depthOf(code) !== "service";
}
