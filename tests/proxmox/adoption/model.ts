/**
 * A model of Proxmox VE hosts, with pmxcfs's and pentad's replication. After every call an
 * administrator writes wherever `/etc/pve` is writable, and the model records what would have done
 * harm on real hosts.
 *
 * @module
 */
import { buildName, THIS_BUILD } from "../../../mod/base/build/build.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { printStatus } from "../../../mod/ha/files/manager_status.ts";
import { UNKNOWN } from "../../../mod/ha/manager/disarmed_plan.ts";
import { parseSections, parseStatus } from "../../../mod/ha/mod.ts";
import { corosyncConfFor, corosyncNodes } from "../../../mod/proxmox/adoption/corosync_conf.ts";
import type { Host, HostFacts, MemberFacts } from "../../../mod/proxmox/adoption/host.ts";
import { peersOf } from "../../../mod/proxmox/adoption/peers.ts";
import { completed, isSame, textIn, type Tree } from "../../../mod/proxmox/adoption/tree.ts";
import { PVE_8 } from "../../../mod/proxmox/ha_files/dialect.ts";
import type { HostStepName } from "../../../mod/proxmox/host/mod.ts";

export class Killed extends Error {}

interface Replica {
  readonly version: number;
  readonly tree: Tree;
}

interface Cluster {
  readonly id: string;
  readonly members: MemberFacts[];
  hasWitness: boolean;
}

export interface Machine {
  readonly name: string;
  readonly address: string;
  readonly steps: Set<HostStepName>;
  isDead: boolean;
  tasks: readonly string[];
  pmxcfs: Replica;
  authkey: Uint8Array | null;
  hasBackup: boolean;
  isInstalled: boolean;
  isRunning: boolean;
  isHalted: boolean;
  serves: boolean;
  /** Its daemon has restarted, and nobody has waited for its quorum yet. The others cannot tell. */
  isRejoining: boolean;
  pentad: (Replica & { readonly cluster: Cluster }) | null;
}

const RESOURCES = "ha/resources.cfg";
const READS: readonly string[] = ["look", "readPmxcfs", "readPentad", "readAuthkey"];

export function treeOf(files: Readonly<Record<string, string>>): Tree {
  return completed(new Map(Object.entries(files).map(([path, text]) => [path, encodeText(text)])));
}

export class Model {
  readonly machines: Machine[] = [];
  /** What would have done harm. */
  readonly harms: string[] = [];
  /** The paths of the acknowledged writes. */
  readonly written: string[] = [];
  /** The hosts whose death was confirmed. */
  readonly confirmed: string[] = [];
  /** The number of changing calls after which the command is killed. */
  callsLeft = Infinity;
  #clusters = 0;

  /** Adds a Proxmox VE cluster, or a single host, with one HA guest on each host. */
  addProxmox(names: readonly string[], files: Readonly<Record<string, string>> = {}): void {
    const numbers = names.map((_, at) => this.machines.length + at + 1);
    const nodes = names.map((name, at) => {
      const address = `192.0.2.${numbers[at]}`;
      return { name, address, links: [address], addresses: [address] };
    });
    const tree = treeOf({
      [RESOURCES]: numbers.map((number) => `vm: ${number}00\n\tstate started\n`).join("\n"),
      "priv/authorized_keys": names.map((name) => `ssh-rsa ${name} root@${name}\n`).join(""),
      "priv/pve-root-ca.key": `the authority of ${names[0]}`,
      "priv/lock/ha_manager_lock/held": "",
      ...Object.fromEntries(names.flatMap((name, at) => [
        [`nodes/${name}/qemu-server/${numbers[at]}00.conf`, "memory: 64\n"],
        [`nodes/${name}/lrm_status`, "{}"],
      ])),
      ...names.length > 1 && { "corosync.conf": corosyncConfFor("", "prod", nodes) },
      ...files,
    });
    for (const { name, address } of nodes) {
      this.machines.push({
        name,
        address,
        steps: new Set(),
        isDead: false,
        tasks: [],
        pmxcfs: { version: 10, tree },
        authkey: names.length > 1 ? encodeText("key") : null,
        hasBackup: false,
        isInstalled: false,
        isRunning: false,
        isHalted: false,
        serves: false,
        isRejoining: false,
        pentad: null,
      });
    }
  }

  machine(name: string): Machine {
    const found = this.machines.find((each) => each.name === name);
    if (found === undefined) throw new Error(`There is no host ${name}`);
    return found;
  }

  /** The hosts that a command on `name` finds from that host's own files. */
  hostsFrom(name: string): readonly Host[] {
    const here = this.machine(name);
    const peers = peersOf({
      facts: this.#facts(here),
      pmxcfs: here.pmxcfs.tree,
      pentad: here.pentad?.tree ?? new Map(),
      members: "",
    });
    return [name, ...peers.map((peer) => peer.name)]
      .filter((each) => !this.machine(each).isDead).map((each) => this.host(each));
  }

  host(name: string): Host {
    const methods = Object.entries(this.#methods(this.machine(name))).map(([method, act]) => [
      method,
      (...args: never[]) =>
        Promise.try(() => {
          if (READS.includes(method)) return act(...args);
          if (this.callsLeft-- <= 0) throw new Killed();
          const result = act(...args);
          this.passTime();
          return result;
        }),
    ]);
    return Object.fromEntries(methods);
  }

  #methods(machine: Machine): Record<keyof Host, (...args: never[]) => unknown> {
    const { name } = machine;
    return {
      look: () => this.#facts(machine),
      apply: (step: HostStepName) => this.#apply(machine, step),
      undo: (step: HostStepName) => this.#undo(machine, step),
      refreshProxmox: () =>
        need(this.isWritable(machine) && !machine.isRejoining, `${name} has no writable /etc/pve`),
      backUpPmxcfs: () => {
        machine.hasBackup = true;
        return "backup";
      },
      readPmxcfs: () => ({ order: [machine.pmxcfs.version, 0], tree: machine.pmxcfs.tree }),
      writePmxcfs: ({ version, tree, authkey }: Parameters<Host["writePmxcfs"]>[0]) => {
        this.#forbid(runsPmxcfs(machine), `config.db is replaced under the pmxcfs of ${name}`);
        machine.pmxcfs = { version, tree: completed(tree) };
        machine.authkey = authkey;
      },
      readAuthkey: () => machine.authkey,
      install: () => {
        machine.isInstalled = true;
        machine.isRunning = !machine.isHalted;
      },
      installDrbdTools: () => "there is no mirror",
      init: () => {
        const cluster = { id: `cluster ${++this.#clusters}`, members: [], hasWitness: false };
        this.#admit(machine, { cluster, version: 1, tree: treeOf({ "priv/cluster-key": "" }) });
      },
      newTicket: () => name,
      join: (ticket: string) => this.#admit(machine, this.#writable(this.machine(ticket))),
      untilWhole: (names: readonly string[]) => {
        need(names.every((each) => this.#isQuorate(this.machine(each))), "a host does not vote");
        machine.isRejoining = false;
      },
      setWitness: () => void (this.#writable(machine).cluster.hasWitness = true),
      enterMaintenance: (names: readonly string[]) => this.#maintain(machine, names),
      confirmDead: (names: readonly string[]) => void this.confirmed.push(...names),
      setMode: (mode: string) =>
        this.write(machine, "ha/disarmed", mode === "armed" ? undefined : encodeText(mode)),
      readPentad: () => ({ order: [1, machine.pentad?.version], tree: machine.pentad?.tree }),
      writePentad: (changes: Parameters<Host["writePentad"]>[0]) => {
        for (const [at, { path, before, after }] of changes.entries()) {
          if (at === changes.length >> 1 && this.callsLeft-- <= 0) throw new Killed();
          need(isSame(this.#writable(machine).tree.get(path), before), `${path} has changed`);
          this.write(machine, path, after);
        }
      },
      setServing: (on: boolean) => {
        this.#forbid(on && runsPmxcfs(machine), `pentad mounts over the pmxcfs of ${name}`);
        [machine.serves, machine.isRejoining] = [on, on];
      },
      watchdogObstacle: () => null,
      unprotect: (id: string, how: string) => this.#unprotect(machine, id.slice(3), how),
      halt: () => {
        this.#forbid(this.#managedGuests(machine).length > 0, `the keeper of ${name} kills guests`);
        [machine.isHalted, machine.isRunning] = [true, false];
      },
      wake: () => void ([machine.isHalted, machine.isRunning] = [false, true]),
      retire: () => {
        this.#forbid(machine.isRunning, `the state of a running daemon is moved on ${name}`);
        [machine.pentad, machine.isHalted, machine.isInstalled] = [null, false, false];
      },
    };
  }

  #unprotect(machine: Machine, vmid: string, how: string) {
    const { tree } = this.#writable(machine);
    need(!tree.has("ha/disarmed"), "HA is disarmed");
    const path = [...tree.keys()].find((each) => each.endsWith(`/${vmid}.conf`)) ?? "";
    const text = textIn(tree, path);
    if (how === "run") {
      this.write(machine, path, encodeText(text.replace("pentad:", "local-lvm:")));
      this.write(machine, `ha/volumes/vm-${vmid}-disk-0`, undefined);
    }
    return { plan: ["it moves"], mustStop: text.includes("tpmstate0") };
  }

  #facts(machine: Machine): HostFacts {
    const { name, address, steps, pentad } = machine;
    const members = pentad?.cluster.members ?? [];
    return {
      name,
      version: { text: "8.4.1", major: 8 },
      dialect: PVE_8,
      address,
      addresses: [address],
      done: [...steps],
      begun: [...steps],
      obstacles: [],
      tasks: machine.tasks,
      isPmxcfsQuorate: runsPmxcfs(machine) ? this.isWritable(machine) : null,
      pmxcfs: { version: machine.pmxcfs.version, nodes: corosyncNames(machine) },
      servesProxmox: machine.serves,
      hasDrbdTools: false,
      isHalted: machine.isHalted,
      cluster: pentad && { id: pentad.cluster.id, name: "prod", members: [...members] },
      daemon: !machine.isRunning ? null : {
        build: buildName(THIS_BUILD),
        isQuorate: this.#isQuorate(machine),
        resources: resourcesIn(pentad?.tree),
        online: this.#daemonsWith(machine).map((each) => each.name),
        hasWitness: pentad?.cluster.hasWitness ?? false,
      },
    };
  }

  #apply(machine: Machine, step: HostStepName): void {
    const { name, steps } = machine;
    const runs = (unit: HostStepName) =>
      this.#nodesWith(machine).some((each) => !each.steps.has(unit));
    if (step === "firewall") {
      need(machine.isInstalled && this.isWritable(machine), `${name} cannot write its rules`);
    }
    if (step === "serve") need(machine.serves && machine.isRunning, `${name} does not serve`);
    this.#forbid(step === "lrm" && !machine.hasBackup, `${name} has no backup`);
    this.#forbid(step === "crm" && runs("lrm"), "an LRM can no longer stop");
    this.#forbid(step === "watchdog" && (runs("lrm") || runs("crm")), `${name} is reset`);
    this.#forbid(
      step === "corosync" && (runs("lrm") || runs("crm")),
      "a lost quorum resets a host",
    );
    this.#forbid(step === "pmxcfs" && !steps.has("ssh"), `root cannot log in to ${name}`);
    steps.add(step);
  }

  #undo(machine: Machine, step: HostStepName): void {
    const { name, steps, serves, isRunning } = machine;
    if (step === "firewall") need(this.isWritable(machine), `${name} cannot write its rules`);
    this.#forbid(step === "pmxcfs" && serves, `pmxcfs starts over pentad's mount on ${name}`);
    this.#forbid(step === "ssh" && !runsPmxcfs(machine), `root cannot log in to ${name}`);
    const isHeld = isRunning && machine.pentad?.tree.has("ha/disarmed") === false;
    this.#forbid(step === "watchdog" && isHeld, `pentad holds the watchdog of ${name}`);
    this.#forbid(step === "lrm" && steps.has("watchdog"), `the LRM of ${name} has no watchdog`);
    steps.delete(step);
  }

  #admit(machine: Machine, pentad: NonNullable<Machine["pentad"]>): void {
    const { name, address } = machine;
    const { members } = pentad.cluster;
    need(machine.isRunning && machine.pentad === null, `${name} cannot join`);
    members.push({ id: members.length + 1, name, isVoter: true, links: [address], peer: address });
    machine.pentad = pentad;
  }

  #maintain(machine: Machine, names: readonly string[]): void {
    const { tree, cluster } = this.#writable(machine);
    // The manager ignores commands while HA is disarmed.
    if (names.length === 0 || tree.has("ha/disarmed")) return;
    const nodes = cluster.members.map(({ id, name }) =>
      [nodeId(id), { ...UNKNOWN, maintenance: names.includes(name) }] as const
    );
    const status = printStatus({ nodes: new Map(nodes), services: new Map() });
    this.write(machine, "ha/manager_status", status);
  }

  /** The nodes that are in maintenance for pentad. */
  maintained({ pentad }: Machine): readonly string[] {
    const status = parseStatus(pentad?.tree.get("ha/manager_status") ?? new Uint8Array(0));
    return (pentad?.cluster.members ?? [])
      .filter(({ id }) => status?.nodes.get(nodeId(id))?.maintenance).map(({ name }) => name);
  }

  /** Changes pentad's tree; undefined removes the path. */
  write(machine: Machine, path: string, data: Uint8Array | null | undefined): void {
    const { version, tree: old, cluster } = this.#writable(machine);
    const tree = new Map(old);
    if (data === undefined) tree.delete(path);
    else tree.set(path, data);
    for (const each of this.#daemonsWith(machine)) {
      each.pentad = { version: version + 1, tree, cluster };
    }
  }

  #writable(machine: Machine): NonNullable<Machine["pentad"]> {
    if (machine.pentad !== null && this.#isQuorate(machine)) return machine.pentad;
    throw new Error(`${machine.name} has no quorum`);
  }

  #daemonsWith({ pentad }: Machine): readonly Machine[] {
    return this.machines.filter((each) =>
      each.isRunning && !each.isDead && pentad !== null && each.pentad?.cluster === pentad.cluster
    );
  }

  #isQuorate(machine: Machine): boolean {
    const { members = [], hasWitness = false } = machine.pentad?.cluster ?? {};
    // The witness does not vote for a node that has missed a write.
    const isCurrent = this.machines.every(({ pentad }) =>
      (pentad?.version ?? 0) <= (machine.pentad?.version ?? 0)
    );
    const votes = this.#daemonsWith(machine).length + (hasWitness && isCurrent ? 0.5 : 0);
    return machine.isRunning && !machine.isDead && votes > members.length / 2;
  }

  /** The living hosts of a machine's Proxmox VE cluster. */
  #nodesWith(machine: Machine): readonly Machine[] {
    const names = corosyncNames(machine) ?? [machine.name];
    return this.machines.filter(({ name, isDead }) => names.includes(name) && !isDead);
  }

  /** The hosts whose pmxcfs is in contact with that of `machine`. */
  #ringOf(machine: Machine): readonly Machine[] {
    const isInRing = (each: Machine) =>
      runsPmxcfs(each) && !each.steps.has("corosync") && isSame(each.authkey, machine.authkey);
    if (corosyncNames(machine) === null) return [machine];
    return isInRing(machine) ? this.#nodesWith(machine).filter(isInRing) : [];
  }

  isWritable(machine: Machine): boolean {
    if (!runsPmxcfs(machine)) return machine.serves && this.#isQuorate(machine);
    return this.#ringOf(machine).length > (corosyncNames(machine)?.length ?? 1) / 2;
  }

  /** The guests that pentad may start or stop through this machine. */
  #managedGuests(machine: Machine): readonly string[] {
    const tree = machine.pentad?.tree;
    if (!this.#isQuorate(machine) || tree?.has("ha/disarmed")) return [];
    return resourcesIn(tree).filter((id) => id.startsWith("vm:"));
  }

  /** Replicates, checks the invariants, and writes through every host. */
  passTime(): void {
    const living = this.machines.filter(({ isDead }) => !isDead);
    for (const machine of living) {
      if (runsPmxcfs(machine)) {
        machine.pmxcfs = newest([machine, ...this.#ringOf(machine)].map((each) => each.pmxcfs));
      }
      if (this.#isQuorate(machine)) {
        machine.pentad = newest(this.#daemonsWith(machine).flatMap((each) => each.pentad ?? []));
      }
    }
    for (const machine of living) {
      const guests = this.#managedGuests(machine);
      const rivals = living.filter(({ steps }) => !steps.has("lrm") || !steps.has("crm"));
      this.#forbid(
        rivals.some(({ pmxcfs }) => resourcesIn(pmxcfs.tree).some((id) => guests.includes(id))),
        "two managers may act on a guest",
      );
      this.#forbid(guests.length > 0 && !machine.serves, `${machine.name} cannot start guests`);
      if (this.isWritable(machine)) this.#writeThrough(machine);
    }
  }

  #writeThrough(machine: Machine): void {
    const path = `nodes/${machine.name}/written-${this.written.length}`;
    this.written.push(path);
    if (!runsPmxcfs(machine)) return this.write(machine, path, encodeText(path));
    const { version, tree } = machine.pmxcfs;
    const next = { version: version + 1, tree: new Map(tree).set(path, encodeText(path)) };
    for (const each of this.#ringOf(machine)) each.pmxcfs = next;
  }

  #forbid(isHarmful: boolean, harm: string): void {
    if (isHarmful) this.harms.push(harm);
  }
}

export function runsPmxcfs({ steps }: Machine): boolean {
  return !steps.has("pmxcfs");
}

/** Parsing the same content again and again would take most of a test's time. */
function cached<T>(path: string, parse: (text: string) => T): (tree?: Tree) => T | null {
  const known = new WeakMap<Uint8Array, T>();
  return (tree) => {
    const bytes = tree?.get(path);
    if (tree === undefined || !bytes) return null;
    if (!known.has(bytes)) known.set(bytes, parse(textIn(tree, path)));
    return known.get(bytes) ?? null;
  };
}

const namesIn = cached("corosync.conf", (text) => corosyncNodes(text).map(({ name }) => name));
const idsIn = cached(
  RESOURCES,
  (text) => parseSections(text).sections.map(({ type, id }) => `${type}:${id}`),
);

export function corosyncNames({ pmxcfs }: Machine): readonly string[] | null {
  return namesIn(pmxcfs.tree);
}

export function resourcesIn(tree?: Tree): readonly string[] {
  return idsIn(tree) ?? [];
}

function newest<T extends Replica>(all: readonly T[]): T {
  return all.reduce((best, each) => each.version > best.version ? each : best);
}

/** A real host would refuse this call too, without harm. */
function need(isMet: boolean, why: string): void {
  if (!isMet) throw new Error(why);
}
