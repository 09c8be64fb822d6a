/**
 * Decides when a resource in `error` is tried again: after growing pauses, and at once when a node
 * becomes ready for it. Every node keeps this in memory, from the states that it sees, so nothing is
 * written for it and a new manager continues the series.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { ServiceState } from "../../streams.ts";
import { type HaContext, isTold } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import { spoken } from "../files/resources.ts";
import { type Gate, obstaclesOf } from "../manager/eligibility.ts";
import type { RetryScope } from "../manager/plan_input.ts";
import { STEADY_MS } from "../node/agent.ts";
import { UNREPORTED } from "../readiness/images.ts";

const PAUSE_MIN_MS: Millis = 5000;
export const PAUSE_MAX_MS: Millis = 300_000;
/** Up to this retry, each is logged in full; after it, only the 8th, 16th, 32nd … */
const LOGGED_MAX = 4;
/** A retry that is not logged in full counts as a success once it has run for this long. */
const RECOVERED_MS: Millis = 10_000;

/** What a resource that fails everywhere logs at each retry. */
const REPEATED: ReadonlySet<Reason["code"]> = new Set([
  "ha.requested",
  "ha.placed",
  "ha.sent",
  "ha.owned",
  "ha.started",
  "ha.start-failed",
  "ha.check-failed",
  "ha.check-needs-dependents",
  "ha.monitor-failed",
  "ha.restarted",
  "ha.hook",
  "ha.migrated",
  "ha.gave-up",
  "ha.invalid",
]);

/** The failures of one resource since it last ran well. */
interface Series {
  state: ServiceState;
  node: NodeId | null;
  /** When it entered that state. */
  since: Instant;
  /** Number of retries so far. */
  retries: number;
  pauseMs: Millis;
  isQuiet: boolean;
  /** The nodes that have been seen unable to take it during this pause. */
  readonly closed: Set<NodeId>;
  /** True if such a node has become able to. */
  hasOpened: boolean;
  /** Retries for that reason have growing pauses of their own, because a check may flap. */
  earlyRetries: number;
  earlyAt: Instant;
}

/** The pause after so many retries: 5, 10, 20 … 300 s. */
function pauseAfter(retries: number): Millis {
  return Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** retries);
}

/** The resources that are being retried. */
export class Retries {
  readonly #context: HaContext;
  readonly #series = new Map<ResourceId, Series>();

  constructor(context: HaContext) {
    this.#context = context;
    context.isRepeated = (because) => this.#repeats(because);
  }

  get isIdle(): boolean {
    return this.#series.size === 0;
  }

  /** How often the resource has been retried since it last ran well. */
  readonly countOf = (id: ResourceId): number => this.#series.get(id)?.retries ?? 0;

  /** Returns null unless a retry of the resource is due. */
  dueFor(id: ResourceId): RetryScope | null {
    const series = this.#series.get(id);
    if (series?.state !== "error") return null;
    if (this.#isEarly(series)) return "anywhere";
    if (this.#context.now - series.since < series.pauseMs) return null;
    const next = series.retries + 1;
    return series.pauseMs === PAUSE_MAX_MS && isTold(next) ? "anywhere" : "in-place";
  }

  /** True for an event that only repeats what earlier retries have logged. */
  #repeats({ code, args }: Reason): boolean {
    return REPEATED.has(code) && this.#series.get(args.id as ResourceId)?.isQuiet === true;
  }

  /** Called when the state that users see of a resource has changed. */
  onState(id: ResourceId, state: ServiceState, entry: ServiceEntry): void {
    const known = this.#series.get(id);
    if (known === undefined && state !== "error") return;
    const series = known ?? freshSeries();
    this.#series.set(id, series);
    series.node = entry.node;
    if (series.state === "error" && state === "error") return;
    if (series.state === "error") this.#onRetry(series);
    series.state = state;
    series.since = this.#context.now;
    // Nothing suggests a passing fault if the entry names neither a node nor a cause. That is also
    // how a simulation takes over a failed resource, which it must not predict to recover.
    const isBlank = entry.why === null && entry.tried.length === 0;
    series.pauseMs = isBlank ? PAUSE_MAX_MS : pauseAfter(series.retries);
  }

  /** Ends the series that are over, and notes which nodes have become ready. */
  tend({ definitions, status, commands }: HaFiles, gate: Gate): void {
    const { now, self } = this.#context;
    for (const [id, series] of this.#series) {
      const runsMs = series.state === "started" ? now - series.since : 0;
      if (series.isQuiet && runsMs >= RECOVERED_MS) {
        series.isQuiet = false;
        const args = { id, node: this.#context.name(self), retries: series.retries };
        const because = reason("ha.recovered", args);
        if (series.node === self) this.#context.say(`${spoken(id)} has recovered`, because);
      }
      // A user who asks for a retry has probably mended something, and wants to see what happens.
      if (commands.includes(`retry ${id}`)) Object.assign(series, forgiven());
      const isWanted = definitions.resources.get(id)?.wanted === "started";
      if (series.state === "error" && isWanted) this.#watchNodes(id, series, { status, gate });
      else if (series.state === "error") Object.assign(series, forgiven());
      else if (!isWanted || runsMs >= STEADY_MS) this.#series.delete(id);
      if (!status.services.has(id)) this.#series.delete(id);
    }
  }

  #watchNodes(
    id: ResourceId,
    series: Series,
    { status, gate }: Pick<HaFiles, "status"> & { readonly gate: Gate },
  ): void {
    for (const [node, { state, maintenance }] of status.nodes) {
      const obstacles = obstaclesOf(gate, id, node);
      // A node repeats its report after each failure, which does not mean that it has changed.
      if (obstacles.includes(UNREPORTED)) continue;
      if (state !== "online" || maintenance || obstacles.length > 0) series.closed.add(node);
      else if (gate.present(node) !== null && series.closed.delete(node)) series.hasOpened = true;
    }
  }

  #isEarly({ hasOpened, earlyAt }: Series): boolean {
    return hasOpened && this.#context.now >= earlyAt;
  }

  #onRetry(series: Series): void {
    const isEarly = this.#isEarly(series);
    if (isEarly) {
      series.earlyAt = after(this.#context.now, pauseAfter(series.earlyRetries++));
    }
    series.retries++;
    // A retry on a node that has just become ready is likely to succeed, and so is worth logging.
    const count = isEarly ? series.earlyRetries : series.retries;
    series.isQuiet = count > LOGGED_MAX && !isTold(count);
    series.closed.clear();
    series.hasOpened = false;
  }
}

function forgiven(): Pick<Series, "retries" | "isQuiet" | "earlyRetries" | "earlyAt"> {
  return { retries: 0, isQuiet: false, earlyRetries: 0, earlyAt: EPOCH };
}

function freshSeries(): Series {
  return {
    ...forgiven(),
    state: "stopped",
    node: null,
    since: EPOCH,
    pauseMs: PAUSE_MIN_MS,
    closed: new Set(),
    hasOpened: false,
  };
}
