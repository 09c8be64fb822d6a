/** The instances of a resource as users see them. @module */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { formatReason, type Reason, reason } from "../../base/reason.ts";
import type { ServiceState } from "../../streams.ts";
import type { Instance, ServiceEntry } from "../files/manager_status.ts";
import { hasPassed } from "../policy/first_check.ts";
import { type Report, stateIn, STOPPED } from "../wire.ts";

/** One instance as users see it. */
export interface ShownInstance {
  readonly node: NodeId;
  readonly state: ServiceState;
  readonly reason: string;
  /** What its node says about it, such as its last failure. */
  readonly detail: string;
}

/** The state of all instances together. */
export interface Summary {
  readonly state: ServiceState;
  readonly because: Reason | null;
  readonly detail: string;
  readonly instances: readonly ShownInstance[];
}

/** The whole resource is in the first of these states that one of its instances is in. */
const PRECEDENCE: readonly ServiceState[] = [
  "started",
  "request_start",
  "request_stop",
  "fence",
  "error",
];

export function summaryOf(
  id: ResourceId,
  { instances: all = [], why }: ServiceEntry,
  known: { present(node: NodeId): Report | null; name(node: NodeId): string },
): Summary {
  const instances = all.map((each) => shown(id, each, known.present(each.node)));
  const state = PRECEDENCE.find((each) => instances.some(({ state }) => state === each));
  if (state === undefined) return { state: "stopped", because: why, detail: "", instances };
  const such = instances.filter((each) => each.state === state);
  const nodes = such.map(({ node }) => known.name(node)).join(", ");
  const because = state === "started"
    ? reason("ha.instances-run", { id, nodes })
    : all.find(({ node }) => node === such[0]?.node)?.why ?? null;
  const told = instances.find(({ detail }) => detail !== "");
  const detail = told === undefined ? "" : `${known.name(told.node)}: ${told.detail}`;
  return { state, because, detail, instances };
}

function shown(id: ResourceId, instance: Instance, report: Report | null): ShownInstance {
  const { node, state: decided, why } = instance;
  const seen = report === null ? STOPPED : stateIn(report, id);
  const comes = decided === "started" && !hasPassed(seen);
  const state = comes ? "request_start" : decided === "failed" ? "error" : decided;
  return { node, state, reason: why === null ? "" : formatReason(why), detail: seen.why };
}
