/**
 * The user-facing view of the resources: the manager's decisions, combined with the nodes' reports
 * on carrying them out.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { after, earliest, type Instant, NEVER } from "../../base/time.ts";
import { pausing } from "../../base/slices.ts";
import { formatReason, type Reason, reason } from "../../base/reason.ts";
import type { ServiceState } from "../../streams.ts";
import { STEADY_MS } from "../node/agent.ts";
import { Uptimes } from "../node/uptimes.ts";
import { hasPassed } from "../policy/first_check.ts";
import type { Retries } from "../policy/retries.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { spoken } from "../files/resources.ts";
import { type ShownInstance, summaryOf } from "../instances/view.ts";
import { needsStandby } from "../node/standby.ts";
import { imageObstacles } from "../readiness/images.ts";
import { doubt, type Gate, phraseOf } from "./eligibility.ts";
import { once, type Situation } from "./plan_input.ts";
import type { ManagerStatus, ServiceEntry } from "../files/manager_status.ts";
import { type Report, stateIn } from "../wire.ts";
import { MISSING_PATH, NO_DISK_FOLLOWS } from "../../base/problem/running_faults.ts";

/** One resource as users see it. */
export interface Shown {
  readonly id: ResourceId;
  readonly state: ServiceState;
  readonly node: NodeId | null;
  /**
   * The node that the resource will fail back to once that node can take it again; null if no
   * failback is pending.
   */
  readonly home: NodeId | null;
  readonly wanted: string;
  readonly reason: string;
  /** When the resource began to run without interruption; null if it does not run, or unknown. */
  readonly runsSince: Instant | null;
  /** Why the resource last failed on its node, as that node reported it. */
  readonly detail: string;
  /** The nodes that could not take the resource over now, each with the reason; absent if there are none. */
  readonly standby?: string;
  /** The target of a live transfer, where the guest may be running already. */
  readonly arrivesAt?: NodeId;
  /** Present for a resource that runs on several nodes; `node` is then null. */
  readonly instances?: readonly ShownInstance[];
}

/** The empty report that is used for a node that has not sent one. */
const NOTHING: Pick<Report, "services"> = { services: [] };

/** Tracks the user-facing state of the resources, and publishes every change. */
export class ResourceBoard {
  readonly #context: HaContext;
  readonly #shown = new Map<ResourceId, Shown>();
  /**
   * For each resource, the time at which its past failures can be cleared, provided that it stays
   * healthy until then.
   */
  readonly #steadyAt = new Map<ResourceId, Instant>();
  /**
   * The last logged state of each resource that the manager has assigned to this node.
   */
  readonly #said = new Map<ResourceId, ServiceState>();
  /** Caches the formatted text of each `Reason`. */
  readonly #sentences = new WeakMap<Reason, string>();
  /** The manager's decisions at the last refresh. */
  #refreshedFor: ManagerStatus | null = null;

  readonly #retries: Retries;
  readonly uptimes: Uptimes;

  constructor(context: HaContext, retries: Retries) {
    this.uptimes = new Uptimes(context);
    this.#context = context;
    this.#retries = retries;
  }

  /**
   * Returns the resources under the manager's latest decisions. A busy node puts {@link refresh} off,
   * and a reader who has seen the manager take a command must not find the state from before it.
   */
  all(status: ManagerStatus): readonly Shown[] {
    const all = [...this.#shown.values()];
    if (status === this.#refreshedFor) return all;

    return all.map((shown) => {
      const [former, entry] = [this.#refreshedFor, status].map((each) =>
        each?.services.get(shown.id)
      );
      if (entry === undefined || entry.instances !== undefined) return shown;
      if (entry.state === former?.state && entry.node === former.node) return shown;

      // Only a refresh reads the nodes' reports, which say that a resource runs.
      const state = entry.state === "started" ? "request_start" : entry.state;
      const reason = entry.why === null ? "" : this.#sentence(entry.why);
      const { arrivesAt: _, ...rest } = shown;
      return withArrival(
        { ...rest, state, node: findShownNode(entry), reason, runsSince: null },
        entry,
      );
    });
  }

  get(id: ResourceId): Shown | undefined {
    return this.#shown.get(id);
  }

  /**
   * True if the resource has been continuously healthy on its node long enough for its failures to
   * be cleared.
   */
  isSteady(id: ResourceId): boolean {
    return this.#context.now >= (this.#steadyAt.get(id) ?? NEVER);
  }

  /**
   * Updates the user-facing state of every resource. `onRunning` is called for each resource that
   * its node reports as running.
   */
  refresh(
    files: HaFiles,
    { present, health }: Pick<Situation, "present" | "health">,
    watch: {
      readonly gate: Gate;
      readonly vitals: () => string;
      readonly onRunning: (id: ResourceId, node: NodeId) => void;
      /**
       * True if this node has applied the manager's latest decisions. Otherwise changes in a
       * resource's state are not logged, because they may have happened long ago.
       */
      readonly isNews: boolean;
    },
  ): void {
    // Cache each node's report, because this node's own report is rebuilt from all local resources
    // every time it is requested.
    const reportOf = once(present);
    this.uptimes.onReport(this.#context.self, reportOf(this.#context.self));
    for (const [id, entry] of pausing(files.status.services)) {
      if (entry.instances !== undefined) {
        this.#showInstances(id, entry, { files, present: reportOf });
        continue;
      }
      const node = findShownNode(entry);
      const local = node === null ? null : reportOf(node);
      const seen = stateIn(local ?? NOTHING, id);
      const { why: detail } = seen;
      const running = hasPassed(seen);
      const before = this.#shown.get(id);
      // If the resource's node is isolated (alive, but unable to exchange heartbeats with this
      // node, and perhaps with any other), assume that the resource is still running.
      const isolated = node !== null && local === null && health(node)?.state === "isolated";
      const unheard = isolated && before?.state === "started" && before.node === node;
      if (unheard) this.#steadyAt.set(id, after(this.#context.now, STEADY_MS));
      const comes = entry.state === "started" && !running && !unheard;
      const state = comes ? "request_start" : entry.state;
      const wanted = files.definitions.resources.get(id)?.wanted ?? "removed";
      if (running && state === "started" && node !== null) watch.onRunning(id, node);
      const why = entry.why === null ? "" : this.#sentence(entry.why);
      const { home } = entry;
      const standby = this.#standbyOf(watch.gate, files.rules, { id, at: node });
      const same = before?.state === state && before.node === node && !before.instances;
      const runsSince = state === "started" ? this.uptimes.findStart(id, node) : null;
      const isSame = same && before.home === home && before.wanted === wanted &&
        before.reason === why && before.detail === detail && before.standby === standby &&
        before.runsSince === runsSince;
      if (!isSame) {
        const plain = { id, state, node, home, wanted, reason: why, runsSince, detail };
        const shown = withArrival(plain, entry);
        this.#shown.set(id, { ...shown, ...(standby !== undefined && { standby }) });
      }
      if (node !== this.#context.self) this.#said.delete(id);
      else if (watch.isNews && this.#said.get(id) !== state) {
        this.#said.set(id, state);
        const text = `ha_state: ${spoken(id)}=${state}${watch.vitals()}`;
        this.#context.say(text, this.#because(id, entry, state));
      }
      if (same) continue;
      if (state === "started") this.#steadyAt.set(id, after(this.#context.now, STEADY_MS));
      else this.#steadyAt.delete(id);
      this.#retries.onState(id, state, entry);
      const because = this.#because(id, entry, state);
      this.#context.tell({ fact: "ha.resource", id, state, node, because });
    }
    this.#removeMissing(files.status.services);
    this.#refreshedFor = files.status;
  }

  #showInstances(
    id: ResourceId,
    entry: ServiceEntry,
    { files, present }: { readonly files: HaFiles } & Pick<Situation, "present">,
  ): void {
    const name = (node: NodeId) => this.#context.name(node);
    const { state, because, detail, instances } = summaryOf(id, entry, { present, name });
    const starts = instances.filter((each) => each.state === "started")
      .flatMap(({ node }) => this.uptimes.findStart(id, node) ?? []);
    const before = this.#shown.get(id);
    this.#shown.set(id, {
      id,
      state,
      node: null,
      home: null,
      wanted: files.definitions.resources.get(id)?.wanted ?? "removed",
      reason: because === null ? "" : this.#sentence(because),
      runsSince: state === "started" && starts.length > 0 ? earliest(...starts) : null,
      detail,
      instances,
    });
    this.#said.delete(id);
    this.#steadyAt.delete(id);
    if (before?.state === state && before.node === null) return;
    const why = because ?? reason("ha.requested", { id, state });
    this.#context.tell({ fact: "ha.resource", id, state, node: null, because: why });
  }

  #removeMissing(services: ReadonlyMap<ResourceId, ServiceEntry>): void {
    for (const id of this.#shown.keys()) {
      if (services.has(id)) continue;
      this.#shown.delete(id);
      this.#steadyAt.delete(id);
      this.#said.delete(id);
      const because = reason("ha.requested", { id, state: "removed" });
      this.#context.tell({ fact: "ha.resource", id, state: "stopped", node: null, because });
    }
  }

  #standbyOf(
    situation: Gate,
    rules: Situation["rules"],
    { id, at }: { readonly id: ResourceId; readonly at: NodeId | null },
  ): string | undefined {
    if (!needsStandby(situation.definitions.resources.get(id)?.action)) return undefined;
    const isAlone = rules.together(id).length === 1;
    const told = this.#context.spec.members.flatMap(({ id: node, name }) => {
      if (node === at) return [];
      const missing = doubt(situation, id, node);
      const report = situation.present(node);
      const [image] = report === null ? [] : imageObstacles(report, id);
      if (image !== undefined) return [`${name} ${phraseOf(image)}`];
      const staysMissing = isAlone && missing?.includes(MISSING_PATH) === true;
      const why = staysMissing ? `${missing}, and ${NO_DISK_FOLLOWS}` : missing;
      return why === null ? [] : [`${name} ${why}`];
    });
    return told.length === 0 ? undefined : told.join("; ");
  }

  #sentence(why: Reason): string {
    const known = this.#sentences.get(why);
    if (known !== undefined) return known;
    const sentence = formatReason(why);
    this.#sentences.set(why, sentence);
    return sentence;
  }

  /**
   * Returns the reason to show with a resource's state. The reason in the manager's status entry is
   * not used for `started` and `request_start`, because those states depend on whether the node
   * reports the resource as running.
   */
  #because(id: ResourceId, { node, why }: ServiceEntry, state: ServiceState): Reason {
    const name = node === null ? "?" : this.#context.name(node);
    if (state === "started") return reason("ha.started", { id, node: name });
    if (state === "request_start") {
      return reason("ha.requested", { id, state: `started on ${name}` });
    }
    return why ?? reason("ha.requested", { id, state: "stopped" });
  }
}

/** A failed resource is shown on the node where it failed last. */
function findShownNode({ node, state, tried }: ServiceEntry): NodeId | null {
  return node ?? (state === "error" ? tried.at(-1) ?? null : null);
}

function withArrival(shown: Shown, { transfer, live, target }: ServiceEntry): Shown {
  const isLive = transfer !== undefined && live !== undefined;
  return isLive && target !== null ? { ...shown, arrivesAt: target } : shown;
}
