/**
 * Decisions about the whole HA stack: when it may be disarmed, what is decided while it is
 * disarmed, and when it is armed again. See `mode.ts`.
 *
 * @module
 */
import { memberOf, nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { Command } from "../files/commands.ts";
import type { Mode } from "../files/mode.ts";
import { entriesOf } from "../instances/entries.ts";
import { isGuestId } from "../kinds.ts";
import type { Plan, Situation } from "./plan_input.ts";
import type { ManagerStatus, NodeEntry } from "../files/manager_status.ts";

/** Returns why HA cannot be disarmed now; null if it can. */
export function unsettled(situation: Situation): string | null {
  const { spec, status, self } = situation;
  for (const { id, name } of spec.members) {
    const entry = status.nodes.get(id);
    if (entry?.state === "dead") continue;
    const heard = id === self ? "online" : situation.health(id)?.state ?? "unknown";
    if (entry?.state !== "online" || heard !== "online") {
      return `node ${name} is neither online nor proven dead`;
    }
    if (entry.shutdown !== null) return `node ${name} is shutting down`;
  }
  const stranded = findStranded(status);
  for (const [id, entry] of status.services) {
    if (stranded.has(id)) continue;
    for (const { state, live } of entriesOf(entry)) {
      if (MOVING.has(state) || live !== undefined) return `${id} is in state ${state}`;
    }
  }
  return null;
}

/**
 * Returns the guests that no node can take from a Proxmox VE host that is confirmed dead, such as
 * those with local volumes. They may wait for ever, so they must not keep HA from being disarmed.
 */
export function findStranded({ nodes, services }: ManagerStatus): ReadonlySet<ResourceId> {
  const stranded = [...services].filter(([id, { state, node }]) => {
    const host = node === null ? undefined : nodes.get(node);
    return state === "recovery" && isGuestId(id) && host?.transfersGuests && host.confirmed;
  });
  return new Set(stranded.map(([id]) => id));
}

const MOVING: ReadonlySet<string> = new Set(["fence", "recovery", "relocate", "request_stop"]);

/** The latest command to arm or disarm HA; null if there is none. */
export function modeOrder({ commands }: Situation): "arm" | "disarm" | null {
  const last = commands.findLast(({ order }) => order === "arm" || order === "disarm")?.order;
  return last === "arm" || last === "disarm" ? last : null;
}

/**
 * Returns the manager's plan for when HA is disarmed: resources stay as they are, and every node
 * counts as running resources without a lease.
 */
export function frozenPlan(situation: Situation): Plan {
  const { spec, status, commands, mode, out } = situation;
  const nodes = new Map<NodeId, NodeEntry>();
  // The mark of a restart expires, whereas a suspended lease does not.
  for (const [id, { restart: _restart, sole: _sole, ...entry }] of status.nodes) {
    nodes.set(id, { ...entry, unguarded: true });
  }
  for (const { id } of spec.members) if (!nodes.has(id)) nodes.set(id, UNKNOWN);
  const said: { text: string; because: Reason }[] = [];
  const arm = mode === "disarmed" && modeOrder(situation) === "arm";
  if (mode !== "disarmed") said.push({ text: "HA is disarmed", because: reason("ha.disarmed") });
  if (arm) said.push({ text: "HA is being armed", because: reason("ha.arming") });
  for (const order of commands) {
    if (order.order === "arm" || order.order === "disarm") continue;
    const because = reason("ha.disarmed-refused", { order: printOrder(situation, order) });
    said.push({ text: "command ignored", because });
  }
  return {
    ...{ mode: arm ? "arming" : "disarmed", out, said, takeovers: [], eject: new Map() },
    awaited: new Set(),
    status: { nodes, services: status.services },
  };
}

/**
 * The initial `ha/manager_status` entry for a member that the manager knows nothing about, and that
 * may be running any resource.
 */
export const UNKNOWN: NodeEntry = {
  ...{ state: "online", maintenance: false, armed: false, confirmed: false, proof: null },
  ...{ shutdown: null, unguarded: true, why: null },
};

/**
 * True if the node reports that it is running resources under its lease again after HA was
 * disarmed. The report must be based on the current `ha/manager_status`: a node that lags behind
 * could still apply an older version in which HA is disarmed, and run resources without a lease
 * again.
 */
export function isGuardedAgain(situation: Situation, node: NodeId): boolean {
  if (situation.mode === "disarmed") return false;
  const watchdog = situation.report(node)?.watchdog;
  return watchdog === "armed" || watchdog === "none";
}

/**
 * Returns the next cluster-wide HA mode: `arming` becomes `armed` once every node holds its lease
 * or is dead.
 */
export function modeAfter(mode: Mode, nodes: ReadonlyMap<NodeId, NodeEntry>): Mode {
  const waits = [...nodes.values()].some(({ unguarded, state }) => unguarded && state !== "dead");
  return waits ? mode : "armed";
}

function printOrder({ spec }: Situation, order: Command): string {
  const { order: verb, ...rest } = order;
  const words = Object.entries(rest).map(([key, value]) =>
    key === "node" && memberOf(spec, value as NodeId)
      ? nameOf(spec, value as NodeId)
      : String(value)
  );
  return [verb, ...words].join(" ");
}
