/**
 * Decides what happens to a resource that failed on its node: it moves to a node where it has not
 * been tried yet. Once it has failed on every allowed node, its state is `error`, but not forever,
 * because the cause may disappear unnoticed: the resource is tried again on a node that returns,
 * and after a while on every node.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { Millis } from "../../base/time.ts";
import type { Draft } from "./plan_state.ts";
import { isGone, waitsFor } from "../ordering/plan_order.ts";
import { candidates, choose } from "./placement.ts";
import type { Resource } from "../files/resources.ts";
import type { Situation } from "./plan_input.ts";
import type { ServiceEntry } from "../files/manager_status.ts";

/** After this long in `error`, a resource is tried again on every node. */
export const ERROR_MS: Millis = 300_000;

/** A resource's next entry in `ha/manager_status`, with the reason for the change. */
export interface Turn {
  readonly next: ServiceEntry;
  readonly because: Reason;
}

/**
 * Returns the next `ha/manager_status` entry for a resource that failed on its node; `why` is what
 * the node reported.
 */
export function afterFailure(
  situation: Situation,
  draft: Draft,
  { id, old, resource, why }: {
    readonly id: ResourceId;
    readonly old: ServiceEntry;
    readonly resource: Resource;
    readonly why: string;
  },
): Turn {
  const node = nameOf(situation.spec, old.node ?? situation.self);
  const before = old.tried.filter((each) => each !== old.node);
  const tried = old.node === null ? before : [...before, old.node];
  let others = `max_relocate ${resource.maxRelocate} has been reached`;
  if (tried.length <= resource.maxRelocate) {
    const choice = choose(situation, draft, { id, except: tried, idle: true });
    if (choice.node !== null) {
      // Go through the state `relocate` instead of starting the resource elsewhere right away.
      // As long as it is meant to run on the node where it failed, a daemon restart there would
      // start it again. In `relocate` that cannot happen, so that node's report that the resource
      // has stopped can be trusted.
      const to = nameOf(situation.spec, choice.node);
      const failure = `it failed there: ${why}`;
      const because = reason("ha.migrated", { id, from: node, node: to, why: failure });
      return { next: { ...old, state: "relocate", target: choice.node, tried }, because };
    }
    others = String(choice.because.args.why);
  }
  const because = reason("ha.gave-up", { id, node, others, why });
  return { next: { ...old, state: "error", tried }, because };
}

/**
 * Clears the list of nodes on which a resource failed. The nodes for which `counts` returns true go
 * on the `barred` list instead, which keeps rules from moving the resource back to them.
 */
export function barring(
  { barred = [], ...entry }: ServiceEntry,
  counts: (node: NodeId) => boolean,
): ServiceEntry {
  const left = [...new Set([...barred, ...entry.tried])].filter(counts);
  return { ...entry, tried: [], ...(left.length > 0 && { barred: left }) };
}

/** Clears all recorded failures of a resource, because their causes may have been fixed. */
export function unblamed(old: ServiceEntry): ServiceEntry {
  return barring(old, () => false);
}

/**
 * Forgets that a resource failed on a node if that node has since restarted or left maintenance,
 * because the resource may work there now.
 */
export function sinceMended(
  situation: Situation,
  draft: Draft,
  old: ServiceEntry | undefined,
): ServiceEntry | undefined {
  const { state, tried = [], barred = [] } = old ?? {};
  // Leave resources in state `error` unchanged: {@link triedAgain} decides when to retry them.
  if (old === undefined || state === "error" || tried.length + barred.length === 0) return old;
  const counts = (node: NodeId) => {
    const [before, now] = [situation.status.nodes.get(node), draft.nodes.get(node)];
    const isNew = before?.boot !== undefined && now?.boot !== before.boot;
    return !isNew && !(before?.maintenance === true && now?.maintenance === false);
  };
  if ([...tried, ...barred].every(counts)) return old;
  return { ...barring({ ...old, tried: [] }, counts), tried: tried.filter(counts) };
}

/**
 * Returns the next `ha/manager_status` entry for a resource whose definition is invalid on every
 * node. That says nothing about any single node, so no node is listed as tried.
 */
export function afterInvalid(old: ServiceEntry): ServiceEntry {
  return { ...old, state: "error", tried: [] };
}

/**
 * Returns the next `ha/manager_status` entry for a resource that should run but is in state
 * `error`; null if nothing changes yet. Once the node has reported that the resource no longer runs
 * there, the manager clears the entry's `node`, because that node may leave the cluster. Later the
 * state becomes `stopped`, so that the resource is placed again, or `relocate`, so that it moves to
 * a node where it has not been tried yet.
 */
export function triedAgain(
  situation: Situation,
  draft: Draft,
  { id, old, resource }: {
    readonly id: ResourceId;
    readonly old: ServiceEntry;
    readonly resource: Resource;
  },
): ServiceEntry | null {
  const { node, tried } = old;
  const asked = situation.commands.some((each) => each.order === "retry" && each.id === id);
  if (node !== null) {
    // Require a current report that the failed resource is not running on its node: if that node's
    // daemon has restarted, it may have started the resource again.
    const gone = draft.isOnline(node) && isGone(situation, id, node);
    if (!gone && draft.nodes.get(node)?.state !== "dead") return asked ? ending(old, node) : null;
    if (!asked) return { ...old, node: null };
  }
  // Do not retry while the resource may be running on the node where it last failed: an
  // administrator may have started it there by hand.
  const last = tried.at(-1) ?? null;
  if (last !== null && draft.isOnline(last) && !isGone(situation, id, last)) {
    return asked ? ending(old, last) : null;
  }
  if (!asked && waitsFor(situation, draft, id) !== null) return null;
  if (asked || situation.steady(id)) {
    const next = asked ? unblamed(old) : untriedFirst(situation, draft, { id, old });
    return { ...next, state: "stopped", node: null, target: null };
  }
  if (last === null || tried.length > resource.maxRelocate) return null;
  const { rows, tight } = candidates(situation, draft, { id, except: tried });
  return rows.length + tight.length === 0 ? null : { ...old, state: "relocate", node: last };
}

/**
 * Returns a failed resource's status entry for an automatic retry. The retry prefers nodes on which
 * the resource has not been tried yet, because what is missing on one node may exist on another.
 * Once all nodes have been tried, every node is a candidate again.
 */
function untriedFirst(
  situation: Situation,
  draft: Draft,
  { id, old }: { readonly id: ResourceId; readonly old: ServiceEntry },
): ServiceEntry {
  const next = barring(old, () => true);
  const { rows, tight } = candidates(situation, draft, { id, except: next.barred ?? [] });
  return rows.length + tight.length > 0 ? next : unblamed(old);
}

/**
 * Returns the status entry for a resource that a user wants to retry: the resource is stopped, and
 * tried again once its node reports that it has stopped completely.
 */
function ending(old: ServiceEntry, node: NodeId): ServiceEntry {
  return { ...unblamed(old), state: "request_stop", node, target: null };
}
