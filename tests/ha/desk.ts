/**
 * A few HaCores around one real tree. Proposals wait until the test puts them into the log, and
 * "running" is a set of resources for each node. Only the HA part runs; the test simulates the
 * others: a node either reaches a majority or is cut off from all other nodes.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterSpec, Member } from "../../mod/base/cluster/cluster.ts";
import { decodeText, encodeText } from "../../mod/base/codec/bytes.ts";
import { bootId, clusterId, type NodeId, nodeId, requestId } from "../../mod/base/id.ts";
import type { ResourceId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { EPOCH, type Instant, instant } from "../../mod/base/time.ts";
import { Wall } from "../../mod/base/wall.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { Tree } from "../../mod/config/state/tree.ts";
import { HaCore, type HaEffect, type HaEvent } from "../../mod/ha/mod.ts";
import type { FailureScope, FenceCall, OperationResult } from "../../mod/host/ports.ts";
import type { Change, Fact, Operation, Outcome, Transaction } from "../../mod/streams.ts";

export const TIMING = timingOf("fast");

export function specOf(nodes: number): ClusterSpec {
  const members = Array.from({ length: nodes }, (_, at): Member => ({
    id: nodeId(at + 1),
    name: `node${"ABCDEFGH".charAt(at)}`,
    role: "voter",
    votes: 1,
    links: [`127.0.0.${at + 1}:1`],
    peer: `127.0.0.${at + 1}:2`,
  }));
  const id = clusterId("0".repeat(32));
  return { id, name: "test", profile: "fast", members, witness: null };
}

/** A proposal on its way to the leader. */
export interface Letter {
  readonly from: DeskNode;
  readonly tag: string;
  readonly transaction: Transaction;
}

/** One run of a node. */
export class DeskNode {
  readonly id: NodeId;
  readonly name: string;
  readonly lives: number;
  core: HaCore;
  /** Whether it is connected to the others. */
  joined = true;
  /**
   * When a majority began to hear from the node again, while the others have not learnt that yet;
   * null otherwise.
   */
  unheardSince: number | null = null;
  /** Number of log entries that it has applied. */
  applied = 0;
  /** While set, stops do not complete. */
  holdStops = false;
  /** While set, migrations do not complete, at either the source or the target. */
  holdMoves = false;
  /** While set, starts do not complete. */
  holdStarts = false;
  /** While set, the watchdog does not open. */
  holdWatchdog = false;
  /** While set, checks do not complete. */
  holdMonitors = false;
  /** While set, searches for running resources do not complete. */
  holdLooks = false;
  /** While set, searches for running resources fail. */
  blind = false;
  /**
   * What the node reports as missing to start a resource that is not running there; null if nothing
   * is missing.
   */
  lacks: string | null = null;
  /** What survives each kill of all resources; null if nothing does. */
  survivor: string | null = null;
  watchdog: string | null = "softdog";
  /** What outlives a daemon: its running resources, and until when the keeper lets them run. */
  readonly running: Set<ResourceId>;
  readonly keeper: { until: Instant };
  /** The checksums of the definitions with which resources were started here. */
  sums = new Map<ResourceId, string>();
  /** The ages of the running resources, if the host tells them. */
  ages: ReadonlyMap<ResourceId, number> | null = null;
  /** Stops that have not completed yet. */
  readonly stopping = new Map<number, ResourceId>();
  /** Machines whose memory is being transferred. */
  readonly moving = new Map<number, ResourceId>();
  /** Starts that have not completed yet. */
  readonly starting = new Map<number, ResourceId>();
  readonly effects: HaEffect[] = [];

  constructor(
    spec: ClusterSpec,
    incarnation: Pick<DeskNode, "id" | "lives" | "running" | "keeper">,
  ) {
    this.id = incarnation.id;
    this.lives = incarnation.lives;
    this.running = incarnation.running;
    this.keeper = incarnation.keeper;
    this.name = spec.members.find((member) => member.id === incarnation.id)?.name ?? "?";
    this.core = new HaCore({
      self: incarnation.id,
      boot: this.boot,
      spec,
      wall: new Wall(),
    }, instant(0));
  }

  get boot() {
    return bootId(this.id.toString(16).padStart(8, "0") + this.lives.toString(16).padStart(8, "0"));
  }

  /** Returns the effects since the last call. */
  take(): HaEffect[] {
    return this.effects.splice(0);
  }
}

/** See the module's documentation. */
export class Desk {
  readonly spec: ClusterSpec;
  readonly nodes: DeskNode[];
  readonly letters: Letter[] = [];
  readonly log: (readonly Change[])[] = [];
  /** The reason of each transaction in the log. */
  readonly reasons: string[] = [];
  /** Moments at which a resource ran on two nodes: each is a failure. */
  readonly broken: string[] = [];
  leader: NodeId = nodeId(1);
  /** While set, read barriers fail, as without a Raft leader. */
  leaderless = false;
  now = 10_000;
  /** The answer of a fence agent; null if there is none yet. */
  agent: (call: FenceCall, by: DeskNode) => OperationResult | null = () => null;
  readonly #queue: { readonly node: DeskNode; readonly event: HaEvent }[] = [];
  readonly #tree = new Tree([]);
  readonly #heard = new Map<NodeId, number>();
  #requests = 0;

  constructor(count: number) {
    this.spec = specOf(count);
    this.nodes = this.spec.members.map(({ id }) =>
      new DeskNode(this.spec, { id, lives: 1, running: new Set(), keeper: { until: EPOCH } })
    );
  }

  /** Like {@link restart}, but the daemon reads the current files, and not the log. */
  reload(at: number): DeskNode {
    const node = this.restart(at);
    const last = new Map(this.log.flat().map((change) => [change.path, change]));
    const changes = [...last.values()].filter(({ kind }) => kind !== "gone");
    const index = node.applied = this.log.length;
    this.fact(node, { fact: "config.applied", index, whole: true, changes });
    return node;
  }

  node(at: number): DeskNode {
    const node = this.nodes[at];
    assert.ok(node);
    return node;
  }

  /** The daemon dies and restarts; its resources keep running. */
  restart(at: number): DeskNode {
    const { id, lives, running, keeper } = this.node(at);
    const node = new DeskNode(this.spec, { id, lives: lives + 1, running, keeper });
    this.nodes[at] = node;
    return node;
  }

  /** Lets time pass, one heartbeat at a time; without `commit`, proposals stay where they are. */
  run(ms: number, commit = true): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += TIMING.beatMs;
      for (const { id, joined, unheardSince } of this.nodes) {
        if (joined && unheardSince === null) this.#heard.set(id, this.now);
      }
      for (const node of this.nodes) this.#beat(node);
      if (commit) this.settle();
    }
  }

  /**
   * Commits the proposals of all connected nodes, and those that follow, until there are no more.
   */
  settle(): void {
    for (let round = 0; round < 100; round++) {
      for (const node of this.nodes) if (node.joined) this.apply(node);
      const at = this.letters.findIndex(({ from }) => from.joined && this.nodes.includes(from));
      const [letter] = at < 0 ? [] : this.letters.splice(at, 1);
      if (letter === undefined) return;
      this.commit(letter);
    }
    assert.fail("the manager writes without end");
  }

  /** Commits one proposal; its sender gets the outcome if it is still running and connected. */
  commit({ from, tag, transaction }: Letter): Outcome {
    const outcome = this.#append(transaction, from.id);
    if (from.joined && this.nodes.includes(from)) {
      this.fact(from, { fact: "config.outcome", tag, outcome });
    }
    return outcome;
  }

  /** Removes the oldest proposal of a node before it is committed. */
  intercept(node: DeskNode): Letter {
    const at = this.letters.findIndex(({ from }) => from === node);
    const [letter] = at < 0 ? [] : this.letters.splice(at, 1);
    assert.ok(letter, `${node.name} wrote`);
    return letter;
  }

  /** Lets a node apply the complete log. */
  apply(node: DeskNode): void {
    while (node.applied < this.log.length) {
      const changes = this.log[node.applied++] ?? [];
      const index = node.applied;
      this.fact(node, { fact: "config.applied", index, whole: false, changes });
    }
  }

  fact(node: DeskNode, fact: Fact): void {
    this.feed(node, { kind: "fact", fact });
  }

  /** Processes an event and all its consequences, in order. */
  feed(node: DeskNode, event: HaEvent): void {
    this.#queue.push({ node, event });
    if (this.#queue.length > 1) return;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      for (const effect of next.node.core.step(next.event, instant(this.now))) {
        next.node.effects.push(effect);
        this.#perform(next.node, effect);
      }
      this.#queue.shift();
    }
  }

  /** Completes the pending starts, with or without a failure. */
  endStarts(
    node: DeskNode,
    { failure = null, scope }: { failure?: string | null; scope?: FailureScope } = {},
  ): void {
    for (const [tag, id] of [...node.starting]) {
      node.starting.delete(tag);
      if (failure !== null) node.running.delete(id);
      this.feed(node, { kind: "done", tag, failure, ...(scope && { scope }) });
    }
  }

  /**
   * Completes the pending hand-overs, with or without a failure; without one, the machine has
   * stopped here.
   */
  endMoves(node: DeskNode, failure: string | null = null): void {
    for (const [tag, id] of [...node.moving]) {
      node.moving.delete(tag);
      if (failure === null) node.running.delete(id);
      this.feed(node, { kind: "done", tag, failure });
    }
  }

  /** Completes the pending stops, with or without a failure. */
  endStops(node: DeskNode, failure: string | null = null): void {
    for (const [tag, id] of node.stopping) {
      node.stopping.delete(tag);
      if (failure === null) node.running.delete(id);
      this.feed(node, { kind: "done", tag, failure });
    }
  }

  /** An administrator writes a file, or removes it if `text` is null. */
  write(path: string, text: string | null): void {
    this.writeAll({ [path]: text });
  }

  /** Writes several files in one transaction. */
  writeAll(files: Readonly<Record<string, string | null>>): void {
    const operations = Object.entries(files).flatMap(([path, text]) => this.#writing(path, text));
    const request = requestId((++this.#requests).toString(16).padStart(16, "0"));
    const body = { base: this.log.length, expect: [], author: "root", reason: "", time: 0 };
    const outcome = this.#append({ request, operations, ...body }, this.leader);
    assert.ok(outcome.ok);
  }

  #writing(path: string, text: string | null): Operation[] {
    const exists = this.#tree.find(path) !== null;
    const operations: Operation[] = [];
    if (text === null) operations.push({ op: "remove", path });
    else {
      const names = path.split("/");
      for (const place of names.keys()) {
        const parent = names.slice(0, place).join("/");
        if (place > 0 && this.#tree.find(parent) === null) {
          operations.push({ op: "mkdir", path: parent });
        }
      }
      operations.push(exists ? { op: "truncate", path, size: 0 } : { op: "create", path });
      operations.push({ op: "write", path, offset: 0, data: encodeText(text) });
    }
    return operations;
  }

  /** Whether the file exists. */
  has(path: string): boolean {
    return this.#tree.find(path) !== null;
  }

  /** The content of a file; null if it does not exist. */
  text(path: string): string | null {
    const row = this.#tree.find(path);
    return row === null ? null : decodeText(row.data);
  }

  /** An administrator removes the manager's decisions. */
  forget(): void {
    if (this.#tree.find("ha/manager_status") !== null) this.write("ha/manager_status", null);
  }

  /** Defines `exec:web` with these additional properties, each `key value`. */
  define(...properties: string[]): void {
    const lines = ["command /bin/web", ...properties].map((line) => `\t${line}\n`);
    this.write("ha/resources.cfg", `exec: web\n${lines.join("")}`);
  }

  #append(transaction: Transaction, writer: NodeId): Outcome {
    const index = this.log.length + 1;
    const result = this.#tree.apply(transaction, { index, writer });
    this.log.push("code" in result ? [] : result.changes);
    this.reasons.push(transaction.reason);
    return "code" in result ? { ok: false, problem: result } : { ok: true, index, crc32: 0 };
  }

  #beat(node: DeskNode): void {
    // The keeper stops the resources in time, whatever the daemon does.
    if (this.now >= node.keeper.until) node.running.clear();
    if (!node.joined) return;
    const others = this.spec.members.filter(({ id }) => id !== node.id);
    for (const { id } of others) {
      const other = this.nodes.find((each) => each.id === id);
      const lastHeard = instant(this.#heard.get(id) ?? 0);
      const silent = this.now - lastHeard;
      const state = silent === 0 ? "online" : silent >= TIMING.deadMs ? "down" : "isolated";
      const silentUntil = instant(other?.unheardSince ?? this.now);
      const boot = other?.boot ?? null;
      const quiet = { silentMs: silentUntil - lastHeard, silentUntil };
      const health = { node: id, state, boot, lastHeard, ...quiet, vitals: null } as const;
      const because = reason("heartbeat.heard", { node: node.name, links: 1, all: 1 });
      this.fact(node, { fact: "heartbeat.member", health, because });
    }
    const online = this.nodes.filter((each) => each.joined).map((each) => each.id);
    const [present, needed] = [online.length, Math.floor(this.nodes.length / 2) + 1];
    const because = reason("heartbeat.view", {
      ...{ epoch: 1, members: "", present, expected: this.nodes.length, needed },
    });
    const votes = { present, expected: this.nodes.length, needed, quorate: present >= needed };
    const view = { epoch: 1, online, installed: true, ...votes };
    this.fact(node, { fact: "heartbeat.view", view, because });
    const at = { term: 1, committed: this.log.length, applied: node.applied, crc32: 0 };
    const leads = { leader: this.leader, writable: node.id === this.leader || votes.quorate };
    this.fact(node, { fact: "config.position", position: { ...at, ...leads }, because });
    if (!votes.quorate) return;
    this.fact(node, { fact: "heartbeat.lease", majority: true, provenAt: instant(this.now) });
    this.feed(node, { kind: "tick" });
  }

  #perform(node: DeskNode, effect: HaEffect): void {
    const done = (tag: number) => this.feed(node, { kind: "done", tag, failure: null });
    switch (effect.kind) {
      case "ask":
        if (effect.request.request === "config.propose") {
          const { tag, transaction } = effect.request;
          this.letters.push({ from: node, tag, transaction });
        } else if (effect.request.request === "config.barrier" && node.joined) {
          const { tag } = effect.request;
          const ok = !this.leaderless;
          if (ok) this.apply(node);
          this.fact(node, { fact: "config.barrier", tag, ok, index: this.log.length });
        }
        return;
      case "frame": {
        const to = this.nodes.find(({ id }) => id === effect.to);
        if (!node.joined || !to?.joined) return;
        return this.feed(to, { kind: "frame", from: node.id, bytes: effect.bytes });
      }
      case "list":
        return this.feed(node, {
          kind: "listed",
          running: [...node.running],
          sums: node.sums,
          ...(node.ages && { ages: node.ages }),
        });
      case "sample":
        return this.feed(node, { kind: "sampled", load: 0, memory: 0, ioDelay: 0 });
      case "look": {
        if (node.holdLooks) return;
        const absent = node.lacks ?? "It is not running here";
        const seen = node.running.has(effect.spec.id) ? null : absent;
        const failure = node.blind ? "systemd does not answer here" : seen;
        return this.feed(node, { kind: "done", tag: effect.tag, failure });
      }
      case "start": {
        const { id, sum } = effect.spec;
        node.running.add(id);
        if (sum !== undefined) node.sums.set(id, sum);
        const where = this.nodes.filter((each) => each.running.has(id)).map((each) => each.name);
        if (where.length > 1) this.broken.push(`${id} runs on ${where.join(" and ")}`);
        if (!node.holdStarts) return done(effect.tag);
        node.starting.set(effect.tag, id);
        return;
      }
      case "receive": {
        const arrival = { port: 7, build: 1 };
        if (node.holdMoves) return;
        return this.feed(node, { kind: "done", tag: effect.tag, failure: null, arrival });
      }
      case "hand-over":
        node.moving.set(effect.tag, effect.id);
        return node.holdMoves ? undefined : this.endMoves(node);
      case "resume": {
        const { id } = effect.spec;
        const where = this.nodes.filter((each) => each.running.has(id)).map((each) => each.name);
        if (where.length > 0) this.broken.push(`${id} goes on while it runs on ${where}`);
        node.running.add(id);
        return done(effect.tag);
      }
      case "stop":
        node.stopping.set(effect.tag, effect.id);
        return node.holdStops ? undefined : this.endStops(node);
      case "monitor":
        if (node.holdMonitors) return;
        return this.feed(node, {
          kind: "monitored",
          tag: effect.tag,
          health: node.running.has(effect.spec.id) ? { state: "running" } : { state: "stopped" },
        });
      case "kill-all":
        node.running.clear();
        this.endStops(node);
        return this.feed(node, { kind: "done", tag: effect.tag, failure: node.survivor });
      case "guard-until":
        node.keeper.until = effect.until;
        return;
      case "watchdog-open":
      case "watchdog-probe":
        if (node.holdWatchdog) return;
        return this.feed(node, { kind: "watchdog", identity: node.watchdog });
      case "fence-device": {
        const result = this.agent(effect.call, node);
        if (result === null) return;
        return this.feed(node, { kind: "fence-device", tag: effect.tag, result });
      }
      default:
        return;
    }
  }
}
