/**
 * Restarts and reloads that an administrator asks of this node.
 *
 * Neither changes a decision. The resource stays `started` here throughout, so no other node may
 * start it, and whichever daemon or node comes next runs it again.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { findHold } from "../../base/problem/running_faults.ts";
import { formatReason, reason } from "../../base/reason.ts";
import type { Millis } from "../../base/time.ts";
import type { Answer, Request, Tag } from "../../streams.ts";
import type { StartSpec } from "../agents/agent_driver.ts";
import { NO_RELOAD } from "../agents/reload.ts";
import type { HaContext } from "../context.ts";
import { type Resource, spoken } from "../files/resources.ts";
import { unfollowed } from "../instances/order.ts";
import { blockerOf, type OrderView } from "../ordering/gate.ts";
import { unmetNeed } from "../ordering/needs.ts";
import type { Ending } from "../policy/hooks.ts";
import type { Stages } from "../policy/stages.ts";
import type { ReadinessFacts } from "../readiness/obstacle.ts";
import { type Local, reportedState } from "./local_resource.ts";

/** A program that rejects its configuration exits within moments, which must not pass for success. */
const SETTLED_MS: Millis = 1000;

export const RESTARTED: Ending = { reason: "stopped", detail: "an administrator restarted it" };
const DONE: Answer = { outcome: "done", text: "" };

export type ActionRequest = Extract<Request, { request: "ha.restart-resources" | "ha.reload" }>;

/** What a request is judged by. */
export interface Circumstances {
  /** True if this node may start resources now. */
  readonly mayStart: boolean;
  readonly view: OrderView;
  readonly readiness: ReadinessFacts;
  readonly specOf: (resource: Resource) => StartSpec;
  readonly fail: (id: ResourceId, why: string) => void;
}

export class RequestedActions {
  readonly #context: HaContext;
  readonly #locals: ReadonlyMap<ResourceId, Local>;
  readonly #stages: Stages;
  /** The key of each resource's last restart, so that a repeated request restarts nothing. */
  readonly #keys = new WeakMap<Local, string>();
  /** The reloads in progress, by the tag of their effect. */
  readonly #reloads = new Map<number, { readonly local: Local; readonly asker: Tag }>();

  constructor(context: HaContext, locals: ReadonlyMap<ResourceId, Local>, stages: Stages) {
    this.#context = context;
    this.#locals = locals;
    this.#stages = stages;
  }

  onRequest(request: ActionRequest, circumstances: Circumstances): void {
    const answer = request.request === "ha.reload"
      ? this.#reload(request, circumstances)
      : this.#restart(request, circumstances);
    if (answer !== null) this.#context.tell({ fact: "ha.answer", tag: request.tag, answer });
  }

  /** Restarts all of the resources or none. The agent stops and starts them in their order. */
  #restart(
    { ids, key, failure }: Extract<ActionRequest, { request: "ha.restart-resources" }>,
    circumstances: Circumstances,
  ): Answer {
    const locals = ids.flatMap((id) => this.#locals.get(id) ?? []);
    if (locals.some((local) => this.#keys.get(local) === key)) return DONE;
    for (const id of ids) {
      const why = this.#whyNotRunning(id, circumstances) ?? this.#whyNoStart(id, circumstances);
      if (why !== null) return { outcome: "failed", text: why };
    }
    for (const local of locals) {
      this.#keys.set(local, key);
      if (failure === undefined) this.beginRestart(local);
      else circumstances.fail(local.id, failure);
    }
    return DONE;
  }

  /** Also called for a restart that an earlier daemon has left unfinished. */
  beginRestart(local: Local): void {
    const { id } = local;
    const because = reason("ha.restart-requested", { id, node: this.#node });
    this.#context.say(`${spoken(id)} is restarting`, because);
    // Otherwise the next daemon would find it half stopped, and count that as a failure.
    this.#stages.set(id, "restarting");
    local.ending = RESTARTED;
    local.why = "";
    local.state = "stopping";
    local.then = "waiting";
  }

  #whyNotRunning(id: ResourceId, { view }: Circumstances): string | null {
    const local = this.#locals.get(id);
    if (local === undefined) return `${id} is not running on ${this.#node}`;
    const isBusy = local.state !== "running" || local.op !== null || local.held !== null;
    if (isBusy) return `${id} is ${phaseOf(local)} on ${this.#node}`;
    return view.entry(id)?.state === "started" ? null : `${id} is leaving ${this.#node}`;
  }

  /** A resource is stopped only if this node would start it again at once. */
  #whyNoStart(id: ResourceId, { mayStart, view, readiness }: Circumstances): string | null {
    const { self } = this.#context;
    const wanted = view.definitions.resources.get(id)?.wanted ?? "removed";
    if (wanted !== "started") return `the wanted state of ${id} is ${wanted}`;
    if (!mayStart) return `${this.#node} may not start resources now; see pentad status there`;
    const because = (blockerOf(view, id) ?? unmetNeed(view, id))?.because ??
      unfollowed(view, { id, self, runs: false });
    if (because !== null) return `it would not start again: ${formatReason(because)}`;
    // A database that runs reports its warnings as faults. The daemon has tested its configuration.
    const obstacle = readiness.obstacles(id, self)
      .find(({ cause }) => cause !== "copy-fault" || !id.startsWith("ocf:"));
    return obstacle === undefined
      ? null
      : `${id} would not start again: ${obstacle.what} on ${this.#node}; ${obstacle.remedy}`;
  }

  /** Says whether resources that were restarted are running again. */
  progressOf(ids: readonly ResourceId[]): Answer {
    const answers = ids.map((id): Answer => {
      const local = this.#locals.get(id);
      if (local === undefined) return { outcome: "absent", text: id };
      if (local.state !== "running" && local.why !== "") {
        return { outcome: "failed", text: `${id} failed on ${this.#node}: ${local.why}` };
      }
      if (findHold(local.why) !== undefined) {
        return { outcome: "pending", text: `${id}: ${local.why}` };
      }
      const isUp = reportedState(local) === "running";
      if (isUp && this.#context.now - local.since >= SETTLED_MS) return DONE;
      const phase = isUp ? "starting" : phaseOf(local);
      return { outcome: "pending", text: `${id} is ${phase} on ${this.#node}` };
    });
    return answers.find(({ outcome }) => outcome === "failed") ??
      answers.find(({ outcome }) => outcome !== "done") ?? DONE;
  }

  /** Returns null if the answer follows when the reload has ended. */
  #reload(
    { id, tag: asker }: { readonly id: ResourceId; readonly tag: Tag },
    circumstances: Circumstances,
  ): Answer | null {
    const local = this.#locals.get(id);
    const resource = circumstances.view.definitions.resources.get(id);
    const why = this.#whyNotRunning(id, circumstances);
    if (why !== null || local === undefined || resource === undefined) {
      return { outcome: "failed", text: why ?? `${id} is not defined` };
    }
    if (local.monitor !== null && this.#reloads.has(local.monitor)) {
      return { outcome: "failed", text: `${id} is already reloading on ${this.#node}` };
    }
    // The reload takes the place of a check, because a service may not answer while it reloads.
    const tag = local.monitor = this.#context.tag();
    this.#reloads.set(tag, { local, asker });
    const spec = circumstances.specOf(resource);
    this.#context.do({ kind: "reload", tag, spec, reload: resource.reload });
    return null;
  }

  /** Called when an action has finished; returns false if it was not a reload. */
  onDone(tag: number, failure: string | null): boolean {
    const reload = this.#reloads.get(tag);
    if (reload === undefined) return false;
    this.#reloads.delete(tag);
    const { local, asker } = reload;
    local.monitor = null;
    local.monitorAt = this.#context.now;
    const answer = answerOf(failure);
    // Events are open to read-only clients, so they do not quote the service.
    const args = { id: local.id, node: this.#node };
    if (answer.outcome === "done") {
      this.#context.say(`${spoken(local.id)} reloaded`, reason("ha.reloaded", args));
    } else if (answer.outcome === "failed") {
      this.#context.say(`${spoken(local.id)} did not reload`, reason("ha.not-reloaded", args));
    }
    this.#context.tell({ fact: "ha.answer", tag: asker, answer });
    return true;
  }

  get #node(): string {
    return this.#context.name(this.#context.self);
  }
}

function answerOf(failure: string | null): Answer {
  if (failure === null) return DONE;
  return failure.startsWith(NO_RELOAD)
    ? { outcome: "unsupported", text: failure.slice(NO_RELOAD.length) }
    : { outcome: "failed", text: failure };
}

function phaseOf(local: Local): string {
  return local.state === "moving" ? "migrating" : reportedState(local);
}
