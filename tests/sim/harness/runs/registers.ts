/**
 * Clients whose operations are recorded with the times of call and return, so that a checker
 * (`tests/linear`) can look for an order that explains all answers. The clients read files after a
 * barrier (`read=quorum`), write them with or without a condition, remove them conditionally, and
 * create, remove and list names.
 *
 * @module
 */
import { decodeText, encodeText } from "../../../../mod/base/codec/bytes.ts";
import { requestId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Fact, Operation, Outcome, Transaction } from "../../../../mod/streams.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";

/** How long a client waits for an answer before it asks another node. */
const PATIENCE_MS = 6000;
/** The longest pause between an answer and the next operation. */
const PAUSE_MS_MAX = 1200;
/**
 * Time from the start of the clients until they stop issuing operations. It is short, so that the
 * linearizability checker can cope with all the recorded operations.
 */
const WINDOW_MS = 12_000;
/** Files that serve as registers: clients read and write their content. */
const FILES = ["x0", "x1"] as const;
/** Names of files that clients only create, remove and list. */
const NAMES = ["l0", "l1", "l2"] as const;
/**
 * The {@link Recorded.key} of operations that create, remove or list files, rather than access
 * their content.
 */
export const NAMES_KEY = "names";

/**
 * The operation that a client requested. Each value is written only once, so it identifies its
 * write. If `expect` is null, the file must not exist.
 */
export type RecordedInput =
  | { readonly op: "read" }
  | { readonly op: "write"; readonly value: string }
  | { readonly op: "swap"; readonly expect: string | null; readonly value: string }
  | { readonly op: "remove"; readonly expect: string }
  | { readonly op: "list" }
  | { readonly op: "make" | "unmake"; readonly name: string };

/** The answer to a client's operation. If `value` is null, the file does not exist. */
export type RecordedOutput =
  | { readonly value: string | null }
  | { readonly names: readonly string[] }
  | { readonly done: boolean };

/**
 * One operation on the file `key`, or, if `key` is {@link NAMES_KEY}, on file names. All times are
 * virtual.
 */
export interface Recorded {
  readonly key: string;
  readonly input: RecordedInput;
  /** The answer; null if the outcome can no longer be known. */
  readonly output: RecordedOutput | null;
  readonly called: number;
  /** When the client got the answer; Infinity if `output` is null. */
  readonly returned: number;
}

interface Session {
  key: string;
  input: RecordedInput | null;
  called: number;
  /** The write that is requested; null for an operation that only reads. */
  transaction: Transaction | null;
  node: SimNode | null;
  tag: string;
  /**
   * When the client last sent a request; if the client is idle, the earliest time for its next
   * operation.
   */
  since: number;
}

export class Registers {
  readonly history: Recorded[] = [];
  readonly #cluster: SimCluster;
  readonly #prng: Prng;
  readonly #sessions: readonly Session[];
  readonly #waiting = new Map<string, Session>();
  #end: number;
  #tags = 0;
  #values = 0;

  /** Creates `count` clients; all of them start at the virtual time `from`. */
  constructor(cluster: SimCluster, count: number, from: number) {
    this.#cluster = cluster;
    this.#prng = cluster.world.prng("registers");
    this.#end = from + WINDOW_MS;
    this.#sessions = Array.from({ length: count }, () => ({
      ...{ key: "", input: null, called: 0, transaction: null, node: null, tag: "", since: from },
    }));
  }

  /** Makes idle clients start an operation; clients that have waited too long ask another node. */
  nudge(): void {
    const { now } = this.#cluster.world;
    for (const each of this.#sessions) {
      const late = now - each.since > PATIENCE_MS;
      if (each.input === null) {
        if (now >= each.since && now < this.#end) this.#begin(each);
      } else if (each.node === null || each.node.runtime === null || late) this.#again(each);
    }
  }

  /** Keeps the clients from starting new operations. */
  calm(): void {
    this.#end = -Infinity;
  }

  /** Number of clients that are still waiting for a final answer. */
  open(): number {
    return this.#sessions.filter(({ input }) => input !== null).length;
  }

  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact !== "config.outcome" && fact.fact !== "config.barrier") return;
    const key = `${node.id} ${fact.tag}`;
    const each = this.#waiting.get(key);
    if (each === undefined) return;
    this.#waiting.delete(key);
    if (each.tag !== fact.tag || each.node !== node) return;
    each.node = null;
    if (fact.fact === "config.outcome") return this.#onOutcome(each, fact.outcome);
    // A read is valid only if the node has confirmed with a majority that it is up to date (a
    // barrier). Otherwise the client retries.
    if (fact.ok) this.#done(each, this.#look(node, each.key));
  }

  #begin(each: Session): void {
    const node = this.#anyone();
    if (node === undefined) return;
    each.called = this.#cluster.world.now;
    each.transaction = null;
    const kind = this.#prng.between(0, 5);
    if (this.#prng.chance(0.3)) this.#drawNames(each, node, kind);
    else this.#drawFile(each, node, kind);
    this.#ask(each, node);
  }

  #drawFile(each: Session, node: SimNode, kind: number): void {
    const path = this.#prng.pick(FILES) ?? FILES[0];
    const { config } = node.runtime?.node ?? {};
    const version = config?.stat(path)?.version ?? 0;
    const bytes = config?.read(path) ?? null;
    const before = bytes === null ? null : decodeText(bytes);
    each.key = path;
    if (kind < 2) return void (each.input = { op: "read" });
    if (kind === 2 && before !== null) {
      each.input = { op: "remove", expect: before };
      return this.#propose(each, node, [{ op: "remove", path }], [{ path, version }]);
    }
    const value = `v${++this.#values}`;
    const data = encodeText(value);
    const write: Operation[] = [
      before === null ? { op: "create", path } : { op: "truncate", path, size: 0 },
      { op: "write", path, offset: 0, data },
    ];
    const blind = kind === 5;
    each.input = blind ? { op: "write", value } : { op: "swap", expect: before, value };
    this.#propose(each, node, write, blind ? [] : [{ path, version }]);
  }

  #drawNames(each: Session, node: SimNode, kind: number): void {
    const name = this.#prng.pick(NAMES) ?? NAMES[0];
    each.key = NAMES_KEY;
    if (kind < 2) return void (each.input = { op: "list" });
    each.input = { op: kind < 4 ? "make" : "unmake", name };
    this.#propose(each, node, [{ op: kind < 4 ? "create" : "remove", path: name }], []);
  }

  #propose(
    each: Session,
    node: SimNode,
    operations: readonly Operation[],
    expect: Transaction["expect"],
  ): void {
    const half = () => this.#prng.u32().toString(16).padStart(8, "0");
    each.transaction = {
      request: requestId(half() + half()),
      base: Math.max(1, node.runtime?.node.config.view().applied ?? 1),
      ...{ expect, operations, author: "sim", reason: "", time: 0 },
    };
  }

  #again(each: Session): void {
    const node = this.#anyone();
    each.node = null;
    if (node !== undefined) this.#ask(each, node);
  }

  #ask(each: Session, node: SimNode): void {
    each.node = node;
    each.since = this.#cluster.world.now;
    each.tag = `linear:${++this.#tags}`;
    this.#waiting.set(`${node.id} ${each.tag}`, each);
    const { tag, transaction } = each;
    node.runtime?.request(
      transaction === null
        ? { request: "config.barrier", tag }
        : { request: "config.propose", tag, transaction },
    );
  }

  #onOutcome(each: Session, outcome: Outcome): void {
    if (outcome.ok) return this.#done(each, { done: true });
    const { code } = outcome.problem;
    // The cluster no longer keeps this request's outcome, so it is unknown whether it was applied.
    if (code === "config.expired-request") return this.#done(each, null);
    const refused = code === "config.version-mismatch" || code === "config.exists" ||
      code === "config.not-found";
    // Without a final answer the client retries the same request.
    if (!refused) return;
    // An unconditional write is refused only if the file was created or removed after the client
    // had checked whether the file exists.
    if (each.input?.op === "write") this.#rest(each);
    else this.#done(each, { done: false });
  }

  #done(each: Session, output: RecordedOutput | null): void {
    const { key, input, called } = each;
    const returned = output === null ? Infinity : this.#cluster.world.now;
    if (input !== null) this.history.push({ key, input, output, called, returned });
    this.#rest(each);
  }

  #rest(each: Session): void {
    each.input = null;
    each.since = this.#cluster.world.now + this.#prng.between(1, PAUSE_MS_MAX);
  }

  #look(node: SimNode, key: string): RecordedOutput {
    const config = node.runtime?.node.config;
    if (key === NAMES_KEY) {
      return { names: NAMES.filter((name) => (config?.stat(name) ?? null) !== null) };
    }
    const bytes = config?.read(key) ?? null;
    return { value: bytes === null ? null : decodeText(bytes) };
  }

  #anyone(): SimNode | undefined {
    return this.#prng.pick(this.#cluster.all.filter((each) => each.runtime !== null));
  }
}
