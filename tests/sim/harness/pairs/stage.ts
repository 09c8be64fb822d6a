/** Puts a pair together from the simulator's parts: hosts, witness, DRBD, database and services. @module */
import { assert } from "../../../../mod/base/assert.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import {
  databasePath,
  databaseResource,
  newDatabase,
  printDatabase,
} from "../../../../mod/base/cluster/replicated_database.ts";
import { decodeText } from "../../../../mod/base/codec/bytes.ts";
import { type ResourceId, resourceId } from "../../../../mod/base/id.ts";
import { PADDING_FILE, PADDING_OFF } from "../../../../mod/base/padding.ts";
import { ENGINES } from "../../../../mod/ha/mod.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { DATACENTER_FILE } from "../../../../mod/ha/files/datacenter.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import { Checks } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { CopyDaemons } from "../copies/copy_daemons.ts";
import type { DrbdHost } from "../copies/drbd.ts";
import { recordOf } from "../../../../mod/sim/copies/records.ts";
import { DISK, DISK_ID, PROGRAM_ID, SimReplicatedDisk } from "../copies/replicated_disk.ts";
import { DatabaseInstances } from "../databases/instances.ts";
import { DATABASE, type Server, SimServers } from "../databases/servers.ts";
import type { SimDisk } from "../../../../mod/sim/disks/disk.ts";
import { type PairPlan, SERVICE_KINDS, type ServiceKind } from "./plan.ts";
import { type HostRole, PairTopology, peerOf, ROLES } from "./topology.ts";
import { useFaultyStores } from "../store/mod.ts";
import { slotOffset } from "../../../../mod/storage/layout/layout.ts";

/** The resource of each service that answers its clients. */
export const SERVICE_IDS: Readonly<Record<ServiceKind, ResourceId>> = {
  disk: PROGRAM_ID,
  database: databaseResource(DATABASE),
  plain: resourceId("exec:plain"),
};

const LOOK_MS: Millis = 500;

/** Follows a run. */
export interface PairObserver {
  /** Called just before the parts change. */
  onChange(next: PairTopology): void;
  onReset(role: HostRole): void;
  /** Called a few times a second. */
  observe(): void;
}

export class PairStage {
  readonly plan: PairPlan;
  readonly kinds: readonly ServiceKind[];
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;
  readonly disk: SimReplicatedDisk;
  readonly copies: CopyDaemons;
  readonly servers: SimServers;
  readonly instances: DatabaseInstances;
  topology: PairTopology;
  /** How many things the hosts have logged or stored. */
  reactions = 0;
  observer: PairObserver | null = null;
  /** How many times each kind of event took effect. */
  readonly seen = new Map<string, number>();
  readonly #hear: ((line: string) => void) | undefined;

  constructor(plan: PairPlan, hear?: (line: string) => void) {
    const { hasWitness, engine } = plan;
    this.plan = plan;
    this.kinds = SERVICE_KINDS.filter((kind) => kind in plan.services);
    this.topology = new PairTopology(hasWitness);
    this.#hear = hear;

    const cluster = this.cluster = new SimCluster(plan.seed, {
      shape: { nodes: 2, witness: hasWitness, home: hasWitness, profile: "standard" },
      options: plan.world,
      events: {
        onFact: (node, fact) => this.#onFact(node, fact),
        onSaying: ({ name }, { stream, text, routine, because }) => {
          if (!routine) this.say(`${name} ${stream} ${text} (${because?.code ?? ""})`);
        },
        onLife: (node, what) => this.#onLife(node, what),
      },
    });
    useFaultyStores(cluster.site);
    const checks = this.checks = new Checks(cluster);
    this.admin = new Admin(cluster);

    const say = (host: string, text: string) => this.say(`${host} ${text}`);
    const onDamage = (what: string) => checks.fail("nothing confirmed is lost", what);
    this.disk = new SimReplicatedDisk(cluster, { checks, say, onDamage });
    this.copies = new CopyDaemons(cluster, { disk: this.disk, say, onReport: () => {} });
    const diskShells = cluster.nodes.map(({ host }) => host.processes.programs.get("sh"));
    this.servers = new SimServers(cluster, { engine, count: 2, checks });
    this.instances = new DatabaseInstances(cluster, this.servers, (line) => this.say(line));

    // The drivers of both kinds run a shell script.
    for (const { host: { index, processes: { programs } } } of cluster.nodes) {
      const ofDisk = diskShells[index];
      const ofDatabase = programs.get("sh");
      if (ofDisk === undefined || ofDatabase === undefined) continue;
      programs.set("sh", (args, done) => (args.at(-1) === DISK ? ofDisk : ofDatabase)(args, done));
    }
    cluster.site.plant.onChange((id, host, runs, how) =>
      say(cluster.node(host).name, `plant ${id} ${runs ? "runs" : how ?? "is gone"}`)
    );
  }

  get witness(): SimDisk | null {
    return this.cluster.site.disks.disk(this.cluster.home ?? "");
  }

  node(role: HostRole): SimNode {
    return this.cluster.node(role === "active" ? this.plan.active : 1 - this.plan.active);
  }

  roleAt(index: number): HostRole {
    return index === this.plan.active ? "active" : "standby";
  }

  /** Returns the host on which the service runs and is not paused. */
  hostOf(kind: ServiceKind): HostRole | null {
    const [index] = this.cluster.site.plant.running().get(SERVICE_IDS[kind]) ?? [];
    return index === undefined ? null : this.roleAt(index);
  }

  /** Returns a number that changes whenever the service answers a client. */
  progressOf(kind: ServiceKind): number {
    if (kind === "disk") return this.disk.pair.acknowledged;
    return kind === "database" ? this.servers.seen.confirmed : this.cluster.world.now;
  }

  hasQuorum(role: HostRole): boolean {
    return this.node(role).runtime?.board.position?.writable === true;
  }

  copiesOn(role: HostRole): { readonly drbd: DrbdHost; readonly server: Server } {
    const { index } = this.node(role).host;
    const drbd = this.disk.pair.hosts[index];
    const server = this.servers.all[index];
    assert(drbd !== undefined && server !== undefined, "Both hosts have copies");
    return { drbd, server };
  }

  /** Lets time pass until `isDone`, the first violation, or the end of `ms`. */
  pass(ms: Millis, isDone = () => false): void {
    const { world } = this.cluster;
    const end = world.now + ms;
    while (world.now < end && this.checks.violations.length === 0 && !isDone()) {
      world.runUntil(Math.min(end, world.now + LOOK_MS));
      this.observer?.observe();
    }
  }

  count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  say(line: string): void {
    this.reactions++;
    this.#hear?.(`${(this.cluster.world.now / 1000).toFixed(3)} ${line}`);
  }

  /** Writes the settings, the records and the rules, which must precede the resources. */
  defineData(): void {
    const { admin, plan: { services } } = this;
    // A new database has its data on the first of its nodes.
    const writer = services.database ?? "active";
    const nodes = [writer, peerOf(writer)].map((role) => this.node(role).name);
    const checks = Object.fromEntries(nodes.map((name) => [name, ""]));
    const database = printDatabase({ ...newDatabase(nodes, 0), checks });
    admin.write(PADDING_FILE, PADDING_OFF);
    admin.write(DATACENTER_FILE, "ha: shutdown_policy=failover\n");
    if (services.disk) admin.write(...recordOf(DISK_ID, { nodes, writer: null }));
    if (services.database) admin.write(databasePath(DATABASE), decodeText(database) ?? "");
    this.writeRules((kind) => [services[kind] ?? "active"]);
  }

  /** Groups the disk with its program, and confines each service to some hosts. */
  writeRules(hostsOf: (kind: ServiceKind) => readonly HostRole[]): void {
    const rules = this.kinds.flatMap((kind) => {
      const resources = `\tresources ${resourcesOf(kind)}\n`;
      const nodes = hostsOf(kind).map((role) => this.node(role).name);
      const confinement = `node-affinity: ${kind}\n${resources}\tnodes ${nodes}\n\tstrict 1\n`;
      return kind !== "disk" ? [confinement] : [
        confinement,
        `resource-affinity: together\n${resources}\taffinity positive\n`,
        `ordering: disk-first\n${resources}\tstrict 1\n`,
      ];
    });
    this.admin.write(RULES_FILE, rules.join("\n"));
  }

  defineResources(): void {
    const { agent } = ENGINES[this.plan.engine];
    for (const id of this.kinds.flatMap(resourcesOf)) {
      this.admin.set(id, id === SERVICE_IDS.database ? { agent } : {});
    }
    this.admin.apply();
  }

  /** Switches hosts and cuts links until the world matches `next`. */
  connect(next: PairTopology): void {
    const { site: { network, disks }, home, world } = this.cluster;
    const { lost } = next;
    const changed = lost.symmetricDifference(this.topology.lost);
    this.observer?.onChange(next);
    this.topology = next;
    // A witness keeps the pulses only in its memory.
    if (changed.has("witness")) this.witness?.forget({ from: slotOffset(1), to: slotOffset(3) });

    for (const role of ROLES) {
      const { host } = this.node(role);
      const way = { from: host.index, to: this.node(peerOf(role)).host.index };
      if (!next.isUp(role)) host.powerCut(null);
      if (lost.has("link") || lost.has(`mute-${role}`)) network.cut(way);
      else network.mend(way);
      // A path that loses every datagram only slows TCP down.
      network.degrade(way, { loss: lost.has("udp") ? 1 : world.options.netLoss });

      const isCut = lost.has("witness") || lost.has(`${role}-link`);
      if (home !== null) disks.setPath(host.index, home, isCut ? this.plan.witnessPath : "ok");
      if (changed.has(role) && next.isUp(role)) host.powerOn();
    }
  }

  /** Says which copy is not current, in truth or in its record; null if all are. */
  findOldCopy(): string | null {
    const { disk, database } = this.plan.services;
    const isEqual = this.disk.pair.hosts.every((each) =>
      each.isConnected && each.peer === "UpToDate"
    );
    if (disk && (!isEqual || this.copies.record()?.current.length !== 2)) {
      return "a copy of the disk is old";
    }
    const current = Object.keys(this.instances.record()?.current ?? {});
    return database && current.length !== 2 ? "an instance of the database is old" : null;
  }

  #onFact(node: SimNode, fact: Fact): void {
    if (fact.fact === "config.applied") this.reactions++;
    if (fact.fact === "ha.takeover") this.count("takeovers");
    this.checks.onFact(node, fact);
    this.copies.onFact(node, fact);
    this.instances.onFact(node, fact);
  }

  #onLife(node: SimNode, what: string): void {
    this.say(`${node.name} host ${what}`);
    if (!node.host.powered) this.disk.powerOff(node.host.index);
    this.instances.onLife(node);
    if (what === "watchdog") this.observer?.onReset(this.roleAt(node.host.index));
  }
}

/** Returns the resources of a service in the order in which they start. */
export function resourcesOf(kind: ServiceKind): readonly ResourceId[] {
  return kind === "disk" ? [DISK_ID, PROGRAM_ID] : [SERVICE_IDS[kind]];
}
