/**
 * One simulated run about a replicated database: clients write while writers are cut off, freeze
 * and die. Then everything is repaired, and all instances must become current again.
 *
 * @module
 */
import {
  databasePath,
  databaseResource,
  newDatabase,
  printDatabase,
} from "../../../../mod/base/cluster/replicated_database.ts";
import { decodeText } from "../../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../../mod/base/id.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { ENGINES } from "../../../../mod/ha/mod.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import { Checks, type Violation } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { linger } from "../host/lingering.ts";
import { strike } from "../runs/faults.ts";
import { DatabaseInstances } from "./instances.ts";
import type { DatabasePlan, Reboot, WriterFault } from "./plan.ts";
import { DATABASE, SimServers } from "./servers.ts";
import { useFaultyStores } from "../store/mod.ts";

const ID = databaseResource(DATABASE);
const COMPANIONS = { address: resourceId("ip:10.9.0.1"), program: resourceId("exec:program") };
const LIVENESS_MS: Millis = 90_000;
const LOOK_MS: Millis = 500;

export interface DatabaseResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  readonly simulatedMs: Millis;
  /** The longest time for which a writer has left a transaction unconfirmed, from the first reboot. */
  readonly longestWaitMs: Millis;
  /** How many times each kind of event occurred. */
  readonly seen: Readonly<Record<string, number>>;
}

/** Runs a plan. `hear` receives each line of the log. */
export function playDatabase(plan: DatabasePlan, hear?: (line: string) => void): DatabaseResult {
  return new DatabaseRun(plan, hear).play();
}

class DatabaseRun {
  readonly #plan: DatabasePlan;
  readonly #hear: ((line: string) => void) | undefined;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #admin: Admin;
  readonly #servers: SimServers;
  readonly #instances: DatabaseInstances;
  readonly #seen = {
    takeovers: 0,
    "by replication": 0,
    "from a running writer": 0,
    "set aside": 0,
    reboots: 0,
  };
  /** The fault that strikes the next host whose driver makes the request that the fault names. */
  #trap: WriterFault | null = null;

  constructor(plan: DatabasePlan, hear: ((line: string) => void) | undefined) {
    this.#plan = plan;
    this.#hear = hear;
    this.#cluster = new SimCluster(plan.seed, {
      shape: plan.shape,
      options: plan.world,
      events: {
        onFact: (node, fact) => this.#onFact(node, fact),
        onSaying: ({ name }, { stream, text, routine }) => {
          if (!routine) this.#say(`${name} ${stream} ${text}`);
        },
        onLife: (node, what) => this.#onLife(node, what),
      },
    });
    useFaultyStores(this.#cluster.site);
    const checks = this.#checks = new Checks(this.#cluster);
    checks.writers.add(ID);
    this.#admin = new Admin(this.#cluster);
    const { engine, instances: count } = plan;
    this.#servers = new SimServers(this.#cluster, { engine, count, checks });
    this.#instances = new DatabaseInstances(
      this.#cluster,
      this.#servers,
      (line) => this.#say(line),
    );
    this.#instances.onQuestion = (at, event) => {
      if (this.#trap?.during === event) this.#linger(at, this.#trap);
    };
    for (const at of plan.released) this.#cluster.node(at).host.isReleased = true;
  }

  play(): DatabaseResult {
    const { world } = this.#cluster;
    const { faults, writerFaults, mutings, reboots, safetyMs } = this.#plan;
    const { muted } = this.#servers;
    this.#cluster.bootAll();
    this.#define();
    const struck = { resources: [ID], onAcknowledged: (run: () => void) => run() };
    for (const fault of faults) world.at(fault.at, () => strike(this.#cluster, fault, struck));
    for (const fault of writerFaults) world.at(fault.at, () => this.#strikeWriter(fault));
    for (const { at, node, ms } of mutings) {
      world.at(at, () => muted.add(node));
      world.at(at + ms, () => muted.delete(node));
    }
    for (const reboot of reboots) world.at(reboot.at, () => this.#reboot(reboot));
    this.#runUntil(safetyMs, () => false);
    this.#heal();
    this.#runUntil(safetyMs + LIVENESS_MS, () => this.#tend() === null);
    const { violations } = this.#checks;
    const unrest = violations.length > 0 ? null : this.#tend();
    if (unrest !== null) this.#checks.fail("a healed cluster comes to rest", unrest);
    const seen = { ...this.#seen, ...this.#servers.seen };
    const { longestWaitMs } = this.#servers;
    return { violations, trace: world.trace, simulatedMs: world.now, seen, longestWaitMs };
  }

  #runUntil(time: Millis, isDone: () => boolean): void {
    const { world } = this.#cluster;
    while (world.now < time && this.#checks.violations.length === 0 && !isDone()) {
      world.runUntil(Math.min(time, world.now + LOOK_MS));
    }
  }

  #say(line: string): void {
    this.#hear?.(`${(this.#cluster.world.now / 1000).toFixed(3)} ${line}`);
  }

  #define(): void {
    const { engine, companions } = this.#plan;
    const names = this.#servers.all.map(({ name }) => name);
    const ids = [ID, ...companions.map((each) => COMPANIONS[each])];
    const record = {
      ...newDatabase(names, 0),
      checks: Object.fromEntries(names.map((name) => [name, ""])),
    };
    const path = databasePath(DATABASE);
    this.#admin.write(path, decodeText(printDatabase(record)) ?? "");
    const group = [
      `resource-affinity: together\n\tresources ${ids}\n\taffinity positive\n`,
      `ordering: writer-first\n\tresources ${ids}\n\tstrict 1\n`,
    ];
    const nodeRule = `node-affinity: instances\n\tresources ${ID}\n\tnodes ${names}\n\tstrict 1\n`;
    this.#admin.write(RULES_FILE, [nodeRule, ...ids.length > 1 ? group : []].join("\n"));
    const isWritten = ({ runtime }: SimNode) =>
      [RULES_FILE, path].every((each) => runtime?.node.config.stat(each));
    this.#runUntil(LIVENESS_MS, () => this.#cluster.nodes.some(isWritten));
    for (const id of ids) this.#admin.set(id, id === ID ? { agent: ENGINES[engine].agent } : {});
    this.#admin.apply();
  }

  #strikeWriter(fault: WriterFault): void {
    const writer = this.#servers.all.find(({ name }) => name === this.#instances.record()?.writer);
    if (writer === undefined) return;
    if (fault.during === "rest") return this.#linger(writer.at, fault);
    const heir = this.#servers.all.find((each) => each !== writer);
    this.#trap = fault;
    this.#admin.order(`relocate ${ID} ${heir?.name}`);
  }

  #reboot({ node, ms }: Reboot): void {
    const { runtime, host } = this.#cluster.node(node);
    if (runtime === null || host.paused) return;
    if (this.#seen.reboots++ === 0) this.#servers.longestWaitMs = 0;
    this.#instances.find(this.#cluster.node(node))?.leave(() => {
      runtime.onDrained(() => host.shutDown(ms));
      runtime.request({ request: "ha.shutdown", tag: "host", how: "poweroff" });
    });
  }

  #linger(at: number, fault: WriterFault): void {
    this.#trap = null;
    this.#say(`${this.#cluster.node(at).name} lingers`);
    linger(this.#cluster, at, fault);
  }

  #onLife(node: SimNode, what: string): void {
    this.#say(`${node.name} host ${what}`);
    this.#instances.onLife(node);
  }

  #onFact(node: SimNode, fact: Fact): void {
    this.#checks.onFact(node, fact);
    if (fact.fact === "ha.takeover" && fact.id === ID) this.#onTakeover(fact);
    this.#instances.onFact(node, fact);
  }

  #onTakeover({ from, proof }: Extract<Fact, { fact: "ha.takeover" }>): void {
    const server = this.#servers.all.find(({ at }) => this.#cluster.node(at).id === from);
    this.#seen.takeovers++;
    if (proof !== "replication") return;
    this.#seen["by replication"]++;
    if (server?.role === "writer") this.#seen["from a running writer"]++;
  }

  #heal(): void {
    const { site, all } = this.#cluster;
    this.#trap = null;
    site.network.heal();
    for (const { host } of all) {
      host.powerOn();
      site.plant.sicken(ID, host.index, null);
    }
  }

  /** Does what is left to an administrator. Returns why the database is not at rest, or null. */
  #tend(): string | null {
    const { current = {}, rejected = [], writer = null } = this.#instances.record() ?? {};
    for (const server of this.#servers.all) {
      if (!rejected.includes(server.name)) continue;
      this.#seen["set aside"]++;
      this.#instances.find(this.#cluster.node(server.at))?.overwrite();
    }
    const away = this.#cluster.nodes.find(({ runtime, host }) => runtime === null || host.paused);
    if (away !== undefined) return `${away.name} is not running`;
    const writers = this.#servers.writers.map(({ name }) => name).join();
    if (writers !== writer) return `the writers are "${writers}", and the record names ${writer}`;
    const names = Object.keys(current);
    return names.length === this.#servers.all.length ? null : `only "${names}" count as current`;
  }
}
