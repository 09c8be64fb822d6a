/**
 * Orderly shutdown of this node. If the policy says so, the node first asks the manager to move its
 * resources, or to freeze them (have them wait for the node's return). Then it stops what is left,
 * and leaves.
 *
 * Every wait has a time limit, so that the rest of the cluster can never block a shutdown.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { ShutdownHow } from "../../base/cluster/shutdown.ts";
import type { HaContext } from "../context.ts";
import type { ShutdownPolicy } from "../files/datacenter.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { statusOn } from "../instances/entries.ts";
import { type Clerk, orderOf } from "../manager/transactions.ts";
import { type Report, stateIn } from "../wire.ts";

/** What happens to the resources of a node that is shutting down. */
export type Parting = "failover" | "freeze" | "migrate";

/** How long a shutdown waits without progress before it stops the remaining resources. */
export const STUCK_MS: Millis = 45_000;

/**
 * How many heartbeat intervals a node stays after everything has stopped, so that the manager gets
 * its final report.
 */
const WORD_BEATS = 2;

/** Returns what happens to the resources in this kind of shutdown, according to the policy. */
export function partingOf(policy: ShutdownPolicy, how: ShutdownHow): Parting {
  if (how === "restart") return "freeze";
  if (how === "stop") return "failover";
  if (policy === "conditional") return how === "reboot" ? "freeze" : "failover";
  return policy;
}

/** Takes this node through its shutdown. */
export class Departure {
  readonly #context: HaContext;
  readonly #files: HaFiles;
  readonly #clerk: Clerk;
  #phase: "none" | "asking" | "moving" | "draining" = "none";
  #parting: Parting = "failover";
  #until: Instant = NEVER;
  #askAt: Instant = NEVER;
  /**
   * When this node found that nothing runs here any more during its shutdown; `NEVER` before that.
   */
  #emptyAt: Instant = NEVER;
  #left = "";
  /** The protected resources that were here when the shutdown began. */
  #handedOver: readonly ResourceId[] = [];
  #rebooted = false;

  constructor(context: HaContext, files: HaFiles, clerk: Clerk) {
    this.#context = context;
    this.#files = files;
    this.#clerk = clerk;
  }

  /** True once a shutdown was requested, so that the node takes no more resources. */
  get begun(): boolean {
    return this.#phase !== "none";
  }

  /** True if every resource on this node must stop now. */
  get draining(): boolean {
    return this.#phase === "draining";
  }

  /** Begins the shutdown; a second call skips all waiting. */
  begin(how: ShutdownHow): void {
    const { now, timing, name, self } = this.#see();
    if (this.#phase !== "none") return void (this.#phase = "draining");
    const { datacenter, handedOver } = this.#files;
    const here = this.#listAssigned(self).map(([id]) => id);
    this.#handedOver = how === "restart" ? [] : here.filter((id) => handedOver.has(id));
    // If nothing needs to be frozen, even a manager of an older version hands everything over.
    const isAllHandedOver = here.length > 0 && here.length === this.#handedOver.length;
    this.#parting = isAllHandedOver ? "failover" : partingOf(datacenter.shutdownPolicy, how);
    this.#context.say(
      `${name} is shutting down`,
      reason("ha.parting", { node: name, parting: this.#parting }),
    );
    const entry = this.#files.status.nodes.get(self);
    const disarmed = this.#files.mode === "disarmed";
    if (this.#parting === "failover" || entry?.state !== "online" || disarmed) {
      this.#phase = "draining";
      return;
    }
    this.#phase = "asking";
    this.#until = after(now, timing.deadMs + timing.electionMinMs);
    this.#askAt = now;
  }

  /**
   * Continues the shutdown, and reboots the host if a user requested that. `sends` is true while a
   * virtual machine's memory is being sent from here, which may take a long time.
   */
  tend(isEmpty: boolean, sends: boolean): void {
    const { now, self, name } = this.#see();
    const asked = this.#files.status.nodes.get(self)?.shutdown;
    const mine = asked?.reboot === true && asked.boot === this.#context.boot;
    if (mine && !this.#rebooted && this.#phase === "none" && isEmpty && this.#leftOn(self) === "") {
      this.#rebooted = true;
      const because = reason("ha.reboot", { node: name });
      this.#context.say(`${name} is being rebooted`, because);
      this.#context.tell({ fact: "ha.reboot", because });
    }
    if (this.#phase === "asking") {
      const known = this.#files.status.nodes.get(self)?.shutdown;
      if (known?.boot === this.#context.boot) {
        this.#phase = known.how === "migrate" ? "moving" : "draining";
        this.#until = after(now, STUCK_MS);
      } else if (now >= this.#until) this.#phase = "draining";
      else if (now >= this.#askAt) this.#ask();
    }
    if (this.#phase !== "moving") return;
    const left = this.#leftOn(self);
    if (left !== this.#left || sends) this.#until = after(now, STUCK_MS);
    this.#left = left;
    if ((left === "" && isEmpty) || now >= this.#until) this.#phase = "draining";
  }

  /**
   * True if this node may leave, now that nothing is running on it. Resources that the manager
   * moves away start elsewhere once this node has reported that they no longer run here, so the
   * node stays long enough to report that.
   */
  isSettled(present: (node: NodeId) => Report | null): boolean {
    const { now, timing, self } = this.#see();
    // There is no need to wait if HA is disarmed, because the manager then decides nothing, or if
    // this is the only node, because there is no peer to report to.
    if (this.#files.mode === "disarmed" || this.#context.spec.members.length === 1) return true;
    if (this.#emptyAt === NEVER) this.#emptyAt = now;
    const isStarting = this.#handedOver.some((id) => this.#isStartingElsewhere(id, present));
    if (isStarting && now < after(this.#emptyAt, STUCK_MS)) return false;
    const moves = [...statusOn(this.#files.status, self).services.values()].some((
      { node, state },
    ) => node === self && (state === "relocate" || state === "started"));
    return !moves || now >= after(this.#emptyAt, WORD_BEATS * timing.beatMs);
  }

  /** The new node may need this one's vote until the resource runs: not every pair has a witness. */
  #isStartingElsewhere(id: ResourceId, present: (node: NodeId) => Report | null): boolean {
    const { state, node = null, target = null } = this.#files.status.services.get(id) ?? {};
    const next = state === "relocate" ? target : state === "started" ? node : null;
    const report = next === null || next === this.#context.self ? null : present(next);
    if (report?.departure !== "none") return false;
    return ["stopped", "starting"].includes(stateIn(report, id).state);
  }

  deadline(): Instant {
    if (this.#phase === "draining" && this.#emptyAt !== NEVER) {
      const { now, timing } = this.#see();
      const end = after(this.#emptyAt, WORD_BEATS * timing.beatMs);
      return end > now ? end : NEVER;
    }
    if (this.#phase === "asking") return this.#askAt < this.#until ? this.#askAt : this.#until;
    return this.#phase === "moving" ? this.#until : NEVER;
  }

  #ask(): void {
    const { now, timing, name } = this.#see();
    // Schedule a retry: the shutdown command to the manager is refused if another command is
    // written at the same time.
    this.#askAt = after(now, timing.haRoundMs);
    const line = `shutdown ${name} ${this.#parting} ${this.#context.boot}`;
    const transaction = orderOf(this.#clerk, this.#files, line);
    this.#context.ask({ request: "config.propose", tag: "ha:parting", transaction });
  }

  /**
   * Returns the resources that the manager still lists on this node, including those that are
   * moving away.
   */
  #listAssigned(self: NodeId) {
    return [...statusOn(this.#files.status, self).services]
      .filter(([, { node, state }]) => node === self && !AT_REST.has(state));
  }

  #leftOn(self: NodeId): string {
    return this.#listAssigned(self).map(([id, { state }]) => `${id}=${state}`).join();
  }

  #see() {
    const { now, timing, self } = this.#context;
    return { now, timing, self, name: this.#context.name(self) };
  }
}

/** States in which a resource need not be moved off a node that is shutting down. */
const AT_REST: ReadonlySet<string> = new Set(["stopped", "error", "recovery"]);
