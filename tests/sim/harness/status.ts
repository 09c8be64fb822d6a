/** The status document of a simulated node. @module */
import { overviewOf, resourcesOf, type StatusDocument } from "../../../mod/node/mod.ts";
import type { StatusSource } from "../../../mod/node/status_source.ts";

const HEAD = {
  name: "",
  at: "2026-11-22T09:04:00.000Z",
  mount: { path: null, state: "off", why: null },
} as const;

/** Returns the status that the node's daemon would give. */
export function statusOf(source: StatusSource): StatusDocument {
  const overview = overviewOf(source, HEAD);
  return { ...overview, resources: [...resourcesOf(source, overview)] };
}
