/**
 * The worst case: all hosts but one are lost for good, and an administrator makes the last one
 * continue alone (`config force-single`), knowing that data which only the others held may be lost.
 * The administrator retries the request until it succeeds, and confirms that the lost nodes are
 * dead.
 *
 * @module
 */
import { witnessVotes } from "../../../../mod/base/cluster/cluster.ts";
import { requestId } from "../../../../mod/base/id.ts";
import type { Fact } from "../../../../mod/streams.ts";
import type { Admin } from "../../../../mod/sim/admin.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { dismiss } from "../host/spares.ts";
import { storeOf } from "../store/mod.ts";

/** Time before an unanswered request is retried. */
const PATIENCE_MS = 3000;

export class Forced {
  /** The node that must continue alone; null until all other hosts are lost. */
  survivor: SimNode | null = null;
  /** Called once, when the survivor has become the leader. */
  onDone: () => void = nothing;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #admin: Admin;
  #done = false;
  #askedAt = -Infinity;
  #asks = 0;

  constructor(cluster: SimCluster, checks: Checks, admin: Admin) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#admin = admin;
  }

  /**
   * Destroys all hosts except the survivor. Does nothing if the survivor's database is damaged,
   * because a node with a damaged database must wait for the others.
   */
  begin(survivor: SimNode): void {
    if (!storeOf(survivor.host).isWhole) return;
    this.survivor = survivor;
    for (const node of this.#cluster.all) if (node !== survivor) dismiss(node);
  }

  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact !== "config.forced" || node !== this.survivor || fact.index === null) return;
    this.#end();
  }

  /** Retries the administrator's request until it succeeds. Called periodically. */
  nudge(): void {
    const { survivor } = this;
    const { now } = this.#cluster.world;
    const runtime = survivor?.runtime ?? null;
    if (survivor === null || runtime === null || now - this.#askedAt < PATIENCE_MS) return;
    this.#askedAt = now;
    const asks = ++this.#asks;
    if (this.#done) {
      const gone = this.#cluster.nodes.filter((each) => each !== survivor);
      const { name } = gone[asks % gone.length] ?? survivor;
      return this.#admin.order(`confirm-dead ${name}`);
    }
    if (runtime.node.config.view().role === "leader") {
      // The surviving node is already the leader. It need not be forced if it has the witness's
      // vote, or is the only member because an earlier `force-single` succeeded and only the reply
      // was lost. In any other case, wait for it to notice that the other nodes are gone.
      const alone = runtime.spec.members.length === 1;
      return alone || witnessVotes(runtime.spec) ? this.#end() : undefined;
    }
    this.#checks.allowLoss(survivor);
    const ask = {
      ...{ commit: true, id: requestId(asks.toString(16).padStart(16, "f")), time: 0 },
      ...{ author: "sim", reason: "force-single, accept-risk=data-loss" },
    };
    runtime.request({ request: "config.force-single", tag: `forced:${asks}`, ask });
  }

  /** What the survivor still has to do at the end of the run; null if nothing is left. */
  unrest(): string | null {
    return this.survivor === null || this.#done ? null : "no node has continued alone yet";
  }

  #end(): void {
    if (this.#done) return;
    this.#done = true;
    this.onDone();
  }
}

function nothing(): void {
  // The default callback, which does nothing.
}
