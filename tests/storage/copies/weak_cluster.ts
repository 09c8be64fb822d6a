/**
 * A cluster with a replicated disk that is worse than a real one: a majority answers each node at any
 * time, replicas lag, the outcome of a change may be lost, and any node may try to become the
 * writer at any time. It is fast, so it tries far more event orderings than the simulated
 * cluster.
 */
import assert from "node:assert/strict";
import type { Prng } from "../../../mod/base/prng.ts";
import { type DrbdHost, DrbdPair } from "../../sim/harness/copies/drbd.ts";
import {
  copiesSeen,
  type CopyAnswer,
  judgeAlone,
  type JudgedCopies,
  judgePromotion,
  judgeResync,
} from "../../../mod/storage/copies/judge.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";

interface Replica {
  readonly copies: JudgedCopies;
  readonly version: number;
}

/** A node, and the content of its configuration replica. */
interface Node {
  readonly host: DrbdHost;
  life: number;
  known: Replica;
}

/** A change that a node has proposed, and that a majority has not answered yet. */
interface Change {
  readonly by: Node;
  readonly life: number;
  readonly expect: number;
  readonly next: JudgedCopies;
  /** What the node tells DRBD once this is stored; true: it may begin to copy. */
  readonly answer: CopyAnswer | true | null;
}

/** Two hosts, the link between them, and what a majority has stored. */
export class WeakCluster {
  readonly #prng: Prng;
  readonly #hasMeddler: boolean;
  readonly #pair: DrbdPair;
  readonly #nodes: readonly [Node, Node];
  #line = true;
  #stored: Replica;
  #changes: Change[] = [];
  #now = 1;

  /** `hasMeddler`: DRBD's own commands are also run, bypassing pentad. */
  constructor(prng: Prng, hasMeddler: boolean) {
    this.#hasMeddler = hasMeddler;
    this.#prng = prng;
    this.#pair = new DrbdPair({
      names: ["a", "b"],
      canSend: () => this.#line,
      pickFirst: (hosts) => prng.pick(hosts) ?? hosts[0],
      onDamage: (what) => assert.fail(what),
    });
    const copies = replicatedDisk(["a", "b"]);
    const known = this.#stored = { copies, version: 1 };
    const [first, second] = this.#pair.hosts;
    this.#nodes = [{ host: first, life: 1, known }, { host: second, life: 1, known }];
  }

  get seen(): DrbdPair["seen"] {
    return this.#pair.seen;
  }

  /** Performs one random step, anywhere. */
  step(): void {
    this.#now++;
    const node = this.#prng.pick(this.#nodes) ?? this.#nodes[0];
    const { host } = node;
    const pair = this.#pair;
    const events = [
      () => pair.write(host),
      () => pair.write(host),
      () => pair.notice(host),
      () => pair.notice(host),
      () => this.#ask(node),
      () => this.#ask(node),
      () => this.#look(node),
      () => this.#look(node),
      () => this.#decide(),
      () => this.#decide(),
      () => this.#learn(node),
      () => this.#connect(host),
      () => this.#connect(host),
      () => pair.synchronize(host),
      () => pair.synchronize(host),
      () => this.#promote(host),
      () => pair.demote(host),
      () => this.#flip(),
      () => this.#power(node),
      () => pair.disconnect(host),
      () => this.#prng.chance(0.1) && pair.failDisk(host),
    ];
    this.#prng.pick(events)?.();
  }

  /**
   * Repairs everything, and lets the hosts do their work; returns whether a writer can continue. An
   * administrator has to decide only if a disk failed while the other copy was old.
   */
  recovers(): boolean {
    this.#line = true;
    for (const node of this.#nodes) {
      if (!node.host.isUp) this.#power(node);
    }
    for (let round = 0; round < 400; round++) {
      const node = this.#prng.pick(this.#nodes) ?? this.#nodes[0];
      this.#pair.notice(node.host);
      this.#learn(node);
      this.#ask(node);
      this.#decide();
      this.#connect(node.host);
      this.#pair.synchronize(node.host);
      this.#look(node);
      if (round > 200) this.#promote(node.host);
    }
    const { hosts, isWiped } = this.#pair;
    const isLost = isWiped && hosts.every(({ own }) => own !== "UpToDate");
    return isLost || hosts.some(({ isPrimary, isFrozen }) => isPrimary && !isFrozen);
  }

  #ask(node: Node): void {
    const { host, known: { copies, version } } = node;
    if (!host.isUp) return;
    const [self, now] = [host.name, this.#now];
    const { target } = this.#pair;
    const { first, answer } = host.isAsking
      ? judgeAlone(copies, { self, isWriter: host.isPrimary, now })
      : host.mayCopy === false && target !== null
      ? judgeResync(copies, { self, target: target.name, now })
      : { first: null, answer: null };
    if (first === null) {
      // A node refuses only on the basis of a record that a majority has just confirmed.
      const isNewest = version === this.#stored.version;
      return answer === null || !isNewest ? undefined : this.#answer(host, answer);
    }
    this.#propose(node, first, answer);
  }

  #look(node: Node): void {
    const { host, known: { copies } } = node;
    // The daemon may be slow, while DRBD continues.
    if (!host.isUp || this.#prng.chance(0.8)) return;
    const view = {
      isConnected: host.isConnected && host.mayCopy === null,
      own: host.own,
      peer: host.peer,
    };
    const next = copiesSeen(copies, host.name, view, this.#now);
    if (next !== null) this.#propose(node, next, null);
  }

  #propose(by: Node, next: JudgedCopies, answer: Change["answer"]): void {
    this.#changes.push({ by, life: by.life, expect: by.known.version, next, answer });
  }

  /** A majority answers one of the pending changes, in any order. */
  #decide(): void {
    const [change] = this.#changes.splice(this.#prng.between(0, this.#changes.length), 1);
    if (change === undefined) return;
    const { by, life, expect, next, answer } = change;
    if (expect !== this.#stored.version) return;
    this.#stored = { copies: next, version: expect + 1 };
    const isHeard = by.host.isUp && by.life === life && this.#prng.chance(0.8);
    if (isHeard && answer !== null) this.#answer(by.host, answer);
  }

  #learn(node: Node): void {
    if (node.host.isUp) node.known = this.#stored;
  }

  /** DRBD gets the exit status of its handler. */
  #answer(host: DrbdHost, answer: CopyAnswer | true): void {
    if (answer === true) this.#pair.allowCopy(host);
    else this.#pair.answer(host, answer);
  }

  #promote(host: DrbdHost): void {
    const isAllowed = !host.isConnected ||
      judgePromotion(this.#stored.copies, host.name, null) === true;
    if (isAllowed || (this.#hasMeddler && this.#prng.chance(0.1))) this.#pair.promote(host);
  }

  #connect(host: DrbdHost): void {
    for (const each of this.#pair.hosts) each.isStandAlone = false;
    this.#pair.connect(host);
  }

  #flip(): void {
    this.#line = !this.#line || this.#prng.chance(0.7);
  }

  #power(node: Node): void {
    const { host } = node;
    if (host.isUp && this.#prng.chance(0.7)) return;
    if (host.isUp) return this.#pair.powerOff(host);
    node.life++;
    this.#pair.powerOn(host);
  }
}
