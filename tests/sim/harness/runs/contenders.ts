/**
 * Clients that compete for the same files. Each reads a number from a file and writes the next one,
 * on condition that the file still has the version that it read. At the end the number must equal
 * the number of acknowledged writes, whatever the cluster went through: an ignored condition loses
 * a write, and a retry that is applied twice adds one.
 *
 * @module
 */
import { decodeText, encodeText } from "../../../../mod/base/codec/bytes.ts";
import { type RequestId, requestId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Fact, Outcome, Transaction } from "../../../../mod/streams.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";

/** How long a client waits for an answer before it asks another node. */
const PATIENCE_MS = 6000;
/**
 * Maximum time that a client pauses after an answer before it may start its next write.
 */
const PAUSE_MS_MAX = 200;
const FILES = ["n0", "n1"] as const;

interface Contender {
  readonly path: string;
  /** The current write, which a retry resends unchanged; null between two writes. */
  transaction: Transaction | null;
  node: SimNode | null;
  tag: string;
  /** Time of the last request; between two writes, the earliest time of the next one. */
  since: number;
  /** True once the client has been told not to start any new writes. */
  resting: boolean;
}

export class Contenders {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #prng: Prng;
  readonly #all: Contender[];
  readonly #waiting = new Map<string, Contender>();
  readonly #counted = new Map<string, number>();
  #tags = 0;

  constructor(cluster: SimCluster, checks: Checks, count: number) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#prng = cluster.world.prng("contenders");
    this.#all = Array.from({ length: count }, (_, at) => ({
      path: FILES[at % FILES.length] ?? "n0",
      ...{ transaction: null, node: null, tag: "", since: 0, resting: false },
    }));
  }

  /** Makes idle clients start a write; clients that have waited too long ask another node. */
  nudge(): void {
    for (const each of this.#all) {
      const late = this.#cluster.world.now - each.since > PATIENCE_MS;
      if (each.transaction === null) {
        if (this.#cluster.world.now >= each.since) this.#begin(each);
      } else if (each.node === null || each.node.runtime === null || late) this.#ask(each);
    }
  }

  /** Keeps the clients from starting new writes. */
  calm(): void {
    for (const each of this.#all) each.resting = true;
  }

  /** Number of clients that are still waiting for a final answer. */
  open(): number {
    return this.#all.filter(({ transaction }) => transaction !== null).length;
  }

  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact !== "config.outcome") return;
    const key = `${node.id} ${fact.tag}`;
    const each = this.#waiting.get(key);
    this.#waiting.delete(key);
    if (each?.tag === fact.tag && each.node === node) this.#onAnswer(each, fact.outcome);
  }

  /**
   * Checks, at the end of a run, that on every node the number in each file equals the number of
   * acknowledged writes.
   */
  verify(): void {
    for (const node of this.#cluster.nodes) {
      for (const path of FILES) {
        const { number } = numberAt(node, path);
        const counted = this.#counted.get(path) ?? 0;
        if (number === counted) continue;
        const what =
          `${node.name}: "${path}" is ${number}, but ${counted} writes were acknowledged`;
        this.#checks.fail("the condition of a write is checked when the write is applied", what);
      }
    }
  }

  #begin(each: Contender): void {
    const node = this.#anyone();
    if (each.resting || node === undefined) return;
    const { path } = each;
    const { number, version } = numberAt(node, path);
    const data = encodeText(String(number + 1));
    each.transaction = {
      request: this.#id(),
      base: Math.max(1, node.runtime?.node.config.view().applied ?? 1),
      expect: [{ path, version }],
      operations: [
        version === 0 ? { op: "create", path } : { op: "truncate", path, size: 0 },
        { op: "write", path, offset: 0, data },
      ],
      ...{ author: "sim", reason: "", time: 0 },
    };
    this.#ask(each);
  }

  #ask(each: Contender): void {
    const node = this.#anyone();
    each.node = node ?? null;
    each.since = this.#cluster.world.now;
    if (node === undefined || each.transaction === null) return;
    each.tag = `count:${++this.#tags}`;
    this.#waiting.set(`${node.id} ${each.tag}`, each);
    const { tag, transaction } = each;
    node.runtime?.request({ request: "config.propose", tag, transaction });
  }

  #onAnswer(each: Contender, outcome: Outcome): void {
    each.node = null;
    // Without a final answer the client retries the same request.
    const final = outcome.ok || outcome.problem.code === "config.version-mismatch" ||
      outcome.problem.code === "config.exists";
    if (!final) return;
    if (outcome.ok) this.#counted.set(each.path, (this.#counted.get(each.path) ?? 0) + 1);
    each.transaction = null;
    each.since = this.#cluster.world.now + this.#prng.between(1, PAUSE_MS_MAX);
  }

  #anyone(): SimNode | undefined {
    return this.#prng.pick(this.#cluster.all.filter((each) => each.runtime !== null));
  }

  #id(): RequestId {
    const half = () => this.#prng.u32().toString(16).padStart(8, "0");
    return requestId(half() + half());
  }
}

function numberAt(node: SimNode, path: string): { number: number; version: number } {
  const config = node.runtime?.node.config;
  const bytes = config?.read(path) ?? null;
  const version = config?.stat(path)?.version ?? 0;
  return { number: bytes === null ? 0 : Number(decodeText(bytes)), version };
}
