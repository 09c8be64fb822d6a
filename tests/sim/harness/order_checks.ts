/**
 * Checks that resources under strict `ordering` rules start and stop in order, based on where they
 * actually run rather than on what the nodes report.
 *
 * @module
 */
import type { ResourceId } from "../../../mod/base/id.ts";
import type { Millis } from "../../../mod/base/time.ts";
import { readResources, readRules, RESOURCES_FILE, RuleBook } from "../../../mod/ha/mod.ts";
import type { Fact } from "../../../mod/streams.ts";
import type { Checks } from "../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../mod/sim/cluster.ts";
import { FROZEN_HOW, PAUSED_HOW } from "../../../mod/sim/plant.ts";

/** The exit reasons of a process that its node stopped on purpose. */
const STOPPED_HOW: ReadonlySet<string | null> = new Set(["SIGTERM", "undone"]);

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
  /** The same for each host, keyed by `ID HOST`. */
  readonly #endedOn = new Map<string, Ended>();
  /** For each node: when it acquired its lease, and which daemon instance holds the lease. */
  readonly #leases = new Map<
    SimNode,
    { readonly runtime: SimNode["runtime"]; readonly since: Millis }
  >();
  /** The resources that are `ignored` now. */
  #ignored: ReadonlySet<ResourceId> = new Set();
  /** The resources that were `ignored` during their present run; pentad need not stop them. */
  readonly #leftAlone = new Set<ResourceId>();
  /** For resources that are not the daemon's own processes: only a monitor notices their crash. */
  #pollMs: ReadonlyMap<ResourceId, Millis> = new Map();
  #resourcesVersion = 0;
  #book = new RuleBook(readRules(""));

  constructor(cluster: SimCluster, checks: Checks) {
    this.#cluster = cluster;
    this.#checks = checks;
    cluster.site.plant.onChange((id, host, runs, how) => {
      if (runs) {
        if (!this.#ignored.has(id)) this.#leftAlone.delete(id);
        // A live migration does not count as a start, so the virtual machine may arrive before the
        // resources that it depends on.
        if (this.#ended.get(id)?.how === PAUSED_HOW) return;
        if (this.#endedOn.get(`${id} ${host}`)?.how === FROZEN_HOW) return;
        this.#onStart(id, host);
        return this.#onStartBefore(id, host);
      }
      this.#ended.set(id, { at: cluster.world.now, host, how });
      this.#endedOn.set(`${id} ${host}`, { at: cluster.world.now, host, how });
      if (STOPPED_HOW.has(how)) this.#onStopped(id, host);
    });
  }

  /** Replaces the rules that are checked with those in `text`, the content of a rules file. */
  hold(text: string): void {
    this.#book = new RuleBook(readRules(text));
  }

  /** Records when each node acquired its lease, and which resources are `ignored`. */
  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact === "config.applied") {
      const change = fact.changes.findLast(({ path }) => path === RESOURCES_FILE);
      if (change?.data) this.#onDefinitions(change.data, change.version);
    }
    if (fact.fact !== "ha.guard") return;
    const { runtime } = node;
    if (fact.state !== "held") this.#leases.delete(node);
    else if (this.#leases.get(node)?.runtime !== runtime) {
      this.#leases.set(node, { runtime, since: this.#cluster.world.now });
    }
  }

  #onDefinitions(file: Uint8Array, version: number): void {
    if (version <= this.#resourcesVersion) return;
    this.#resourcesVersion = version;
    const resources = [...readResources(new TextDecoder().decode(file)).resources.values()];
    const polled = resources.filter(({ action }) => ["systemd", "ocf"].includes(action.kind));
    this.#pollMs = new Map(polled.map(({ id, monitorIntervalMs }) => [id, monitorIntervalMs]));
    const ignored = resources.filter(({ wanted }) => wanted === "ignored").map(({ id }) => id);
    this.#ignored = new Set(ignored);
    for (const id of ignored) this.#leftAlone.add(id);
  }

  /** Returns the resources that pentad must stop before `id`. */
  #dependents(id: ResourceId): ResourceId[] {
    return this.#book.after(id)
      .filter((each) => each.strict && !this.#leftAlone.has(each.id))
      .map((each) => each.id);
  }

  /** Checks a resource that its node has stopped on purpose, not because of a fault. */
  #onStopped(id: ResourceId, host: number): void {
    // Skip a resource that is still running elsewhere, such as a live-migrated virtual machine.
    if (this.#runs(id, this.#where(id, host))) return;
    const later = this.#dependents(id).find((each) => this.#runs(each, this.#where(id, host)));
    if (later !== undefined) {
      this.#fail(`${id} stopped, but ${later}, which needs it, is running`);
    }
  }

  #onStart(id: ResourceId, host: number): void {
    for (const { id: other, strict } of this.#book.before(id)) {
      if (strict && !this.#runs(other, this.#where(other, host)) && !this.#isNews(other, host)) {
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
    const late = this.#dependents(id).find((each) => hostsOf(each)?.has(host));
    if (late !== undefined) {
      this.#fail(`${id} started, but ${late}, which needs it, was still running`);
    }
  }

  /**
   * True if the node `starter` cannot know yet that the resource `id` has stopped, or if the host
   * of `id` cannot report that. Starting a resource that depends on `id` is then not a violation:
   * the node completes the start, and stops the dependent resource afterwards.
   */
  #isNews(id: ResourceId, starter: number): boolean {
    const isInstance = this.#checks.limits.has(id);
    const ended = isInstance ? this.#endedOn.get(`${id} ${starter}`) : this.#ended.get(id);
    const { at, host } = ended ?? { at: -Infinity, host: -1 };
    // A paused daemon learns what happened during the pause only when it resumes.
    const { from, to } = this.#cluster.node(starter).host.lastPause;
    const toldFrom = at > from - NEWS_MS ? Math.max(at, to) : at;
    const unnoticedMs = STOPPED_HOW.has(ended?.how ?? null) ? 0 : this.#pollMs.get(id) ?? 0;
    if (this.#cluster.world.now - toldFrom < NEWS_MS + unnoticedMs) return true;
    if (host < 0) return false;
    const node = this.#cluster.node(host);
    // A dependent resource may have begun to start while the host of the resource `id` was
    // unreachable, and may finish starting shortly after that host has regained its lease.
    const since = this.#leases.get(node)?.since ?? -Infinity;
    return node.runtime?.node.ha.view().guard.held !== true ||
      this.#cluster.world.now - since < START_MS;
  }

  /** The host on which a dependency counts: any (null), but for an instance only this one. */
  #where(dependency: ResourceId, host: number): number | null {
    return this.#checks.limits.has(dependency) ? host : null;
  }

  #runs(id: ResourceId, host: number | null): boolean {
    const hosts = this.#cluster.site.plant.running().get(id) ?? new Set();
    return host === null ? hosts.size > 0 : hosts.has(host);
  }

  #fail(what: string): void {
    this.#checks.fail("resources start and stop in order", what);
  }
}
