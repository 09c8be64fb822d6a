/**
 * Clients that change the configuration tree. Each creates a path of its own and perhaps removes it
 * again, and retries a request with the same ID until a node gives a final answer. At the end every
 * acknowledged change must be present, and none may have been applied twice: that would bring a
 * removed path back.
 *
 * @module
 */
import { requestId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Fact, Outcome } from "../../../../mod/streams.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";

/** How long a client waits for an answer before it asks another node. */
const PATIENCE_MS = 6000;
/** Maximum time that a simulated client waits between creating a path and removing it. */
const REST_MS_MAX = 4000;
/** Fraction of the simulated clients that never remove the path they created. */
const KEPT_RATIO = 0.3;

/**
 * A simulated client's progress in creating and then removing a path. `create`, `remove`: that
 * request has no final answer yet. `lost`: the request's outcome can no longer be known.
 */
type Phase = "create" | "created" | "remove" | "removed" | "lost";

interface Job {
  readonly path: string;
  phase: Phase;
  /** ID of the client's current create or remove request. */
  request: string;
  /** The applied log index when the client first sent its current request; 0 until then. */
  base: number;
  /** The node from which the client expects an answer; null if there is none. */
  node: SimNode | null;
  /** Tag of the last request, which the answer echoes. */
  tag: string;
  /** Virtual time at which the last request was sent. */
  since: number;
}

export class Clients {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #prng: Prng;
  readonly #jobs: Job[] = [];
  readonly #waiting = new Map<string, Job>();
  #onNext: (() => void)[] = [];
  #tags = 0;
  /** Number of acknowledged changes. */
  acknowledged = 0;
  /** True once an administrator has accepted that changes acknowledged earlier may be lost. */
  #forgiving = false;

  constructor(cluster: SimCluster, checks: Checks) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#prng = cluster.world.prng("clients");
  }

  /** Starts one client. */
  begin(): void {
    const job: Job = {
      path: `c${this.#jobs.length}`,
      phase: "create",
      ...{ request: this.#id(), base: 0, node: null, tag: "", since: 0 },
    };
    this.#jobs.push(job);
    this.#ask(job);
  }

  /**
   * Makes a client ask another node if its node has died or has not answered in time. Called
   * periodically.
   */
  nudge(): void {
    for (const job of this.#jobs) {
      if (job.phase !== "create" && job.phase !== "remove") continue;
      const late = this.#cluster.world.now - job.since > PATIENCE_MS;
      if (job.node === null || job.node.runtime === null || late) this.#ask(job);
    }
  }

  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact !== "config.outcome") return;
    const key = `${node.id} ${fact.tag}`;
    const job = this.#waiting.get(key);
    if (job === undefined) return;
    this.#waiting.delete(key);
    if (job.tag === fact.tag && job.node === node) this.#onAnswer(job, fact.outcome);
  }

  /** Calls `run` once, as soon as the next change is acknowledged. */
  onAcknowledged(run: () => void): void {
    this.#onNext.push(run);
  }

  /** Drops the callbacks that wait for an acknowledgement. */
  calm(): void {
    this.#onNext = [];
  }

  /** Number of clients that are still waiting for a final answer. */
  open(): number {
    return this.#jobs.filter(({ phase }) => phase === "create" || phase === "remove").length;
  }

  /**
   * Called after a node was forced to continue alone. Acknowledged changes that this node lacks are
   * no longer reported as lost; later changes are still checked.
   */
  forgive({ runtime }: SimNode): void {
    this.#forgiving = true;
    for (const job of this.#jobs) {
      const there = (runtime?.node.config.stat(job.path) ?? null) !== null;
      const wrong = (job.phase === "created" && !there) || (job.phase === "removed" && there);
      if (wrong) job.phase = "lost";
    }
  }

  /** Checks, at the end of a run, that all `nodes` have every acknowledged change. */
  verify(nodes: readonly SimNode[]): void {
    for (const node of nodes) {
      for (const { path, phase } of this.#jobs) {
        if (phase !== "created" && phase !== "removed") continue;
        const there = (node.runtime?.node.config.stat(path) ?? null) !== null;
        if (there === (phase === "created")) continue;
        const what = `${node.name}: "${path}" ${there ? "came back" : "is missing"}`;
        this.#checks.fail("nothing acknowledged is lost or applied twice", what);
      }
    }
  }

  #ask(job: Job): void {
    const node = this.#prng.pick(this.#cluster.all.filter((each) => each.runtime !== null));
    job.node = node ?? null;
    job.since = this.#cluster.world.now;
    if (node === undefined || node.runtime === null) return;
    job.tag = `sim:${++this.#tags}`;
    this.#waiting.set(`${node.id} ${job.tag}`, job);
    // A retry keeps the log index at which the first attempt was made. Otherwise the request would
    // look newer than it is, and could be applied twice.
    if (job.base === 0) job.base = Math.max(1, node.runtime.node.config.view().applied);
    const { path, base, tag } = job;
    node.runtime.request({
      request: "config.propose",
      tag,
      transaction: {
        request: requestId(job.request),
        base,
        expect: [],
        operations: [{ op: job.phase === "create" ? "create" : "remove", path }],
        ...{ author: "sim", reason: "", time: 0 },
      },
    });
  }

  #onAnswer(job: Job, outcome: Outcome): void {
    job.node = null;
    if (outcome.ok) {
      this.acknowledged++;
      // Run the callbacks that wait for an acknowledged change in a new simulation event, so that
      // the node first finishes reporting its answer.
      for (const run of this.#onNext.splice(0)) this.#cluster.world.after(0, run);
      job.phase = job.phase === "create" ? "created" : "removed";
      if (job.phase === "removed" || this.#prng.chance(KEPT_RATIO)) return;
      this.#cluster.world.after(this.#prng.between(1, REST_MS_MAX), () => {
        if (job.phase !== "created") return;
        Object.assign(job, { phase: "remove", request: this.#id(), base: 0 });
        this.#ask(job);
      });
      return;
    }
    const { code, why } = outcome.problem;
    if (code === "config.expired-request") job.phase = "lost";
    else if (code === "config.exists" || code === "config.not-found") {
      // After a forced recovery this error is not a bug: the client's earlier change may be lost.
      if (!this.#forgiving) {
        this.#checks.fail("a retry is applied once", `${job.phase} ${job.path}: ${code} ${why}`);
      }
      job.phase = "lost";
    }
  }

  #id(): string {
    const half = () => this.#prng.u32().toString(16).padStart(8, "0");
    return half() + half();
  }
}
