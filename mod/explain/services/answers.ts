/** Whether a service answers on a new host as it did on the old one. Pure. @module */
import type { ServiceStatus, StatusDocument } from "../../node/view.ts";

export const REFUSES = "takes no connection";
export const ACCEPTS = "takes a connection";

/** By port, in words that are the same on any host that runs the service. */
export type Answers = Readonly<Record<string, string>>;

export interface Sighting {
  /** Such as `tcp/*:80`. */
  readonly ports: readonly string[];
  readonly answers: Answers;
}

export function findAddress(
  { resources }: Pick<StatusDocument, "resources">,
  { name }: ServiceStatus,
): string | undefined {
  const holders = [`ip:${name}`, `server:${name}`];
  return resources.find(({ id }) => holders.includes(id))?.endpoint?.split("/")[0];
}

/** Lists what has become worse. */
export function compareSightings(usual: Sighting, { ports, answers }: Sighting): string[] {
  const closed = usual.ports.filter((port) => !ports.includes(port));
  const changed = Object.entries(usual.answers).flatMap(([port, expected]) => {
    const found = answers[port] ?? expected;
    const wasPoor = expected === ACCEPTS || /HTTP\S+ 5/.test(expected);
    const isAsGood = found === expected || expected === REFUSES || (wasPoor && found !== REFUSES);
    return isAsGood ? [] : [`port ${port} ${found}, where it usually ${expected}`];
  });
  return [...closed.map((port) => `it does not listen on ${port}`), ...changed];
}
