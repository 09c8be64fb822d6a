/**
 * Checks that resources under strict `ordering` rules start and stop in order, based on where they
 * actually run rather than on what the nodes report.
 *
 * @module
 */
import type { ResourceId } from "../base/id.ts";
import type { Millis } from "../base/time.ts";
import { readRules, RuleBook } from "../ha/mod.ts";
import type { Fact } from "../streams.ts";
import type { Checks } from "./checks.ts";
import type { SimCluster, SimNode } from "./cluster.ts";
import { PAUSED_HOW, STOPPED_HOW } from "./plant.ts";

/** How long the other nodes may take to learn that a resource has stopped. */
const NEWS_MS: Millis = 300;
/** How long the start of a resource may take. */
const START_MS: Millis = 1000;

/** When, where and how a resource last stopped. */
interface Ended {
  readonly at: Millis;
  readonly host: number;
  readonly how: string | null;
}

export class OrderChecks {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #ended = new Map<ResourceId, Ended>();
  /** For each node: when it acquired its lease, and which daemon instance holds the lease. */
  readonly #leases = new Map<
    SimNode,
    { readonly runtime: SimNode["runtime"]; readonly since: Millis }
  >();
  #book = new RuleBook(readRules(""));

  constructor(cluster: SimCluster, checks: Checks) {
    this.#cluster = cluster;
    this.#checks = checks;
    cluster.site.plant.onChange((id, host, runs, how) => {
      if (runs) {
        // A live migration does not count as a start, so the virtual machine may arrive before the
        // resources that it depends on.
        if (this.#ended.get(id)?.how === PAUSED_HOW) return;
        this.#onStart(id, host);
        return this.#onStartBefore(id, host);
      }
      this.#ended.set(id, { at: cluster.world.now, host, how });
      if (STOPPED_HOW.has(how)) this.#onStopped(id);
    });
  }

  /** Replaces the rules that are checked with those in `text`, the content of a rules file. */
  hold(text: string): void {
    this.#book = new RuleBook(readRules(text));
  }

  /** Records when each node acquired its lease. */
  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact !== "ha.guard") return;
    const { runtime } = node;
    if (fact.state !== "held") this.#leases.delete(node);
    else if (this.#leases.get(node)?.runtime !== runtime) {
      this.#leases.set(node, { runtime, since: this.#cluster.world.now });
    }
  }

  /** Checks a resource that its node has stopped on purpose, not because of a fault. */
  #onStopped(id: ResourceId): void {
    // Skip a resource that is still running elsewhere, such as a live-migrated virtual machine.
    if (this.#runs(id)) return;
    const later = this.#book.after(id).find((each) => each.strict && this.#runs(each.id));
    if (later !== undefined) {
      this.#fail(`${id} stopped, but ${later.id}, which needs it, is running`);
    }
  }

  #onStart(id: ResourceId, host: number): void {
    for (const { id: other, strict } of this.#book.before(id)) {
      if (strict && !this.#runs(other) && !this.#isNews(other, host)) {
        this.#fail(`${id} started, but ${other}, which it needs, is not running`);
      }
      const hosts = this.#cluster.site.plant.running().get(other) ?? new Set();
      const isBeside = hosts.size === 0 || hosts.has(host);
      if (
        strict && !isBeside && !this.#isNews(other, host) && this.#book.together(id).includes(other)
      ) {
        this.#fail(
          `${id} started, but ${other}, which it needs on the same node, is running elsewhere`,
        );
      }
    }
  }

  /**
   * When a resource starts, checks that none of its strict dependents is still running on this
   * host.
   */
  #onStartBefore(id: ResourceId, host: number): void {
    const hostsOf = (each: ResourceId) => this.#cluster.site.plant.running().get(each);
    const late = this.#book.after(id).find((each) => each.strict && hostsOf(each.id)?.has(host));
    if (late !== undefined) {
      this.#fail(`${id} started, but ${late.id}, which needs it, was still running`);
    }
  }

  /**
   * True if the node `starter` cannot know yet that the resource `id` has stopped, or if the host
   * of `id` cannot report that. Starting a resource that depends on `id` is then not a violation:
   * the node completes the start, and stops the dependent resource afterwards.
   */
  #isNews(id: ResourceId, starter: number): boolean {
    const { at, host } = this.#ended.get(id) ?? { at: -Infinity, host: -1 };
    // A paused daemon learns what happened during the pause only when it resumes.
    const { from, to } = this.#cluster.node(starter).host.lastPause;
    const toldFrom = at > from - NEWS_MS ? Math.max(at, to) : at;
    if (this.#cluster.world.now - toldFrom < NEWS_MS) return true;
    if (host < 0) return false;
    const node = this.#cluster.node(host);
    // A dependent resource may have begun to start while the host of the resource `id` was
    // unreachable, and may finish starting shortly after that host has regained its lease.
    const since = this.#leases.get(node)?.since ?? -Infinity;
    return node.runtime?.node.ha.view().guard.held !== true ||
      this.#cluster.world.now - since < START_MS;
  }

  #runs(id: ResourceId): boolean {
    return (this.#cluster.site.plant.running().get(id)?.size ?? 0) > 0;
  }

  #fail(what: string): void {
    this.#checks.fail("resources start and stop in order", what);
  }
}
