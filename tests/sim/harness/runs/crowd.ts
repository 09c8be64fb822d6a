/**
 * Checks a *crowd*: a run with many resources under rules. Strict rules must hold at every moment,
 * even while faults hit the HA manager in the middle of its work.
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import {
  type HaView,
  type ManagerStatus,
  parseStatus,
  STATUS_FILE,
} from "../../../../mod/ha/mod.ts";
import type { Fact, Saying } from "../../../../mod/streams.ts";
import type { Admin } from "../../../../mod/sim/admin.ts";
import { DATACENTER_FILE } from "../../../../mod/ha/files/datacenter.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { type CrowdRule, forbidden, type Ruled } from "./crowd_decisions.ts";
import { strike, type Struck } from "./faults.ts";
import { OrderChecks } from "../order_checks.ts";
import { leap } from "./turns.ts";

/** What the HA manager has just done or learned when a fault hits it. */
export const DC_PHASES = [
  "lock",
  "down",
  "fence",
  "dead",
  "recovery",
  "takeover",
  "place",
  "relocate",
  "stop",
] as const;

/**
 * A fault to inject into the HA manager. It is triggered the first time after `at` that a manager
 * reaches the step `phase` in its work, and strikes `delay` milliseconds later.
 */
export interface DcFault {
  readonly at: Millis;
  readonly phase: typeof DC_PHASES[number];
  readonly delay: Millis;
  readonly fault: "crash" | "crash-in-step" | "power" | "power-in-step" | "isolate" | "pause";
  readonly ms: Millis;
  readonly calls: number;
}

/** How often to check whether the rules have reached the configuration tree. */
const LOOK_MS = 200;
/** Time between attempts to take all nodes out of maintenance. */
const AGAIN_MS = 4000;

/** What an HA manager logs when it reaches each phase in which a fault can hit it. */
const SAYS: Readonly<Record<DcFault["phase"], RegExp>> = {
  lock: /^dc=/,
  down: / is DOWN$/,
  fence: /^node \S+=fence/,
  dead: /^node \S+=dead/,
  recovery: /: recovery\b/,
  takeover: /^takeover: /,
  place: /: started, node=/,
  relocate: /: relocate, node=/,
  stop: /: request_stop\b/,
};

/**
 * What a {@link Crowd} needs: the resources, their rules, and the faults to inject into the
 * manager.
 */
export interface CrowdParts {
  readonly checks: Checks;
  readonly admin: Admin;
  readonly ids: readonly ResourceId[];
  readonly rules: readonly CrowdRule[];
  readonly dc: readonly DcFault[];
  readonly policy: string | null;
}

export class Crowd {
  /** How many times a fault hit an HA manager. */
  struck = 0;
  readonly #cluster: SimCluster;
  readonly #parts: CrowdParts;
  readonly #armed: DcFault[];
  readonly #strikes: Struck;
  readonly #order: OrderChecks;
  readonly #ruled: Ruled;
  /** The HA manager's status that was checked last; null if none was. */
  #status: ManagerStatus | null = null;
  /** Version of the status file that was checked last. */
  #version = 0;

  constructor(cluster: SimCluster, parts: CrowdParts, strikes: Struck) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.#armed = [...parts.dc];
    this.#strikes = strikes;
    this.#order = new OrderChecks(cluster, parts.checks);
    const nodes = cluster.nodes.map(({ id }) => id);
    this.#ruled = { rules: parts.rules, ids: parts.ids, nodes };
    cluster.site.plant.onChange((id, host, runs) => runs && this.#onStart(id, host));
  }

  /**
   * Writes the HA rules, and calls `then` once they are in the replicated configuration, so that
   * they take effect before the first resource starts.
   */
  define(then: () => void): void {
    const { admin, policy } = this.#parts;
    if (policy !== null) admin.write(DATACENTER_FILE, `ha: shutdown_policy=${policy}\n`);
    if (this.#parts.rules.length === 0) return then();
    const text = this.#parts.rules.map(this.#print, this).join("\n");
    this.#order.hold(text);
    admin.write(RULES_FILE, text);
    this.#await(then);
  }

  /** Checks each new status of the manager once, when the first node applies it. */
  onFact(node: SimNode, fact: Fact): void {
    this.#order.onFact(node, fact);
    if (fact.fact !== "config.applied") return;
    for (const { path, data, version } of fact.changes) {
      if (path !== STATUS_FILE || data === null || version <= this.#version) continue;
      this.#version = version;
      const status = parseStatus(data);
      const what = status === null ? null : forbidden(status, this.#ruled);
      if (what !== null) this.#parts.checks.fail("no decision breaks a strict rule", what);
      const leapt = status && this.#status && leap(this.#status, status);
      if (leapt) this.#parts.checks.fail("each decision follows from the one before", leapt);
      this.#status = status;
    }
  }

  /**
   * Called after a forced recovery, which may have lost the manager's last decisions. The next
   * status is therefore not compared with the one before.
   */
  forget(): void {
    this.#status = null;
    this.#version = 0;
  }

  /**
   * Moves two resources that must run on different nodes, with one write: the first to a free node,
   * and the second to the node that the first leaves.
   */
  chase(first: ResourceId, second: ResourceId): void {
    const { nodes } = this.#cluster;
    const [from] = this.#hosts(first);
    const [beside] = this.#hosts(second);
    const free = nodes.findIndex((_, at) => at !== from && at !== beside);
    if (from === undefined || beside === undefined || free < 0) return;
    const send = (id: ResourceId, to: number) => `migrate ${id} ${this.#cluster.node(to).name}`;
    this.#parts.admin.order(`${send(first, free)}\n${send(second, from)}`);
  }

  /**
   * Called when a node logs a message. If the node is the manager, and the message shows that it
   * has reached the phase for which a fault is planned, the fault strikes.
   */
  onSaying(node: SimNode, { text }: Saying): void {
    const { world } = this.#cluster;
    const place = this.#armed.findIndex(({ at, phase }) =>
      at <= world.now && SAYS[phase].test(text)
    );
    if (place < 0 || node.runtime?.node.ha.view().dc !== node.id) return;
    const [found] = this.#armed.splice(place, 1);
    if (found === undefined) return;
    const { fault, ms, calls, delay } = found;
    const at = this.#cluster.all.indexOf(node);
    this.struck++;
    // Inject the fault from a later simulation event, never while the target node is still handling
    // an input.
    world.after(
      delay,
      () => strike(this.#cluster, { at: world.now, fault, node: at, ms, calls }, this.#strikes),
    );
  }

  /** Cancels the remaining HA manager faults, and takes all nodes out of maintenance. */
  calm(): void {
    this.#armed.length = 0;
    if (this.#parts.rules.length > 0) this.#endMaintenance();
  }

  /**
   * True if the resource `id` need not be running at the end of the run, because a rule ties it to
   * a resource that has failed or should not run.
   */
  excuses(id: ResourceId, shown: HaView["resources"]): boolean {
    const { ids } = this.#parts;
    const stateOf = (at: number) => shown.find((each) => each.id === ids[at]);
    return this.#of(id).some((rule) => {
      const own = rule.resources.findIndex((at) => ids[at] === id);
      if (rule.rule === "together") {
        return rule.resources.some((at) => stateOf(at)?.state === "error");
      }
      const before = rule.rule === "after" && rule.strict ? rule.resources.slice(0, own) : [];
      return before.some((at) => {
        const { id: other, state, wanted } = stateOf(at) ?? {};
        if (other === undefined || state === "error" || wanted !== "started") return true;
        return this.excuses(other, shown);
      });
    });
  }

  /** Describes a rule that is not satisfied yet; null if all are. */
  unrest({ nodes, resources }: HaView): string | null {
    const { rules, ids } = this.#parts;
    const busy = rules.length > 0 &&
      nodes.find((each) => each.maintenance && this.#isMember(each.node));
    if (busy) return `node ${busy.node} is in maintenance`;
    for (const rule of rules) {
      if (rule.rule !== "together" || this.#hasInstances(rule)) continue;
      // Leave out resources in state `ignored`. An administrator handles them, so other resources
      // need not run on the same node as them.
      const isOwn = (at: number) =>
        resources.find(({ id }) => id === ids[at])?.wanted !== "ignored";
      const hosts = rule.resources.filter(isOwn).flatMap((at) => [...this.#hosts(ids[at])]);
      if (new Set(hosts).size > 1) {
        return `${rule.resources.map((at) => ids[at]).join(" ")} run on hosts ${hosts.join(" ")}`;
      }
    }
    return null;
  }

  /** Checks that the start of a resource breaks no strict rule: these must hold at every moment. */
  #onStart(id: ResourceId, host: number): void {
    const { checks, ids } = this.#parts;
    const name = this.#cluster.node(host).name;
    for (const rule of this.#of(id)) {
      if (rule.rule === "on" && rule.strict && !rule.nodes.includes(host)) {
        checks.fail("a strict rule holds", `${id} started on ${name}`);
      }
      if (rule.rule !== "apart") continue;
      for (const at of rule.resources) {
        if (ids[at] === id || !this.#hosts(ids[at]).has(host)) continue;
        checks.fail("a strict rule holds", `${id} started on ${name}, where ${ids[at]} runs`);
      }
    }
  }

  /** A former member keeps its entry, maintenance included, while a stopped resource names it. */
  #isMember(node: number): boolean {
    return this.#cluster.nodes.some(({ runtime }) =>
      runtime?.spec.members.some(({ id }) => id === node)
    );
  }

  #hasInstances({ resources }: CrowdRule): boolean {
    const { checks, ids } = this.#parts;
    return ids.some((id, at) => resources.includes(at) && checks.limits.has(id));
  }

  #of(id: ResourceId): readonly CrowdRule[] {
    const place = this.#parts.ids.indexOf(id);
    return this.#parts.rules.filter(({ resources }) => resources.includes(place));
  }

  #hosts(id: ResourceId | undefined): ReadonlySet<number> {
    return (id && this.#cluster.site.plant.running().get(id)) ?? new Set();
  }

  #await(then: () => void): void {
    const there = this.#cluster.nodes.some(({ runtime }) =>
      (runtime?.node.config.read(RULES_FILE)?.length ?? 0) > 0
    );
    if (there) then();
    else this.#cluster.world.after(LOOK_MS, () => this.#await(then));
  }

  #endMaintenance(): void {
    const { nodes, world } = this.#cluster;
    this.#parts.admin.order(nodes.map(({ name }) => `maintenance ${name} off`).join("\n"));
    // Keep checking that no node is in maintenance, because an earlier `maintenance on` command may
    // still be committed after `maintenance off`.
    const look = () => {
      const ha = nodes.find(({ runtime }) => runtime !== null)?.runtime?.node.ha.view();
      if (ha === undefined || ha.nodes.some((each) => each.maintenance)) this.#endMaintenance();
      else world.after(AGAIN_MS, look);
    };
    world.after(AGAIN_MS, look);
  }

  #print(rule: CrowdRule, at: number): string {
    const name = rule.name ?? `r${at}`;
    const resources = `\tresources ${rule.resources.map((place) => this.#parts.ids[place])}\n`;
    switch (rule.rule) {
      case "on": {
        const names = rule.nodes.map((node) => this.#cluster.node(node).name);
        const strict = rule.strict ? "\tstrict 1\n" : "";
        return `node-affinity: ${name}\n${resources}\tnodes ${names}\n${strict}`;
      }
      case "together":
        return `resource-affinity: ${name}\n${resources}\taffinity positive\n`;
      case "apart":
        return `resource-affinity: ${name}\n${resources}\taffinity negative\n`;
      case "follows": {
        const follows = `\tfollows ${this.#parts.ids[rule.leader]}\n`;
        return `resource-affinity: ${name}\n${resources}${follows}\taffinity ${rule.affinity}\n`;
      }
      case "after":
        return `ordering: ${name}\n${resources}${rule.strict ? "\tstrict 1\n" : ""}`;
    }
  }
}
