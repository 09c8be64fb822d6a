/**
 * A check may need a resource that starts later, such as the address at the end of its group. If
 * the dependents waited for such a check, nothing would ever start. So they may start early: at
 * once if the check names the address of one of them, and otherwise as the last resort before the
 * start counts as failed.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { parseIp } from "../../base/ip.ts";
import { reason } from "../../base/reason.ts";
import { after, type Millis } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import { type Resource, spoken } from "../files/resources.ts";
import { kindOfAction } from "../kinds.ts";
import type { Local } from "../node/local_resource.ts";
import type { OrderView } from "../ordering/gate.ts";
import { DEFAULT_LIMIT_MS } from "./first_check.ts";

/** The least time that a check gets once the dependents may start. */
const TRIAL_MIN_MS: Millis = 10_000;
const ADDRESSES = /\d{1,3}(?:\.\d{1,3}){3}|[0-9a-f]{0,4}(?::[0-9a-f]{0,4}){2,7}/gi;

type Order = Pick<OrderView, "rules" | "definitions">;

export class EarlyDependents {
  readonly #context: HaContext;
  readonly #locals: ReadonlyMap<ResourceId, Local>;
  /** The monitors that have passed on this node while the dependents waited. */
  readonly #independent = new Map<ResourceId, string>();

  constructor(context: HaContext, locals: ReadonlyMap<ResourceId, Local>) {
    this.#context = context;
    this.#locals = locals;
  }

  /**
   * Called when a resource has started, and after each check that it fails before it has passed
   * one; `failure` is what that check said. Lets the dependents start if it is time.
   */
  review(local: Local, order: Order | null, failure = ""): void {
    const { id } = local;
    const resource = order?.definitions.resources.get(id);
    if (local.trial !== null || order === null || resource === undefined) return;
    const dependents = listDependents(order, id);
    if (dependents.length === 0) return;
    const { now } = this.#context;
    const intervalMs = Math.min(resource.monitorIntervalMs, DEFAULT_LIMIT_MS);
    const waitMs = Math.max(resource.firstCheckMs ?? DEFAULT_LIMIT_MS, intervalMs);
    const monitor = formatMonitor(resource);
    const mayNeedThem = monitor === "" || this.#independent.get(id) !== monitor;
    const isLate = mayNeedThem && now - local.since >= waitMs;
    const isEvident = mayNeedThem && namesAddress(`${monitor} ${failure}`, dependents);
    if (!isLate && !isEvident && !this.#isAwaited(id, order)) return;
    const until = after(now, Math.max(intervalMs, TRIAL_MIN_MS));
    local.trial = { until, isLate, isOver: false };
    const because = reason("ha.check-needs-dependents", { id });
    this.#context.say(`${spoken(id)} lets its dependents start`, because);
  }

  /** True if a failed check does not count, because it may have begun before the dependents ran. */
  excuses({ trial }: Local): boolean {
    if (trial === null || trial.isOver) return false;
    trial.isOver = this.#context.now >= trial.until;
    return true;
  }

  /** Called when a resource passes its first check. */
  onPassed({ id, trial }: Local, resource: Resource | undefined): void {
    if (trial === null && resource?.wanted === "started") {
      this.#independent.set(id, formatMonitor(resource));
    }
  }

  /** True if the check of an earlier resource may be waiting for what starts after this one. */
  #isAwaited(id: ResourceId, order: Order): boolean {
    return this.#locals.values().some(({ id: other, state, isUp, trial }) =>
      trial !== null && state === "running" && !isUp &&
      listDependents(order, other).some((each) => each.id === id)
    );
  }
}

/** Returns the resources that should run, and directly or indirectly wait for this one. */
function listDependents({ rules, definitions }: Order, first: ResourceId): Resource[] {
  const found = new Set([first]);
  // The iteration also visits the IDs that it adds.
  for (const id of found) {
    for (const each of rules.after(id)) found.add(each.id);
    for (const each of rules.neededBy(id)) found.add(each.dependent);
  }
  return [...found].slice(1).flatMap((id) => definitions.resources.get(id) ?? [])
    .filter(({ wanted }) => wanted === "started");
}

function formatMonitor({ action }: Resource): string {
  return "monitor" in action ? action.monitor?.join(" ") ?? "" : "";
}

/** True if a text contains the IP address that one of the resources provides. */
function namesAddress(text: string, resources: readonly Resource[]): boolean {
  const named = new Set(text.match(ADDRESSES)?.map((each) => parseIp(each)?.join()));
  return resources.some(({ action }) => {
    const address = parseIp(kindOfAction(action).endpoint?.(action)?.split("/")[0] ?? "");
    return address !== null && named.has(address.join());
  });
}
