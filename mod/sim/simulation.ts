/**
 * A what-if simulation: runs a cluster as described, with the daemon's own cores in virtual time,
 * applies events to it, and reports every decision of its manager with the reason.
 *
 * @module
 */
import { PADDING_FILE, toPadding } from "../base/padding.ts";
import { PROTECTED_FILE } from "../base/tree_paths.ts";
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import { isResourceId, type NodeId, type ResourceId } from "../base/id.ts";
import { type Reason, withReason } from "../base/reason.ts";
import { MOUNTS_FOLDER } from "../base/requirements/places.ts";
import type { Millis } from "../base/time.ts";
import { timingOf } from "../base/timing.ts";
import type { ShutdownHow } from "../base/cluster/shutdown.ts";
import { kindOf } from "../ha/kinds.ts";
import { CHECKS_FILE, FENCE_FILE, readRules, RuleBook } from "../ha/mod.ts";
import { isCuredByMigration, isLackOfData, type Obstacle } from "../ha/readiness/obstacle.ts";
import { resourceFault } from "../ha/files/resources.ts";
import { parseSections } from "../ha/files/section_config.ts";
import { Admin } from "./admin.ts";
import { Checks } from "./checks.ts";
import { SHARED_DISK, SimCluster, type SimNode } from "./cluster.ts";
import { MINOR, recordOf } from "./copies/records.ts";
import type { DiskPath } from "./disks/disk.ts";
import { CALM } from "./options.ts";
import { driveServer, openGates } from "./host/gates.ts";
import { setChecks } from "./host/probes.ts";
import { switchSection } from "./host/power.ts";
import { restartDaemon } from "./restart.ts";
import { wavesOf } from "./start_order.ts";
import { vmidOf } from "../ha/files/vm_definitions.ts";

/** One node; load, memory use and I/O delay are fractions from 0 to 1. */
export interface SimulatedNode {
  readonly name: string;
  readonly load: number;
  readonly memory: number;
  readonly ioDelay: number;
  /** The host's capacity, with memory in bytes. If absent, resource sizes are ignored. */
  readonly size?: { readonly memory: number; readonly cores: number } | undefined;
  /** Whether the host has a watchdog; default true. */
  readonly watchdog?: boolean;
  /** Whether a fence device can switch the host's power; default false. */
  readonly fenceDevice?: boolean;
  /** True if the host runs Proxmox VE, so that its guests start nowhere else; default false. */
  readonly proxmox?: boolean;
  /** True if the node is in maintenance from the beginning. */
  readonly maintenance?: boolean;
  /** The health checks that fail on the node from the beginning. */
  readonly failingChecks?: readonly string[];
}

/** An event to simulate. */
export type SimulatedEvent =
  | { readonly event: "power" | "network"; readonly node: string; readonly to: "on" | "off" }
  | { readonly event: "disk"; readonly node: string; readonly to: DiskPath }
  | { readonly event: "service"; readonly id: string; readonly state: string }
  /** Adds a resource, or changes some of its properties; an empty value removes a property. */
  | {
    readonly event: "define";
    readonly id: string;
    readonly properties: Readonly<Record<string, string>>;
  }
  | { readonly event: "remove"; readonly id: string }
  /** Replaces the content of `ha/rules.cfg`. */
  | { readonly event: "rules"; readonly text: string }
  | {
    readonly event: "check";
    readonly name: string;
    readonly node: string;
    readonly to: "passing" | "failing";
  }
  | { readonly event: "migrate"; readonly id: string; readonly node: string }
  | {
    readonly event: "maintenance";
    readonly node: string;
    readonly to: "on" | "off";
    readonly stay?: true | undefined;
  }
  | { readonly event: "shutdown"; readonly node: string; readonly how: ShutdownHow }
  | { readonly event: "confirm-dead"; readonly node: string }
  | { readonly event: "ha"; readonly to: "armed" | "disarmed" };

/** The cluster to simulate, and the events. */
export interface SimulationOptions {
  readonly seed: number;
  readonly profile: ClusterSpec["profile"];
  /**
   * Whether the cluster has a witness. `remote` means that it is not a disk, so it cannot lock a
   * node out with a SCSI PREEMPT.
   */
  readonly witness: boolean | "remote";
  readonly nodes: readonly SimulatedNode[];
  /** Properties of each resource, as in `ha/resources.cfg`. */
  readonly resources: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /**
   * The node on which each resource runs at the beginning. The manager places all other resources.
   */
  readonly placed: ReadonlyMap<string, string>;
  /** The nodes on which each resource that has instances runs at the beginning. */
  readonly instances?: ReadonlyMap<string, readonly string[]>;
  /** The node from which a resource was moved away, and to which it will return. */
  readonly homes?: ReadonlyMap<string, string>;
  /**
   * Resources that are in state `error` at the beginning, and why. They stay in it until an
   * administrator intervenes.
   */
  readonly failed: ReadonlyMap<string, string>;
  /** The nodes on which an instance has failed, until an event starts or changes its resource. */
  readonly failedOn?: ReadonlyMap<string, readonly string[]>;
  /** For each database or replicated disk, the nodes whose copies are current. */
  readonly copies?: ReadonlyMap<string, readonly string[]>;
  /** For each resource, what nodes lack to start it, until an event changes its definition. */
  readonly notReady?: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** For each resource and node, the cause of what `notReady` says, if it is known. */
  readonly causes?: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** The whole text of `ha/rules.cfg`. */
  readonly rules: string;
  /** The whole text of `ha/checks.cfg`. */
  readonly checks?: string | undefined;
  /** The whole text of `datacenter.cfg`. */
  readonly datacenter: string;
  readonly padding?: boolean | undefined;
  /** The groups and resources that `protect` has set up. */
  readonly protected?: readonly string[] | undefined;
  /** The events. Their times count from the moment when the cluster has settled. */
  readonly events: readonly { readonly at: Millis; readonly what: SimulatedEvent }[];
  /** How long to continue after the last event. */
  readonly restMs: Millis;
}

/** One line of the result: a decision of the manager, or an event. */
export interface SimulatedLine {
  /** Milliseconds since the cluster settled; negative before that. */
  readonly at: Millis;
  readonly node: string;
  readonly text: string;
  readonly because: Reason | null;
}

/** The result of a simulation. */
export interface Simulation {
  readonly lines: readonly SimulatedLine[];
  /** The state of each resource at the end, the node that has it, and the reason. */
  readonly resources: readonly {
    readonly id: string;
    readonly state: string;
    readonly node: string | null;
    /** For a resource that has instances, the nodes on which one runs. */
    readonly nodes?: readonly string[] | undefined;
    readonly why: string;
    readonly runs: boolean;
    readonly wanted: boolean;
  }[];
  /** The errors in `rules` and `datacenter`, with their line numbers. */
  readonly faults: readonly string[];
  /** Nodes that were proven dead, in the order in which that happened. */
  readonly fenced: readonly string[];
  readonly quorate: boolean;
  /** Any of pentad's guarantees that were violated; must be empty. */
  readonly violations: readonly string[];
}

/** Maximum time for the cluster to settle before the first event. */
const SETTLE_MS = 120_000;
const LOOK_MS = 500;
/**
 * A placeholder definition for virtual machines, whose real definitions the simulator does not
 * know.
 */
const MACHINE = "memory: 512\n";
const SERVICE_MOUNT = new RegExp(`\\bdirectory=${MOUNTS_FOLDER}/[\\w.-]+(?!\\S)`);

/**
 * Starts the described cluster, applies the given events in order, and returns the decisions of its
 * manager.
 */
export function simulate(ask: SimulationOptions): Simulation {
  return new Stage(ask).play();
}

/** Returns how many processors each resource uses: as many as its definition says. */
function coresOf(resources: SimulationOptions["resources"]): ReadonlyMap<ResourceId, number> {
  return new Map(
    [...resources].flatMap(([id, { cores }]) =>
      cores !== undefined && isResourceId(id) ? [[id, Number(cores) || 0]] : []
    ),
  );
}

class Stage {
  readonly #ask: SimulationOptions;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #admin: Admin;
  readonly #lines: SimulatedLine[] = [];
  readonly #fenced: string[] = [];
  readonly #cut = new Set<number>();
  /** Resources that events have added or changed. */
  readonly #defined = new Set<string>();
  /**
   * Administrator commands that are waiting for the next write of the HA files; null if no write is
   * scheduled.
   */
  #orders: string[] | null = null;
  #zero: Millis = 0;

  constructor(ask: SimulationOptions) {
    this.#ask = ask;
    const { seed, witness, profile, nodes, resources } = ask;
    this.#cluster = new SimCluster(seed, {
      shape: {
        ...{ nodes: nodes.length, profile, names: nodes.map(({ name }) => name) },
        ...{ witness: witness !== false, home: witness === "remote" },
      },
      options: CALM,
      events: {
        onFact: (node, fact) => this.#checks.onFact(node, fact),
        onSaying: ({ name }, { stream, text, routine, because }) => {
          // Skip what a node reports about its own resources, because it repeats the manager's
          // decision.
          if (stream !== "ha" || routine || text.startsWith("ha_state:")) return;
          const dead = /^node (\S+)=dead,/.exec(text);
          // A node that stopped cleanly is dead too, but its death did not have to be proven.
          if (dead?.[1] !== undefined && because?.code !== "ha.clean-stop") {
            this.#fenced.push(dead[1]);
          }
          this.#say(name, text, because);
        },
        onLife: ({ name }, what) => this.#say(name, `host: ${what}`, null),
      },
    });
    this.#checks = new Checks(this.#cluster);
    this.#admin = new Admin(this.#cluster);
    this.#cluster.hostDrivers = () => (ports) => new Map([["server", driveServer(ports)]]);
    const uses = coresOf(resources);
    for (const [at, { load, memory, ioDelay, size, watchdog = true }] of nodes.entries()) {
      const { host } = this.#cluster.node(at);
      if (size !== undefined) host.load.size = { ...size, uses };
      host.load.set({ load, memory, ioDelay });
      host.watchdog.isThere = watchdog;
      host.openGates = () => openGates(host.clock);
    }
    for (const { name, proxmox } of nodes) if (proxmox === true) this.#installProxmox(name);
    for (const id of ask.failedOn?.keys() ?? []) this.#setFailed(id, true);
    for (const id of ask.notReady?.keys() ?? []) this.#setLacking(id, true);
  }

  /** Keeps the failed instances of a resource from starting, or lets them start again. */
  #setFailed(id: string, hasFailed: boolean): void {
    const obstacle = { cause: "failed", what: "its instance has failed", remedy: "" };
    for (const name of this.#ask.failedOn?.get(id) ?? []) {
      // A retry does not give a node what it lacks.
      if (!isResourceId(id) || this.#ask.notReady?.get(id)?.[name] !== undefined) continue;
      this.#node(name).host.spoil(id, hasFailed ? obstacle : null);
    }
  }

  /** Makes the nodes that are not ready for a resource lack what they lack, or have it again. */
  #setLacking(id: string, isLacking: boolean): void {
    for (const [name, what] of Object.entries(this.#ask.notReady?.get(id) ?? {})) {
      const cause = this.#ask.causes?.get(id)?.[name] ?? "not-ready";
      const found: Obstacle = {
        cause,
        what,
        remedy: "",
        ...(isLackOfData({ cause }) && { isBinding: true }),
      };
      const obstacle = isLacking ? found : null;
      if (isResourceId(id)) this.#node(name).host.spoil(id, obstacle);
    }
  }

  /** Gives a node the volumes that a migration would bring along. */
  #copyVolumes(id: string, name: string): void {
    const cause = this.#ask.causes?.get(id)?.[name] ?? "";
    if (isResourceId(id) && isCuredByMigration({ cause })) this.#node(name).host.spoil(id, null);
  }

  /** Makes a host a Proxmox VE host: all other hosts fail to start the guests that it has. */
  #installProxmox(name: string): void {
    this.#node(name).host.processes.hasPmxcfs = true;
    const others = this.#cluster.nodes.filter((node) => node.name !== name);
    const why = `Proxmox VE keeps its definition on ${name}, so no other node can start it`;
    for (const [id, node] of this.#ask.placed) {
      if (node !== name || !isResourceId(id) || vmidOf(id) === null) continue;
      for (const { host } of others) host.processes.refuse(id, true, why);
    }
  }

  play(): Simulation {
    const { world } = this.#cluster;
    this.#cluster.bootAll();
    this.#settle();
    this.#zero = world.now;
    const shift = ({ at, ...rest }: SimulatedLine) => ({ at: at - this.#zero, ...rest });
    const before = this.#lines.splice(0).map(shift);
    const events = [...this.#ask.events].sort((a, b) => a.at - b.at);
    for (const { at, what } of events) {
      world.runUntil(this.#zero + at);
      this.#lines.push({ at: world.now, node: "", text: `> ${told(what)}`, because: null });
      this.#happen(what);
    }
    world.runUntil(world.now + this.#ask.restMs);
    return { lines: [...before, ...this.#lines.map(shift)], ...this.#end() };
  }

  #say(node: string, text: string, because: Reason | null): void {
    this.#lines.push({ at: this.#cluster.world.now, node, text, because });
  }

  /**
   * Writes the initial configuration files once a node accepts writes, then waits until everything
   * that can run is running.
   */
  #settle(): void {
    const { world, nodes } = this.#cluster;
    const { rules, datacenter, profile } = this.#ask;
    const step = 2 * timingOf(profile).deadMs;
    const until = (isSo: () => boolean) => {
      while (world.now < SETTLE_MS && !isSo()) world.runUntil(world.now + LOOK_MS);
    };
    const ha = () => nodes.find(({ runtime }) => runtime !== null)?.runtime?.node.ha.view();
    until(() => ha()?.nodes.length === nodes.length);
    // Wait until all nodes have quorum: without it, a node refuses writes even if it has a leader.
    until(() => nodes.every(({ runtime }) => runtime?.board.view?.quorate === true));
    if (rules !== "") this.#write("ha/rules.cfg", rules);
    if (this.#ask.checks) this.#defineChecks(this.#ask.checks);
    if (datacenter !== "") this.#write("datacenter.cfg", datacenter);
    if (this.#ask.padding !== undefined) {
      this.#write(PADDING_FILE, `${toPadding(this.#ask.padding)}\n`);
    }
    const plans = this.#ask.protected?.map((resource) => ({ service: { resource }, source: "" }));
    if (plans !== undefined) this.#write(PROTECTED_FILE, JSON.stringify(plans));
    for (const [id, nodes] of this.#ask.copies ?? []) {
      this.#write(...recordOf(id, { nodes, writer: this.#ask.placed.get(id) ?? null }));
    }
    const switched = this.#ask.nodes.filter(({ fenceDevice }) => fenceDevice === true);
    if (switched.length > 0) {
      this.#write(FENCE_FILE, switched.map(({ name }) => switchSection(name)).join("\n"));
    }
    const machines = [...this.#ask.resources.keys()].flatMap((id) => this.#machineOf(id) ?? []);
    const folders = new Set<string>();
    for (const { path, folder } of machines) {
      this.#admin.write(path, MACHINE);
      // After the first write to a new directory, wait for it to be created before writing more.
      if (!folders.has(folder)) world.runUntil(world.now + LOOK_MS);
      folders.add(folder);
    }
    const tree = () => nodes.find(({ runtime }) => runtime !== null)?.runtime?.node.config;
    until(() => machines.every(({ path }) => tree()?.stat(path) !== null));
    const maintained = maintainedIn(this.#ask).length > 0;
    const { placed, failed, instances } = this.#ask;
    if (placed.size + failed.size + (instances?.size ?? 0) > 0 || maintained) {
      // Define the resources as `ignored` at first, so that the manager does not place them before
      // its initial status, which puts them where `placed` says, has been written.
      this.#define(new Set(this.#ask.resources.keys()));
      this.#write("ha/manager_status", this.#status());
      this.#startLeaders(step);
    }
    this.#define(new Set());
    const asked = [...this.#ask.resources.keys()];
    until(() => asked.every((id) => ha()?.resources.some((each) => each.id === id) === true));
    world.runUntil(world.now + step);
  }

  /** Starts the leaders before their followers, and waits up to `limitMs` for each wave. */
  #startLeaders(limitMs: Millis): void {
    const { world } = this.#cluster;
    const { nodes, resources, placed, instances = new Map<string, string[]>() } = this.#ask;
    const names = nodes.map(({ name }) => name);
    const waves = wavesOf(new RuleBook(readRules(this.#ask.rules), { nodes: names }), {
      ids: [...resources.keys()],
      placed: new Set([...placed.keys(), ...instances.keys()]),
      cloned: new Set(instances.keys()),
    });
    const runs = (id: ResourceId) =>
      this.#hostsOf(id).length >= (instances.get(id)?.length ?? Number(placed.has(id)));
    for (const { held, leaders } of waves) {
      this.#define(held);
      const end = world.now + limitMs;
      while (world.now < end && !leaders.every(runs)) world.runUntil(world.now + LOOK_MS);
      // The first checks must pass, and the manager must hear of that.
      world.runUntil(world.now + 2 * LOOK_MS);
    }
  }

  #defineChecks(text: string): void {
    for (const { name: node, failingChecks = [] } of this.#ask.nodes) {
      const { host } = this.#node(node);
      setChecks(host, text, { isPassing: true });
      for (const name of failingChecks) setChecks(host, text, { name, isPassing: false });
    }
    this.#write(CHECKS_FILE, text);
  }

  #write(path: string, text: string): void {
    this.#admin.write(path, text);
    this.#cluster.world.runUntil(this.#cluster.world.now + LOOK_MS);
  }

  /**
   * The path of a virtual machine's definition, `nodes/NODE/qemu-server/ID.conf`. NODE is where the
   * virtual machine runs. Null for other resources.
   */
  #machineOf(id: string): { readonly folder: string; readonly path: string } | null {
    const guestFolder = kindOf(id)?.guestFolder;
    const vmid = /:(\d+)$/.exec(id)?.[1];
    if (guestFolder === undefined || vmid === undefined) return null;
    const owner = this.#ask.placed.get(id) ?? this.#ask.nodes[0]?.name ?? "";
    const folder = `nodes/${owner}/${guestFolder}`;
    return { folder, path: `${folder}/${vmid}.conf` };
  }

  /** Defines all resources; those in `held` are ignored for now. */
  #define(held: ReadonlySet<string>): void {
    for (const [id, properties] of this.#ask.resources) {
      const wanted = held.has(id) ? "ignored" : properties.state ?? "started";
      const known = { ...playable(id, properties), state: wanted };
      if (isResourceId(id)) this.#admin.set(id, known);
    }
    this.#admin.apply();
    this.#cluster.world.runUntil(this.#cluster.world.now + LOOK_MS);
  }

  /** The manager's first status: all nodes are present, and resources run where `placed` says. */
  #status(): string {
    const { nodes } = this.#cluster;
    const view = nodes[0]?.runtime?.node.ha.view().nodes ?? [];
    const idOf = (name: string | undefined) => nodes.find((each) => each.name === name)?.id;
    const services: Record<string, unknown> = {};
    for (const [id, name] of this.#ask.placed) {
      const node = idOf(name);
      const home = idOf(this.#ask.homes?.get(id)) ?? null;
      const asked = this.#ask.resources.get(id);
      if (node === undefined || asked === undefined || asked.state === "stopped") continue;
      services[id] = { state: "started", node, target: null, home, tried: [], why: null };
    }
    for (const [id, names] of this.#ask.instances ?? []) {
      const instances = names.map((name) => ({ node: idOf(name), state: "started" }));
      services[id] = { state: "stopped", node: null, target: null, tried: [], instances };
    }
    for (const id of this.#ask.failed.keys()) {
      services[id] = { state: "error", node: null, target: null, home: null, tried: [], why: null };
    }
    const kept = maintainedIn(this.#ask).map(idOf);
    const entries = Object.fromEntries(
      view.map(({ node, ...entry }) => [node, { ...entry, maintenance: kept.includes(node) }]),
    );
    return `${JSON.stringify({ form: 1, nodes: entries, services }, null, 1)}\n`;
  }

  #happen(what: SimulatedEvent): void {
    const { site } = this.#cluster;
    switch (what.event) {
      case "power": {
        const { host } = this.#node(what.node);
        // Disable the host's fence device during a power failure, so that it cannot switch the host
        // back on.
        site.power.set(what.node, what.to === "on" ? "works" : "idles");
        return what.to === "on" ? host.powerOn() : void host.powerCut(null);
      }
      case "network":
        return this.#network(this.#index(what.node), what.to === "on");
      case "disk":
        if (this.#ask.witness !== false) {
          site.disks.setPath(this.#index(what.node), SHARED_DISK, what.to);
        }
        return;
      case "service":
        if (!isResourceId(what.id)) return;
        this.#admin.set(what.id, { state: what.state });
        if (what.state === "started") this.#setFailed(what.id, false);
        return this.#writeSoon();
      case "define":
        if (!isResourceId(what.id)) return;
        this.#admin.set(what.id, playable(what.id, what.properties));
        if (!this.#ask.resources.has(what.id)) {
          const machine = this.#machineOf(what.id);
          if (machine !== null) this.#admin.write(machine.path, MACHINE);
        }
        this.#setFailed(what.id, false);
        this.#setLacking(what.id, false);
        this.#defined.add(what.id);
        return this.#writeSoon();
      case "remove":
        if (!isResourceId(what.id)) return;
        this.#admin.remove(what.id);
        return this.#writeSoon();
      case "rules":
        return this.#admin.write("ha/rules.cfg", what.text);
      case "check": {
        const change = { name: what.name, isPassing: what.to === "passing" };
        return setChecks(this.#node(what.node).host, this.#ask.checks ?? "", change);
      }
      case "migrate":
        this.#copyVolumes(what.id, what.node);
        return this.#writeSoon(`migrate ${what.id} ${what.node}`);
      case "maintenance":
        return this.#writeSoon(
          `maintenance ${what.node} ${what.to}${what.stay === true ? " stay" : ""}`,
        );
      case "confirm-dead":
        return this.#writeSoon(`confirm-dead ${what.node}`);
      case "ha":
        return this.#writeSoon(what.to === "armed" ? "arm" : "disarm");
      case "shutdown":
        return this.#shutDown(this.#node(what.node), what.how);
    }
  }

  /** Shuts a host down: the host waits for its daemon, and the daemon for its resources. */
  #shutDown(node: SimNode, how: ShutdownHow): void {
    if (how === "restart") return restartDaemon(this.#cluster, node);
    const end = () => how === "reboot" ? node.host.shutDown() : node.host.shutDown(null);
    if (node.runtime === null) return end();
    node.runtime.onDrained(end);
    node.runtime.request({ request: "ha.shutdown", tag: "simulation", how });
  }

  /**
   * Schedules a write of the resource file, and of the administrator's command `order`, if given.
   * Changes that are made at the same time are written together.
   */
  #writeSoon(order?: string): void {
    const { world } = this.#cluster;
    if (this.#orders === null) {
      const orders: string[] = this.#orders = [];
      world.after(1, () => {
        this.#orders = null;
        this.#admin.apply();
        if (orders.length > 0) this.#admin.order(orders.join("\n"));
      });
    }
    if (order !== undefined) this.#orders.push(order);
  }

  #network(at: number, on: boolean): void {
    const { network } = this.#cluster.site;
    if (on) this.#cut.delete(at);
    else this.#cut.add(at);
    network.heal();
    if (this.#cut.size === 0) return;
    const rest = this.#ask.nodes.map((_, each) => each).filter((each) => !this.#cut.has(each));
    network.partition([rest, ...[...this.#cut].map((each) => [each])]);
  }

  #end(): Omit<Simulation, "lines"> {
    const { nodes, site } = this.#cluster;
    // Prefer a node with a majority, because its state is current; if there is none, any node will
    // do.
    const knowing = nodes.filter(({ runtime }) => runtime?.board.view?.quorate === true);
    const view = (knowing[0] ?? nodes.find(({ runtime }) => runtime !== null))?.runtime?.node.ha
      .view();
    const running = site.plant.running();
    const nameOf = (id: NodeId | null) => nodes.find((each) => each.id === id)?.name ?? null;
    const ids = [...new Set([...this.#ask.resources.keys(), ...this.#defined])].sort();
    const unread = new Map(ids.flatMap((id) => {
      const [section] = parseSections(this.#admin.section(id as ResourceId)).sections;
      const fault = section === undefined ? null : resourceFault(section);
      return fault === null ? [] : [[id, fault]];
    }));
    const resources = ids.map((id) => {
      const shown = view?.resources.find((each) => each.id === id);
      const why = unread.get(id);
      const past = shown?.state === "error" && shown.reason === ""
        ? this.#ask.failed.get(id)
        : null;
      return {
        id,
        state: shown?.state ?? "unknown",
        node: nameOf(shown?.node ?? null),
        ...(shown?.instances && { nodes: this.#hostsOf(id) }),
        why: why === undefined
          ? past ?? shown?.reason ?? "no node knows about this resource"
          : `cannot be read: ${why}`,
        runs: (running.get(id as ResourceId)?.size ?? 0) > 0,
        wanted: shown === undefined ? why !== undefined : shown.wanted === "started",
      };
    });
    // Leave out errors in the definition of a resource, because they are reported with that
    // resource.
    const faults = (view?.faults ?? [])
      .filter(({ why }) => !unread.has(why.split(" ", 1)[0] ?? ""))
      .map(({ line, why }) => `line ${line}: ${why}`);
    const violations = this.#checks.violations.map(({ rule, what }) => `${rule}: ${what}`);
    return { resources, faults, fenced: this.#fenced, quorate: knowing.length > 0, violations };
  }

  #hostsOf(id: string): readonly string[] {
    const hosts = [...this.#cluster.site.plant.running().get(id as ResourceId) ?? []];
    return hosts.sort((a, b) => a - b).map((host) => this.#cluster.node(host).name);
  }

  #index(name: string): number {
    return this.#ask.nodes.findIndex((node) => node.name === name);
  }

  #node(name: string) {
    return this.#cluster.node(this.#index(name));
  }
}

/** Names of the nodes that are in maintenance from the beginning. */
function maintainedIn({ nodes }: SimulationOptions): readonly string[] {
  return nodes.filter(({ maintenance }) => maintenance === true).map(({ name }) => name);
}

/**
 * The properties with which a resource is simulated. The simulator cannot know what a resource's
 * command does or which parameters its OCF agent accepts, so it substitutes a command that starts
 * and keeps running. The mount of a service's disk keeps its directory, because a server's gate
 * counts only if its files are there.
 */
function playable(
  id: string,
  properties: Readonly<Record<string, string>>,
): Record<string, string> {
  const { params = "", adopt: _, ...rest } = properties;
  const directory = SERVICE_MOUNT.exec(params)?.[0];
  if (directory !== undefined) {
    return { ...rest, params: `device=/dev/drbd${MINOR} ${directory} fstype=ext4` };
  }
  return id.startsWith("exec:") ? { ...rest, command: "run" } : rest;
}

/** Formats one line: seconds, node, text and reason. */
export function printLine({ at, node, text, because }: SimulatedLine): string {
  const time = (at / 1000).toFixed(1).padStart(7);
  const who = node === "" ? "" : `${node} `;
  return `${time} ${who}${withReason(text, because)}`;
}

function told(what: SimulatedEvent): string {
  const { event, ...rest } = what;
  const words = Object.entries(rest).map(([name, value]) => {
    if (typeof value === "string") return value;
    if (value === true) return name;
    return Object.entries(value).map(([key, each]) => `${key}=${each}`).join(" ");
  });
  return [event, ...words].join(" ");
}
