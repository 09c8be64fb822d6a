/**
 * A simulated cluster of Proxmox VE hosts, with the daemon's own cores. It checks that a guest
 * never runs twice, with outdated memory or out of the keeper's reach, and that the manager renames
 * no definition of a host that may be alive.
 *
 * @module
 */
import assert from "node:assert/strict";
import { type ResourceId, resourceId } from "../../../mod/base/id.ts";
import { type ReasonCode, withReason } from "../../../mod/base/reason.ts";
import { parseStatus, type ServiceEntry } from "../../../mod/ha/files/manager_status.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { Checks, draw, SimCluster, type SimNode, type World } from "../../sim/harness/mod.ts";
import { CALM, type Range } from "../../../mod/sim/options.ts";
import type { Fact } from "../../../mod/streams.ts";
import { type Exit, PveHost } from "./pve_host.ts";
import { MigrationTask, type Step, type TaskOrder, type TaskWorld } from "./pve_task.ts";

export const VM = resourceId("vm:100");
export const CT = resourceId("ct:101");
const DEFINITION = /^nodes\/(\w+)\/(qemu-server|lxc)\/(\d+)\.conf$/;
const LOOK_MS = 50;

export class PveCluster implements TaskWorld {
  readonly cluster: SimCluster;
  readonly world: World;
  readonly admin: Admin;
  readonly hosts: readonly PveHost[];
  readonly log: string[] = [];
  /** All migration tasks so far. */
  readonly tasks: MigrationTask[] = [];
  /** How often each guest was booted, rather than resumed. */
  readonly boots = new Map<ResourceId, number>();
  /** How often Proxmox VE has started a guest by itself. */
  ownStarts = 0;
  isDeaf = false;
  /** Whether SSH still works to a host whose heartbeats are cut off. */
  hasOwnSshNetwork = false;
  isSshBroken = false;
  /** How long each step of a task takes. */
  stepMs: Range = [20, 200];
  readonly #checks: Checks;
  readonly #cut = new Set<PveHost>();
  readonly #runs = new Map<ResourceId, number>();
  readonly #owners = new Map<ResourceId, string>();
  readonly #reasons = new Set<string>();
  readonly #renames = new Set<string>();
  /** Guests that a task of an administrator's has migrated, which no keeper knows at first. */
  readonly #unsupervised = new Set<ResourceId>();
  readonly #prng;
  #index = 0;
  #stall: { readonly step: Step; next: (() => void) | null } | null = null;

  /** Boots two hosts and a witness, or more hosts, with the guests running on the first. */
  constructor(seed: number, ids: readonly ResourceId[], nodes = 2) {
    this.cluster = new SimCluster(seed, {
      shape: { nodes, witness: nodes === 2, home: nodes === 2, profile: "fast" },
      options: CALM,
      events: {
        onFact: (node, fact) => this.#onFact(node, fact),
        onSaying: ({ name }, { stream, text, because, routine }) => {
          if (because !== null) this.#reasons.add(because.code);
          if (stream === "ha" && !routine) this.note(`${name} ${withReason(text, because)}`);
        },
        onLife: ({ name }, what) => this.note(`${name} host ${what}`),
      },
    });
    this.world = this.cluster.world;
    this.#prng = this.world.prng("proxmox");
    this.#checks = new Checks(this.cluster);
    this.admin = new Admin(this.cluster);
    this.hosts = this.cluster.nodes.map((node) => new PveHost(node, this));
    this.cluster.hostDrivers = (node) => this.hosts.find((each) => each.node === node)?.drivers;
    this.cluster.bootAll();
    this.#create(ids);
  }

  #create(ids: readonly ResourceId[]): void {
    this.until("all hosts are known", () => {
      const nodes = [...this.#status()?.nodes.values() ?? []];
      return nodes.filter((each) => each.transfersGuests).length === this.hosts.length;
    });
    const folders = this.hosts.flatMap(({ name }) =>
      ["", "/qemu-server", "/lxc"].map((folder) => `nodes/${name}${folder}`)
    );
    this.admin.change(() => ["nodes", ...folders].map((path) => ({ op: "mkdir", path })));
    this.wait(500);
    for (const id of ids) {
      // The simulator's own check takes every cleanup record for a running resource.
      this.#checks.writers.add(id);
      this.admin.write(this.host(0).pathOf(id), "memory: 64\n");
      this.admin.set(id, {});
    }
    this.admin.apply();
    for (const id of ids) this.untilSettled(id, this.host(0));
  }

  host(at: number): PveHost {
    const host = this.hosts[at];
    assert.ok(host);
    return host;
  }

  note(text: string): void {
    this.log.push(`${(this.world.now / 1000).toFixed(3)} ${text}`);
  }

  /** True if a node has logged something for this reason. */
  hasReason(code: ReasonCode): boolean {
    return this.#reasons.has(code);
  }

  /** The manager's decision, as far as any node knows it. */
  entry(id: ResourceId): ServiceEntry | undefined {
    return this.#status()?.services.get(id);
  }

  /** The newest copy of a file. */
  read(path: string): Uint8Array | null {
    return this.#tree()?.read(path) ?? null;
  }

  has(path: string): boolean {
    return (this.#tree()?.stat(path) ?? null) !== null;
  }

  owner(id: ResourceId): PveHost | undefined {
    return this.hosts.find(({ name }) => name === this.#owners.get(id));
  }

  runners(id: ResourceId): readonly PveHost[] {
    return this.hosts.filter(({ guests }) => guests.get(id)?.state === "running");
  }

  want(id: ResourceId, properties: Readonly<Record<string, string>>): void {
    this.admin.set(id, properties);
    this.admin.apply();
  }

  setCable(host: PveHost, isCut: boolean): void {
    if (isCut) this.#cut.add(host);
    else this.#cut.delete(host);
    const { network } = this.cluster.site;
    const indexes = (hosts: readonly PveHost[]) => hosts.map(({ node }) => node.host.index);
    const rest = this.hosts.filter((each) => !this.#cut.has(each));
    network.heal();
    network.partition([rest, ...[...this.#cut].map((each) => [each])].map(indexes));
    const { home, site } = this.cluster;
    if (home !== null) site.disks.setPath(host.node.host.index, home, isCut ? "failing" : "ok");
  }

  /** Ends a host's daemon in order, for `ms`. The host stays on, and with it what Proxmox VE runs. */
  stopDaemon({ node }: PveHost, ms: number, how: "stop" | "reboot" = "stop"): void {
    const { runtime } = node;
    runtime?.onDrained(() => {
      if (node.incarnation !== runtime) return;
      node.startMs = ms;
      node.host.stopDaemon();
    });
    runtime?.request({ request: "ha.shutdown", tag: "host", how });
  }

  wait(ms: number): void {
    this.world.runUntil(this.world.now + ms);
    this.assertSound();
  }

  until(what: string, isSo: () => boolean, limitMs = 120_000): void {
    const end = this.world.now + limitMs;
    while (!isSo()) {
      assert.ok(this.world.now < end, `never happened: ${what}\n${this.log.join("\n")}`);
      this.wait(LOOK_MS);
    }
  }

  /** True if the guest runs where its definition is, under the keeper, and nothing is pending. */
  isSettled(id: ResourceId, host = this.owner(id)): boolean {
    const { state, node, live, covered } = this.entry(id) ?? {};
    if (host === undefined || state !== "started" || node !== host.node.id) return false;
    if (covered !== true) return false;
    return live === undefined && this.runners(id).includes(host) && host.keeps(id) &&
      host.definition(id)?.includes("lock:") === false;
  }

  untilSettled(id: ResourceId, host?: PveHost): void {
    this.until(`${id} runs on ${host?.name ?? "its owner"}`, () => this.isSettled(id, host));
  }

  /** Calls `begin`, and runs until a task is about to take a step. Returns what lets it go on. */
  stallBefore(step: Step, begin: () => void): () => void {
    const stall: { step: Step; next: (() => void) | null } = { step, next: null };
    this.#stall = stall;
    begin();
    this.until(`a task is before "${step}"`, () => stall.next !== null);
    return () => stall.next?.();
  }

  assertSound(): void {
    const [first] = this.#checks.violations;
    if (first !== undefined) assert.fail(`${first.rule}: ${first.what}\n${this.log.join("\n")}`);
  }

  /** Starts a guest as Proxmox VE does without HA, or in a rollback with memory. */
  startUnsupervised(id: ResourceId, host: PveHost): void {
    this.ownStarts++;
    const { covered, listedOn } = this.entry(id) ?? {};
    if (covered && listedOn === host.node.id && !host.lists(id)) {
      this.#checks.fail("a covered guest starts only while it is listed", `${id} on ${host.name}`);
    }
    this.run(host, id, true);
  }

  /** Migrates a guest as Proxmox VE does if it is not an HA resource. */
  migrateUnsupervised(id: ResourceId, from: PveHost, to: PveHost): void {
    this.#unsupervised.add(id);
    const task = new MigrationTask(this, { id, from, to, isLive: true, ticket: null }, () => {});
    task.begin();
  }

  migrate(from: PveHost, words: readonly string[], exit: Exit): void {
    const [, , , , ticket = "", module] = words;
    const value = (name: string) => words[words.lastIndexOf(name) + 1];
    const id = resourceId(`${module === "PVE::API2::Qemu" ? "vm" : "ct"}:${value("vmid")}`);
    const to = this.hosts.find(({ name }) => name === value("target"));
    assert.ok(to);
    const number = ticket === "" ? null : ticket.split(".").at(-1) ?? null;
    this.#queue({ id, from, to, isLive: value("online") === "1", ticket: number }, exit);
  }

  /** Tasks for one guest wait for each other's lock. */
  #queue(order: TaskOrder, exit: Exit): void {
    const { id, from } = order;
    const queue = (from.tasks.get(id) ?? []) as MigrationTask[];
    const task = new MigrationTask(this, order, (status, output) => {
      this.note(`${from.name} task for ${id} ends with ${status} ${output?.trim()}`);
      const at = queue.indexOf(task);
      queue.splice(at, 1);
      if (queue.length === 0) from.tasks.delete(id);
      exit(status, output);
      if (at === 0) queue[0]?.begin();
    });
    this.tasks.push(task);
    from.tasks.set(id, queue);
    if (queue.push(task) === 1) task.begin();
  }

  before({ step, order }: MigrationTask, next: () => void): void {
    this.note(`${order.from.name} task for ${order.id} is before "${step}"`);
    const stall = this.#stall;
    if (stall?.step !== step || stall.next !== null) {
      return void this.world.after(draw(this.#prng, this.stepMs), next);
    }
    stall.next = next;
  }

  reaches(from: PveHost, to: PveHost): boolean {
    const isCut = !this.hasOwnSshNetwork && (this.#cut.has(from) || this.#cut.has(to));
    return !isCut && !this.isSshBroken && to.node.host.powered;
  }

  runsOf(id: ResourceId): number {
    return this.#runs.get(id) ?? 0;
  }

  expectRename(id: ResourceId, to: string): void {
    this.#renames.add(`${id} ${to}`);
  }

  run(host: PveHost, id: ResourceId, isUnsupervised = this.#unsupervised.has(id)): void {
    const process = host.guests.get(id);
    const fail = (rule: string) => this.#checks.fail(rule, `${id} on ${host.name}`);
    this.note(`${host.name} ${process === undefined ? "boots" : "resumes"} ${id}`);
    if (this.runners(id).some((each) => each !== host)) fail("a guest runs once");
    if (process?.state === "paused" && process.memoryOf !== this.runsOf(id)) {
      fail("outdated memory is never resumed");
    }
    if (!host.keeps(id) && !isUnsupervised) fail("a guest runs under the keeper");
    if (process === undefined) {
      this.boots.set(id, (this.boots.get(id) ?? 0) + 1);
      host.guests.set(id, { state: "running", memoryOf: -1 });
    } else process.state = "running";
    this.#runs.set(id, this.runsOf(id) + 1);
  }

  #tree() {
    const trees = this.cluster.nodes.flatMap(({ runtime }) => runtime?.node.config ?? []);
    return trees.sort((a, b) => b.view().applied - a.view().applied)[0];
  }

  #status() {
    const data = this.read("ha/manager_status");
    return data === null ? null : parseStatus(data);
  }

  #onFact(node: SimNode, fact: Fact): void {
    this.#checks.onFact(node, fact);
    if (fact.fact !== "config.applied" || fact.index <= this.#index) return;
    this.#index = fact.index;
    const written = fact.changes.find(({ path }) => path === "ha/manager_status")?.data;
    for (const { path, kind } of fact.changes) {
      const [, owner, folder, vmid] = DEFINITION.exec(path) ?? [];
      if (owner === undefined || kind !== "file") continue;
      const id = resourceId(`${folder === "lxc" ? "ct" : "vm"}:${vmid}`);
      const former = this.owner(id);
      this.#owners.set(id, owner);
      if (former === undefined || former.name === owner) continue;
      const isExpected = this.#renames.delete(`${id} ${owner}`);
      if (!written && isExpected || fact.whole) continue;
      const state = written && parseStatus(written)?.nodes.get(former.node.id)?.state;
      if (former.guests.get(id)?.state === "running" || former.rollbacks.has(id)) {
        this.#checks.fail("nothing is left of a guest that is taken over", path);
      }
      if (state !== "dead") this.#checks.fail("only a takeover renames a definition", path);
    }
  }
}
