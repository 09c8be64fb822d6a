/**
 * A simulated cluster with a whole server on a replicated disk. The invariants: a run of the server
 * sends nothing once a later one has begun, and no confirmed write is lost.
 *
 * @module
 */
import { resourceId } from "../../../mod/base/id.ts";
import { type ReasonCode, withReason } from "../../../mod/base/reason.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import type { Millis } from "../../../mod/base/time.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../mod/ha/rules/rules.ts";
import { CopyDaemons } from "../harness/copies/copy_daemons.ts";
import { recordOf } from "../../../mod/sim/copies/records.ts";
import { DISK, DISK_ID, SimReplicatedDisk } from "../harness/copies/replicated_disk.ts";
import { MINOR } from "../../../mod/sim/copies/records.ts";
import type { Proc } from "../../../mod/sim/host/proc.ts";
import { Checks, type ClusterShape, SimCluster, type SimNode } from "../harness/mod.ts";
import { CALM } from "../../../mod/sim/options.ts";
import type { Fact } from "../../../mod/streams.ts";
import { driveServer } from "../../../mod/sim/host/gates.ts";
import { HostGates } from "./kernel.ts";

export const SERVER = resourceId(`server:${DISK}`);
const FILES = resourceId(`ocf:${DISK}-files`);
const MEMBERS = [DISK_ID, FILES, SERVER];
const SETTLE_MS: Millis = 400_000;
const LOOK_MS: Millis = 100;

export class GateStage {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;
  readonly disk: SimReplicatedDisk;
  readonly timing = timingOf("standard");
  /** The proof of each takeover of the server. */
  readonly proofs: string[] = [];
  /** How often the server has begun to run. */
  runs = 0;
  /** How often the manager has given up on one of the resources. */
  errors = 0;
  /** Why the server's packets must pass on this node; null while they need not. */
  mustPass: { readonly node: SimNode; readonly why: string } | null = null;
  readonly #copies: CopyDaemons;
  readonly #gates: readonly HostGates[];
  readonly #hear: ((line: string) => void) | undefined;
  #newest: Proc | null = null;
  readonly #begun = new WeakSet<Proc>();
  readonly #logged = new Set<ReasonCode | undefined>();

  constructor(seed: number, shape: Omit<ClusterShape, "profile">, hear?: (line: string) => void) {
    this.#hear = hear;
    const cluster = this.cluster = new SimCluster(seed, {
      shape: { ...shape, profile: "standard" },
      options: { ...CALM, rebootMs: [2000, 6000] },
      events: {
        onFact: (node, fact) => this.#onFact(node, fact),
        onSaying: ({ name }, { stream, text, routine, because }) => {
          if (because?.code === "ha.gave-up") this.errors++;
          this.#logged.add(because?.code);
          if (!routine) this.tell(`${name} ${stream} ${withReason(text, because)}`);
        },
        onLife: (node, what) => this.#onLife(node, what),
      },
    });
    const checks = this.checks = new Checks(cluster);
    this.admin = new Admin(cluster);
    cluster.hostDrivers = () => (ports) => new Map([["server", driveServer(ports)]]);
    this.#gates = cluster.nodes.map(({ host }) => new HostGates(host, SERVER));

    const say = (host: string, text: string) => this.tell(`${host} ${text}`);
    const onDamage = (what: string) => checks.fail("nothing confirmed is lost", what);
    this.disk = new SimReplicatedDisk(cluster, { checks, say, onDamage });
    this.disk.program = SERVER;
    this.#copies = new CopyDaemons(cluster, { disk: this.disk, say, onReport: () => {} });

    // The old run may go on computing, so the checks here replace the one that it runs once.
    for (const id of MEMBERS) checks.writers.add(id);
    for (const gates of this.#gates) gates.onWrite = () => this.#check();
    // A daemon that is stopped in the middle of a step sends that step's keepalive late.
    for (const { host } of cluster.nodes) host.watchdog.onPet = () => {};
    cluster.site.plant.onChange((id, host, runs, how) => {
      say(cluster.node(host).name, `plant ${id} ${runs ? "runs" : how ?? "is gone"}`);
      this.#check();
    });
  }

  hasLogged(code: ReasonCode): boolean {
    return this.#logged.has(code);
  }

  gatesOf({ host }: SimNode): HostGates {
    return this.#gates[host.index] as HostGates;
  }

  begin(diskProperties: Readonly<Record<string, string>> = {}): void {
    const { cluster, admin } = this;
    const nodes = cluster.nodes.slice(0, 2).map(({ name }) => name);
    const resources = `\tresources ${MEMBERS}\n`;
    cluster.bootAll();
    admin.write(...recordOf(DISK_ID, { nodes, writer: null }));
    admin.write(
      RULES_FILE,
      `node-affinity: copies\n${resources}\tnodes ${nodes}\n\tstrict 1\n\n` +
        `resource-affinity: together\n${resources}\taffinity positive\n\n` +
        `ordering: disk-first\n${resources}\tstrict 1\n`,
    );
    this.waitFor(SETTLE_MS, () => Boolean(cluster.node(0).runtime?.node.config.stat(RULES_FILE)));

    const params = `device=/dev/drbd${MINOR} directory=${MOUNTS_FOLDER}/${DISK} fstype=ext4`;
    admin.set(DISK_ID, diskProperties);
    admin.set(FILES, { agent: "heartbeat:Filesystem", params });
    this.define({ address: "10.9.0.1", network_gate: "1" });
  }

  define(properties: Readonly<Record<string, string>>): void {
    this.admin.set(SERVER, properties);
    this.admin.apply();
  }

  /** The node from which the server sends; null if there is none. */
  holder(): SimNode | null {
    return this.cluster.nodes.find((node) => this.#talks(node)) ?? null;
  }

  /** Waits until all nodes are guarded, both copies are current, and the server sends. */
  settle(): SimNode | null {
    const isSettled = ({ runtime, host }: SimNode) => {
      const { mode, guard, nodes = [], resources = [] } = runtime?.node.ha.view() ?? {};
      return !host.paused && mode === "armed" && guard?.held === true && resources.length > 0 &&
        nodes.every(({ state, unguarded }) => state === "online" && !unguarded) &&
        resources.every(({ state }) => state === "started");
    };
    const isAtRest = () =>
      this.holder() !== null && this.cluster.nodes.every(isSettled) &&
      this.#copies.record()?.current.length === 2 && this.#copies.record()?.sole === undefined;
    if (!this.waitFor(SETTLE_MS, isAtRest)) this.checks.fail("a healed cluster comes to rest", "");
    return this.checks.violations.length === 0 ? this.holder() : null;
  }

  /** Gives an order to the manager, and waits until `node` knows the mode. */
  turn(verb: "arm" | "disarm", node: SimNode): void {
    this.admin.order(verb);
    const isDisarmed = () => node.runtime?.node.ha.view().mode === "disarmed";
    this.waitFor(this.timing.leaseMs, () => isDisarmed() === (verb === "disarm"));
  }

  wait(ms: Millis): void {
    this.waitFor(ms, () => false);
  }

  waitFor(limitMs: Millis, isDone: () => boolean): boolean {
    const { world } = this.cluster;
    const end = world.now + limitMs;
    while (!isDone() && world.now < end && this.checks.violations.length === 0) {
      world.runUntil(Math.min(end, world.now + LOOK_MS));
      this.#check();
    }
    return isDone();
  }

  tell(line: string): void {
    this.#hear?.(`${(this.cluster.world.now / 1000).toFixed(3).padStart(8)} ${line}`);
  }

  #talks(node: SimNode): boolean {
    const { passes, run } = this.gatesOf(node);
    return passes && run?.isPaused !== true;
  }

  #check(): void {
    for (const { run } of this.#gates) {
      if (run === null || this.#begun.has(run)) continue;
      this.#begun.add(run);
      this.#newest = run;
      this.runs++;
    }
    const old = this.cluster.nodes.find((node) =>
      this.#talks(node) && this.gatesOf(node).run !== this.#newest
    );
    if (old !== undefined) this.checks.fail("a replaced server is silent", old.name);
    const { node, why = "" } = this.mustPass ?? {};
    if (node !== undefined && !this.#talks(node)) this.checks.fail("no packet is dropped", why);
  }

  #onFact(node: SimNode, fact: Fact): void {
    this.checks.onFact(node, fact);
    this.#copies.onFact(node, fact);
    if (fact.fact === "ha.takeover" && fact.id === SERVER) this.proofs.push(fact.proof);
    if (fact.fact !== "config.applied") return;

    // The time that the start takes must not be what keeps the two runs apart.
    const { ha } = node.runtime?.node ?? {};
    const holder = this.holder();
    const isTaken = holder !== null && holder !== node && ha?.findHost(DISK_ID) === node.id;
    if (isTaken && this.gatesOf(holder).run?.killed === false) {
      this.checks.fail("a server is silent when its disk is given away", holder.name);
    }
  }

  #onLife(node: SimNode, what: string): void {
    this.tell(`${node.name} host ${what}`);
    if (node.host.powered) return;
    this.disk.powerOff(node.host.index);
    this.gatesOf(node).powerOff();
  }
}
