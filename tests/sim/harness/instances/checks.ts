/**
 * Checks instances and followers against where things really run. That no resource exceeds its limit
 * is checked in every run (`../checks.ts`).
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { HaView } from "../../../../mod/ha/mod.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import type { CrowdRule } from "../runs/crowd_decisions.ts";

/** How long a node may take to notice that a resource has ended, and to complete a start. */
const UNNOTICED_MS: Millis = 3000;

export class InstanceChecks {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #ids: readonly ResourceId[];
  readonly #rules: readonly CrowdRule[];
  /** When each resource last started or ended on each host, keyed by `ID HOST`. */
  readonly #changedAt = new Map<string, Millis>();
  /** When each host's daemon last started. */
  readonly #bootedAt = new Map<number, Millis>();

  constructor(
    cluster: SimCluster,
    { checks, ids, rules }: {
      readonly checks: Checks;
      readonly ids: readonly ResourceId[];
      readonly rules: readonly CrowdRule[];
    },
  ) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#ids = ids;
    this.#rules = rules;
    cluster.site.plant.onChange((id, host, runs) => {
      this.#changedAt.set(`${id} ${host}`, cluster.world.now);
      if (runs) this.#onStart(id, host);
    });
  }

  onLife({ host }: SimNode): void {
    this.#bootedAt.set(host.index, this.#cluster.world.now);
  }

  /** Why the resources are not yet where they belong, given that these nodes are well. */
  unrest(view: HaView, nodes: readonly SimNode[]): string | null {
    for (const { id, wanted, state, instances } of view.resources) {
      const hosts = this.#hosts(id);
      const astray = [...hosts].find((host) => this.#objector(id, host) !== null);
      if (astray !== undefined) return `${id} runs on host ${astray}, against its leader`;
      const limit = wanted === "started" ? this.#checks.limits.of(id) : 0;
      if (hosts.size > limit) return `${id} runs on ${hosts.size} hosts, but ${limit} are wanted`;
      // What has failed waits for a retry, which may come after the end of the run.
      if (state === "error" && instances === undefined) continue;
      const failed = (instances ?? []).filter((each) => each.state === "error");
      const open = nodes.filter((node) =>
        this.#mayRun(id, node.host.index) && !failed.some((each) => each.node === node.id)
      );
      const expected = Math.min(limit, open.length);
      if (hosts.size < expected) return `${id} runs on ${hosts.size} hosts, and not on ${expected}`;
    }
    return view.undecided.length === 0 ? null : `${view.undecided} are not placed`;
  }

  #onStart(id: ResourceId, host: number): void {
    const leader = this.#objector(id, host);
    if (leader === null) return;
    const node = this.#cluster.node(host);
    // Without a majority, a node restarts what ran there, whatever it follows.
    if (node.runtime?.board.view?.quorate !== true) return;
    const knownFrom = Math.max(
      this.#changedAt.get(`${leader} ${host}`) ?? -Infinity,
      this.#bootedAt.get(host) ?? -Infinity,
      node.host.lastPause.to,
    );
    const hasRun = this.#changedAt.has(`${leader} ${host}`);
    if (hasRun && this.#cluster.world.now - knownFrom < UNNOTICED_MS) return;
    this.#checks.fail("a follower keeps to its leader", `${id} started on ${node.name}: ${leader}`);
  }

  /** Returns a leader that does not let the resource run on a host now; null if there is none. */
  #objector(id: ResourceId, host: number): ResourceId | null {
    for (const rule of this.#rulesOf(id)) {
      const leader = rule.rule === "follows" ? this.#ids[rule.leader] : undefined;
      if (rule.rule !== "follows" || leader === undefined) continue;
      if (this.#hosts(leader).has(host) !== (rule.affinity === "positive")) return leader;
    }
    return null;
  }

  #mayRun(id: ResourceId, host: number): boolean {
    return this.#objector(id, host) === null && this.#rulesOf(id).every((rule) => {
      if (rule.rule === "on") return !rule.strict || rule.nodes.includes(host);
      const place = rule.resources.indexOf(this.#ids.indexOf(id));
      const before = rule.rule === "after" ? this.#ids[rule.resources[place - 1] ?? -1] : undefined;
      if (before === undefined) return true;
      const hosts = this.#hosts(before);
      return this.#checks.limits.has(before) ? hosts.has(host) : hosts.size > 0;
    });
  }

  #rulesOf(id: ResourceId): readonly CrowdRule[] {
    return this.#rules.filter(({ resources }) => resources.includes(this.#ids.indexOf(id)));
  }

  #hosts(id: ResourceId): ReadonlySet<number> {
    return this.#cluster.site.plant.running().get(id) ?? new Set();
  }
}
