/**
 * A simulated cluster: hosts with real nodes on them (the runtime, drivers and cores of the
 * daemon). Daemons that die are restarted, as a service manager would do.
 *
 * @module
 */
import { assert } from "../base/assert.ts";
import type { ClusterSpec, Member } from "../base/cluster/cluster.ts";
import { bootId, clusterId, NODE_ID_MAX, type NodeId, nodeId } from "../base/id.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import { toHex } from "../base/codec/bytes.ts";
import type { Prng } from "../base/prng.ts";
import { KEY_BYTES } from "../base/codec/seal.ts";
import type { ConfigLimits } from "../config/mod.ts";
import { LASTING, NodeRuntime, type RuntimeOptions } from "../runtime/mod.ts";
import { freshBlocks } from "../storage/mod.ts";
import type { Fact, Outcome, Saying, Tag } from "../streams.ts";
import type { SimDisk } from "./disks/disk.ts";
import type { SimHost } from "./host/host.ts";
import { draw, type Range, type WorldOptions } from "./options.ts";
import { SimSite } from "./site.ts";
import { World } from "./world.ts";

/** Path of the first shared disk on every host. */
export const SHARED_DISK = "/dev/shared";
/** Polling interval for a non-disk witness while no tie needs to be broken. */
const IDLE_MS = 3000;
const DISK_BYTES = 8 * 1024 * 1024;
/** Time before a dead daemon is restarted. */
const RESTART_MS: Range = [50, 2000];
/**
 * How long a simulated daemon whose disk is full or read-only keeps running before it exits. A real
 * daemon waits for free disk space instead.
 */
const STANDS_MS: Range = [0, 8000];
/** How long the next daemon takes to start after the old one was stopped for a restart. */
const FOLLOW_MS: Range = [200, 800];

/** The cluster to simulate. */
export interface ClusterShape {
  readonly nodes: number;
  readonly witness: boolean;
  /** Number of networks that each host is on, with a heartbeat link over each; default 1. */
  readonly networks?: number;
  /**
   * Number of shared disks; default 1 with a witness, else 0. With a witness, several disks vote
   * together as a group, unless `apart` is set.
   */
  readonly disks?: number;
  /**
   * True if the witness is not a shared disk but, for example, another host. Nodes poll it, and
   * resources cannot store data on it.
   */
  readonly home?: boolean;
  /** True if the disks do not vote as a group: one of them is the witness, and decides alone. */
  readonly apart?: boolean;
  /** Whether the disks' targets support PREEMPT AND ABORT; default true. */
  readonly aborts?: boolean;
  /** Whether the hosts have fence devices; default false. */
  readonly switches?: boolean;
  readonly profile: ClusterSpec["profile"];
  /** Names of the nodes; default nodeA, nodeB, … */
  readonly names?: readonly string[];
}

/** Callbacks for what happens in a cluster. */
export interface ClusterEvents {
  onFact(node: SimNode, fact: Fact): void;
  onSaying(node: SimNode, saying: Saying): void;
  /** Called when a daemon has started or exited. */
  onLife(node: SimNode, what: string): void;
}

/** One host and the node on it. */
export class SimNode {
  /** The node's ID; for a spare host, which can join and leave, the one most recently assigned. */
  id: NodeId;
  /** The cluster spec with which the node starts; null while it is not a member. */
  spec: ClusterSpec | null = null;
  /**
   * The cluster keys stored on the host; null stands for the key with which the cluster was
   * created.
   */
  keys: KeyRing | null = null;
  readonly name: string;
  readonly host: SimHost;
  /**
   * The runtime of a daemon that is ready; null while no daemon runs or it is still reading its
   * database.
   */
  runtime: NodeRuntime | null = null;
  /** The runtime of the current daemon, ready or not; null if no daemon is running. */
  incarnation: NodeRuntime | null = null;
  /** The version that the host has installed; null for this one. */
  build: { readonly NodeRuntime: typeof NodeRuntime } | null = null;
  /** How long the next daemon takes to start; null for a random time. */
  startMs: number | null = null;
  /** Callbacks for the outcomes of configuration requests, by tag. The daemon may never respond. */
  readonly answers = new Map<Tag, (outcome: Outcome) => void>();

  constructor(id: NodeId, name: string, host: SimHost) {
    this.id = id;
    this.name = name;
    this.host = host;
  }

  answer({ tag, outcome }: { readonly tag: Tag; readonly outcome: Outcome }): void {
    const take = this.answers.get(tag);
    this.answers.delete(tag);
    take?.(outcome);
  }
}

/** The hosts, nodes and disks of one simulated cluster. */
export class SimCluster {
  readonly world: World;
  readonly site: SimSite;
  /** The initial members; they never leave. */
  readonly nodes: readonly SimNode[];
  /** Hosts that may join and leave. */
  readonly spares: readonly SimNode[];
  /** The initial members, followed by the spare hosts. */
  readonly all: readonly SimNode[];
  /** The cluster spec with which the cluster is created. */
  readonly spec: ClusterSpec;
  /** Path and UUID of each shared disk. */
  readonly disks: readonly { readonly path: string; readonly uuid: string }[];
  /** Path of the witness if it is not a disk; otherwise null. */
  readonly home: string | null;
  readonly #events: ClusterEvents;
  readonly #key: Uint8Array;
  readonly #prng: Prng;
  readonly #makeCore: RuntimeOptions["makeCore"];
  /** Returns the drivers that a host uses in place of the usual ones; set it before the boot. */
  hostDrivers: (node: SimNode) => RuntimeOptions["hostDrivers"] = () => undefined;
  /** Called when a daemon has read its database. */
  onReady: (node: SimNode, runtime: NodeRuntime) => void = nothing;

  constructor(
    seed: number,
    parts: {
      readonly shape: ClusterShape;
      readonly options: Partial<WorldOptions>;
      readonly spares?: number;
      /** Creates the state machine of each daemon. */
      readonly makeCore?: RuntimeOptions["makeCore"];
      readonly events: ClusterEvents;
    },
  ) {
    const { shape, options, events } = parts;
    this.#events = events;
    this.world = new World(seed, options);
    this.site = new SimSite(this.world);
    this.#prng = this.world.prng("cluster");
    this.#key = this.#prng.bytes(KEY_BYTES);
    const uuid = toHex(this.#prng.bytes(16));
    this.spec = specOf(shape, toHex(this.#prng.bytes(16)), uuid);
    this.disks = Array.from({ length: shape.disks ?? (shape.witness ? 1 : 0) }, (_, at) => {
      if (at === 0) return { path: SHARED_DISK, uuid };
      return { path: `${SHARED_DISK}${at}`, uuid: toHex(this.world.prng(`disk ${at}`).bytes(16)) };
    });
    const together = shape.witness && this.disks.length > 1 && shape.apart !== true;
    const group = together ? this.disks.map((disk) => disk.uuid) : [];
    for (const disk of this.disks) this.#format(disk, group).aborts = shape.aborts ?? true;
    this.home = shape.home === true ? this.disks[0]?.path ?? null : null;
    const home = this.site.disks.disk(this.home ?? "");
    if (home !== null) home.idleMs = IDLE_MS;
    this.nodes = this.spec.members.map(({ id }, at) => {
      const node = this.#host(at, id);
      node.spec = this.spec;
      return node;
    });
    const { spares = 0, makeCore } = parts;
    this.#makeCore = makeCore;
    this.spares = Array.from({ length: spares }, (_, at) =>
      // A spare host has a placeholder node ID until it joins and is assigned a real one.
      this.#host(shape.nodes + at, nodeId(NODE_ID_MAX - at)));
    this.all = [...this.nodes, ...this.spares];
  }

  #host(at: number, id: NodeId): SimNode {
    const name = this.spec.members[at]?.name ?? memberAt(at).name;
    const { links } = this.spec.members[at] ?? memberAt(at);
    const names = links.map((link) => link.replace(/:\d+$/, ""));
    const node = new SimNode(id, name, this.site.addHost(name, names));
    node.host.onEnd = (how) => this.#onEnd(node, how);
    node.host.onUp = () => this.boot(node);
    return node;
  }

  /** Puts a new, empty witness in the place of the one that is not a disk. */
  replaceHome(): void {
    assert(this.home !== null, "The cluster has such a witness");
    this.#format({ path: this.home, uuid: toHex(this.#prng.bytes(16)) }, []).idleMs = IDLE_MS;
  }

  /** Shuts the host down cleanly, as its init system would, and lets it boot again. */
  #reboot(node: SimNode, runtime: NodeRuntime): void {
    if (node.incarnation !== runtime) return;
    runtime.onDrained(() => node.host.powerCut());
    runtime.request({ request: "ha.shutdown", tag: "host", how: "reboot" });
  }

  /**
   * Returns the node at index `at`, counting the initial members first and then the spare hosts.
   */
  node(at: number): SimNode {
    const node = this.all[at];
    assert(node !== undefined, `Node ${at} exists`);
    return node;
  }

  /** Starts a daemon if none is running. */
  boot(node: SimNode): void {
    if (node.host.alive || !node.host.powered) return;
    const { spec } = node;
    if (spec === null) return;
    const member = spec.members.find(({ id }) => id === node.id);
    assert(member !== undefined, "A simulated node is a member");
    const ports = node.host.boot();
    // A cloned node listens on the addresses of its own host, although the cluster spec contains
    // those of the original host.
    const { links, peer } = this.spares.includes(node) ? memberAt(this.all.indexOf(node)) : member;
    const runtime: NodeRuntime = new (node.build?.NodeRuntime ?? NodeRuntime)(ports, {
      self: node.id,
      boot: bootId(toHex(ports.random.bytes(8))),
      hostBoot: node.host.hostBoot,
      ...(node.keys ?? { clusterKey: this.#key }),
      storeKeys: (keys, done) => {
        if (node.incarnation !== runtime) return;
        node.keys = keys;
        done(true);
      },
      spec,
      disks: this.disks.map(({ path }) => path).filter((path) => path !== this.home),
      home: this.home,
      bind: { links, peer },
      configLimits: limitsOf(this.world.options),
      ...(this.#makeCore && { makeCore: this.#makeCore }),
      hostDrivers: this.hostDrivers(node),
      onFact: (fact) => {
        if (node.incarnation !== runtime) return;
        node.runtime = runtime;
        this.#events.onFact(node, fact);
        if (fact.fact === "config.outcome") node.answer(fact);
        if (fact.fact === "ha.reboot") this.world.after(0, () => this.#reboot(node, runtime));
      },
      onSaying: (saying) => {
        if (node.incarnation === runtime) this.#events.onSaying(node, saying);
      },
      onReady: () => {
        if (node.incarnation !== runtime) return;
        node.runtime = runtime;
        this.onReady(node, runtime);
      },
      onFatal: (_why, code) => this.#onFatal(node, LASTING.includes(code) ? runtime : null),
    });
    node.incarnation = runtime;
    this.#events.onLife(node, "boot");
  }

  /**
   * Stops a daemon that reported a fatal error: immediately or, if its disk is full or read-only,
   * after a while.
   */
  #onFatal(node: SimNode, stands: NodeRuntime | null): void {
    if (stands === null) return node.host.crashDaemon();
    node.runtime = null;
    this.world.after(draw(this.#prng, STANDS_MS), () => {
      if (node.incarnation === stands) node.host.crashDaemon();
    });
  }

  bootAll(): void {
    for (const node of this.nodes) this.boot(node);
  }

  #onEnd(node: SimNode, how: string): void {
    node.runtime = null;
    node.incarnation = null;
    node.answers.clear();
    this.#events.onLife(node, how);
    if (!node.host.powered) return;
    const soon = how === "stop" ? FOLLOW_MS : RESTART_MS;
    const startMs = node.startMs ?? draw(this.#prng, soon);
    node.startMs = null;
    this.world.after(startMs, () => this.boot(node));
  }

  #format({ path, uuid }: { path: string; uuid: string }, group: readonly string[]): SimDisk {
    const disk = this.site.disks.make(path, DISK_BYTES);
    const first = this.spec.members[0];
    assert(first !== undefined, "A cluster has a first node");
    const { id: cluster, name: clusterName } = this.spec;
    const ask = { uuid, cluster, clusterName, self: first.id, wallSeconds: 0, group };
    for (const { offset, bytes } of freshBlocks(ask)) disk.write(offset, bytes);
    return disk;
  }
}

function limitsOf(options: WorldOptions): ConfigLimits {
  return {
    tailBytes: options.logTailBytes,
    tailEntries: options.logTailEntries,
    tailBytesMax: options.logTailBytesMax,
    chunkBytes: options.snapshotChunkBytes,
  };
}

function hostName(at: number, network = 0): string {
  return `10.${network}.0.${at + 1}`;
}

/** The member with this index, whether it is an initial member or joins later. */
export function memberAt(at: number, networks = 1): Member {
  return {
    id: nodeId(at + 1),
    name: `node${"ABCDEFGH".charAt(at)}`,
    role: "voter",
    votes: 1,
    links: Array.from({ length: networks }, (_, each) => `${hostName(at, each)}:5405`),
    peer: `${hostName(at)}:5406`,
  };
}

function specOf(
  { nodes, witness, profile, networks, names = [] }: ClusterShape,
  id: string,
  disk: string,
): ClusterSpec {
  const members = Array.from({ length: nodes }, (_, at) => {
    const member = memberAt(at, networks);
    return { ...member, name: names[at] ?? member.name };
  });
  return {
    id: clusterId(id),
    name: "sim",
    profile,
    members,
    witness: witness ? { disk } : null,
  };
}

function nothing(): void {
  // Intentionally empty: this is the default callback.
}
