/**
 * Heartbeat cores on a simulated network in virtual time. Every packet takes one millisecond. Tests
 * can drop packets, and send recorded ones again.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterSpec, Member } from "../../mod/base/cluster/cluster.ts";
import { type BootId, bootId, clusterId, type NodeId, nodeId } from "../../mod/base/id.ts";
import { type Instant, instant } from "../../mod/base/time.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { HeartbeatCore } from "../../mod/heartbeat/core.ts";
import type { HeartbeatEffect } from "../../mod/heartbeat/events.ts";
import type { Fact, HeartbeatFact, MemberHealth, View } from "../../mod/streams.ts";

/** The seed of all property tests in this directory, so that failures can be reproduced. */
export const SEED = 20_260_101;
export const CLUSTER = clusterId("c0ffee00112233445566778899aabbcc");
export const CLUSTER_KEY = new Uint8Array(32).fill(7);
export const TIMING = timingOf("fast");
export const LATENCY_MS = 1;

/** A member with `links` addresses. */
export function member(id: number, links = 1, role: Member["role"] = "voter"): Member {
  return {
    ...{ id: nodeId(id), name: `node${id}`, role, votes: 1 },
    links: Array.from({ length: links }, (_, link) => `10.${link}.0.${id}:5405`),
    peer: `10.0.0.${id}:5406`,
  };
}

/** A cluster of `count` voters. */
export function cluster(count: number, links = 1, witness = false): ClusterSpec {
  return {
    ...{ id: CLUSTER, name: "test", profile: "fast" },
    members: Array.from({ length: count }, (_, at) => member(at + 1, links)),
    witness: witness ? { disk: "00112233445566778899aabbccddeeff" } : null,
  };
}

/** The id of a node's nth run. */
export function incarnation(node: number, nth = 1): BootId {
  return bootId(`${node}${nth}`.padStart(8, "0") + "ab".repeat(4));
}

/** A datagram in transit. */
export interface Packet {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly link: number;
  readonly bytes: Uint8Array;
  readonly sentAt: number;
}

/** One run of a node, and the facts that it reported. */
export class Node {
  readonly id: NodeId;
  readonly boot: BootId;
  readonly core: HeartbeatCore;
  readonly facts: (HeartbeatFact & { readonly at: number })[] = [];
  /** Set while its host is suspended: no timer fires, and packets wait. */
  suspended = false;
  readonly waiting: Packet[] = [];

  constructor(id: number, nth: number, spec: ClusterSpec, now: Instant) {
    this.id = nodeId(id);
    this.boot = incarnation(id, nth);
    const { profile } = spec;
    this.core = new HeartbeatCore(
      { self: this.id, boot: this.boot, clusterKey: CLUSTER_KEY, spec, profile },
      now,
    );
  }

  /** The latest health that it reported of a member. */
  health(of: number): MemberHealth {
    const found = this.facts.findLast((fact) =>
      fact.fact === "heartbeat.member" && fact.health.node === of
    );
    assert.ok(found?.fact === "heartbeat.member", `node ${this.id} told of node ${of}`);
    return found.health;
  }

  /** How long a member has been silent, as confirmed by a majority. */
  silence(of: number): number {
    return this.health(of).silentMs;
  }

  /** Codes of the reasons in its reports about a member, without consecutive duplicates. */
  reasons(of: number): string[] {
    const codes = this.facts.flatMap((fact) =>
      fact.fact === "heartbeat.member" && fact.health.node === of ? [fact.because.code] : []
    );
    return codes.filter((code, at) => code !== codes[at - 1]);
  }

  get view(): View {
    const found = this.facts.findLast((fact) => fact.fact === "heartbeat.view");
    assert.ok(found?.fact === "heartbeat.view", "there is a view");
    return found.view;
  }

  get provenAt(): number {
    const found = this.facts.findLast((fact) => fact.fact === "heartbeat.proof");
    return found?.fact === "heartbeat.proof" ? found.provenAt : -Infinity;
  }
}

/** See the module's documentation. */
export class World {
  readonly spec: ClusterSpec;
  readonly recorded: Packet[] = [];
  /** Selects the packets that are lost. */
  lose: (packet: Packet) => boolean = () => false;
  now = 1000;
  readonly #nodes = new Map<number, Node>();
  #flying: (Packet & { readonly at: number })[] = [];

  constructor(spec: ClusterSpec) {
    this.spec = spec;
  }

  node(id: number): Node {
    const node = this.#nodes.get(id);
    assert.ok(node !== undefined, `node ${id} runs`);
    return node;
  }

  /** The current run of a node, or undefined if it is dead. */
  running(id: number): Node | undefined {
    return this.#nodes.get(id);
  }

  /** Starts the nth run of a node, which ends any earlier one. */
  start(id: number, nth = 1): Node {
    const node = new Node(id, nth, this.spec, instant(this.now));
    this.#nodes.set(id, node);
    return node;
  }

  startAll(): this {
    for (const { id } of this.spec.members) this.start(id);
    return this;
  }

  kill(id: number): void {
    this.#nodes.delete(id);
  }

  /** Drops all packets in these directions. */
  cut(...ways: readonly (readonly [from: number, to: number])[]): void {
    const before = this.lose;
    this.lose = (packet) =>
      before(packet) || ways.some(([from, to]) => packet.from === from && packet.to === to);
  }

  mend(): void {
    this.lose = () => false;
  }

  /** Delivers packets immediately. */
  inject(packets: readonly Packet[]): void {
    for (const packet of packets) this.#deliver(packet);
  }

  fact(id: number, fact: Fact): HeartbeatEffect[] {
    const node = this.node(id);
    return this.#take(node, node.core.step({ kind: "fact", fact }, instant(this.now)));
  }

  /** `by` reads a pulse of `of`. */
  pulse(by: number, of: number, words: "none" | "clean-stop" = "none"): void {
    const [node, boot, seenAt] = [nodeId(of), incarnation(of), instant(this.now)];
    this.fact(by, { fact: "storage.pulse", node, boot, seenAt, words, diskLocks: 0 });
  }

  /** Advances time. */
  run(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const awake = [...this.#nodes.values()].filter(({ suspended }) => !suspended);
      const timers = awake.map(({ core }) => core.deadline());
      const next = Math.min(...timers, ...this.#flying.map(({ at }) => at));
      if (next > end) break;
      this.now = Math.max(this.now, next);
      const arrived = this.#flying.filter(({ at }) => at <= this.now);
      this.#flying = this.#flying.filter(({ at }) => at > this.now);
      for (const packet of arrived) this.#deliver(packet);
      for (const node of awake) {
        if (node.core.deadline() > this.now) continue;
        this.#take(node, node.core.step({ kind: "tick" }, instant(this.now)));
      }
    }
    this.now = end;
  }

  /**
   * Resumes the host: packets that waited in its sockets arrive now, before or after its own
   * timers.
   */
  resume(id: number): void {
    const node = this.node(id);
    node.suspended = false;
    for (const packet of node.waiting.splice(0)) this.#deliver(packet);
  }

  #deliver(packet: Packet): void {
    const node = this.#nodes.get(packet.to);
    if (node === undefined) return;
    if (node.suspended) {
      node.waiting.push(packet);
      return;
    }
    const { link, bytes } = packet;
    this.#take(node, node.core.step({ kind: "datagram", link, bytes }, instant(this.now)));
  }

  #take(node: Node, effects: HeartbeatEffect[]): HeartbeatEffect[] {
    for (const effect of effects) {
      if (effect.kind === "tell") {
        node.facts.push({ ...effect.fact as HeartbeatFact, at: this.now });
      } else if (effect.kind === "datagram") {
        const [, link, , to] = effect.to.split(/[.:]/).map(Number);
        const packet = {
          ...{ from: node.id, to: nodeId(to ?? 0), link: link ?? 0, bytes: effect.bytes },
          sentAt: this.now,
        };
        this.recorded.push(packet);
        if (!this.lose(packet)) this.#flying.push({ ...packet, at: this.now + LATENCY_MS });
      }
    }
    return effects;
  }
}

/** Nodes that are connected to each other. */
export function settled(count: number, links = 1, witness = false): World {
  const world = new World(cluster(count, links, witness)).startAll();
  world.run(10 * TIMING.beatMs);
  return world;
}
