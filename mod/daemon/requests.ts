/**
 * Passes the requests of the API to a running member. Each request gets a tag and is sent to the
 * node as an event; the outcome comes back as a notification (a `Fact`) with the same tag.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { assert } from "../base/assert.ts";
import { toHex } from "../base/codec/bytes.ts";
import { nameOf } from "../base/cluster/cluster.ts";
import { type NodeId, nodeId, requestId } from "../base/id.ts";
import {
  clauseOf,
  type Problem,
  type ProblemCode,
  ProblemError,
  PROBLEMS,
} from "../base/problem/problem.ts";
import type { VerifyReport } from "../base/cluster/verify_report.ts";
import { ShortLivedMap } from "../base/short_lived_map.ts";
import { timingOf } from "../base/timing.ts";
import { streamItems } from "../api/http/listing.ts";
import type { ChangeRequest, TreeEntry } from "../api/node/running_node.ts";
import { randomBytes } from "../host/linux/system/random.ts";
import { checkClientWrite, recordsWritten, refuseUnreadable } from "../operations/record_writes.ts";
import type { NodeRuntime } from "../runtime/mod.ts";
import type { Fact, Outcome, Proposal, Request, SpecChange, Tag, Transaction } from "../streams.ts";

/** Maximum number of API requests that may be waiting at the same time. */
const WAITING_MAX = 1024;

/**
 * Time limit for verifying the database. A database of the maximum size takes less, even on a slow
 * disk.
 */
const VERIFY_MS = 10 * 60_000;

/**
 * Maximum number of attempts at a change that is refused because an earlier change is still in
 * progress, or has not yet reached a member that must know about it.
 */
const BUSY_TRIES = 100;
/** Pause between attempts to change the membership. */
const BUSY_MS = 100;

/** A request that is waiting for its outcome. */
interface Waiting {
  readonly done: (fact: Fact) => void;
  readonly late: (why: ProblemError) => void;
  /** What the client is told if the node stops before it answers. */
  readonly stopped: ProblemCode;
  /** Deadline, as a `performance.now()` value. */
  readonly until: number;
}

/** How often to check for waiting requests that have passed their deadline. */
const LOOK_MS = 1000;

/** Sends API requests to the runtime and waits for their outcomes. */
export class NodeRequests {
  readonly #runtime: NodeRuntime;
  readonly #onReboot: () => void;
  readonly #waiting = new ShortLivedMap<Tag, Waiting>();
  /** Writes received in this turn of the event loop; they are proposed together when it ends. */
  #gathered: Proposal[] = [];
  /**
   * True if the last writes were proposed together. Their clients are answered together, so the
   * first one to return is followed by the others.
   */
  #wasGroup = false;
  #next = 1;
  #looking: ReturnType<typeof setTimeout> | undefined;
  /** Why the node no longer answers requests; null while it does. */
  #failure: Problem | null = null;
  #writeFault: Problem | null = null;

  /** Called when one of pentad's own services tries to store a record that does not parse. */
  onBadRecord: (problem: Problem) => void = () => {};

  /** `onReboot` is called when the host must reboot. */
  constructor(runtime: NodeRuntime, onReboot: () => void) {
    this.#runtime = runtime;
    this.#onReboot = onReboot;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact === "ha.reboot") return this.#onReboot();
    if (!("tag" in fact)) return;
    const waiting = this.#waiting.get(fact.tag);
    if (waiting === undefined) return;
    this.#waiting.delete(fact.tag);
    waiting.done(fact);
  }

  /** Fails all waiting requests, because the node is stopping. */
  stop(): void {
    for (const { late, stopped } of this.#waiting.values()) {
      late(new ProblemError(stopped, "the daemon is stopping"));
    }
    this.#waiting.clear();
    clearTimeout(this.#looking);
  }

  /**
   * Fails all waiting and future requests, because the node has failed and will answer none. A
   * waiting write may already have reached the other nodes, so its outcome is reported as unknown.
   */
  fail(failure: Problem): void {
    this.#failure = failure;
    this.refuseWrites(failure);
    for (const { late } of this.#waiting.values()) {
      late(new ProblemError(failure.code, failure.why));
    }
    this.#waiting.clear();
  }

  /** Refuses writes until it is called with null. Those that wait end with an unknown outcome. */
  refuseWrites(fault: Problem | null): void {
    this.#writeFault = fault;
    if (fault === null) return;

    const { code } = fault;
    const why = `this node failed during the write, which may still take effect: ` +
      `${clauseOf(PROBLEMS[code].title)} (${code})`;
    for (const [tag, { late, stopped }] of this.#waiting.entries()) {
      if (stopped !== "config.unknown-outcome") continue;
      this.#waiting.delete(tag);
      late(new ProblemError(stopped, why));
    }
  }

  /** Like {@link change}, for a client: it may not revive an old copy, or remove a record in use. */
  changeForClient(ask: ChangeRequest): Promise<Outcome> {
    const verdict = checkClientWrite(this.#runtime.node.config, ask);
    if ("problem" in verdict) return Promise.resolve({ ok: false, problem: verdict.problem });
    return this.change({ ...ask, expect: verdict.expect });
  }

  /** Proposes a transaction and waits for its outcome. Never stores a record that does not parse. */
  async change(ask: ChangeRequest): Promise<Outcome> {
    const core = this.#runtime.node;
    const problem = refuseUnreadable(recordsWritten(core.config, ask.operations));
    if (problem !== null) {
      this.onBadRecord(problem);
      return { ok: false, problem };
    }
    const self = nameOf(this.#runtime.spec, this.#runtime.self);
    const transaction: Transaction = {
      request: requestId(ask.request ?? toHex(randomBytes(8))),
      base: core.config.applied,
      expect: ask.expect,
      operations: ask.operations,
      author: `${ask.author}@${self}`,
      reason: ask.reason,
      time: Math.floor(Date.now() / 1000),
    };
    const propose = (tag: Tag) => this.#propose(tag, transaction);
    return this.#outcomeIn(await this.#wait(propose, "config.unknown-outcome"));
  }

  /**
   * Proposes a write, immediately if it seems to be the only one. Otherwise all writes that arrive
   * in one turn of the event loop are proposed together: the log, the disk and the peers handle
   * them as one, at little extra cost.
   */
  #propose(tag: Tag, transaction: Transaction): void {
    if (this.#waiting.size === 1 && !this.#wasGroup) {
      return this.#runtime.request({ request: "config.propose", tag, transaction });
    }
    this.#gathered.push({ tag, transaction });
    if (this.#gathered.length > 1) return;
    setImmediate(() => {
      const proposals = this.#gathered.splice(0);
      this.#wasGroup = proposals.length > 1;
      this.#runtime.request({ request: "config.propose-all", proposals });
    });
  }

  /**
   * Changes the cluster spec and waits for the outcome; retries while another change is in
   * progress. `check` runs before each attempt, and throws if the change must not be made any more.
   */
  async changeSpec(change: SpecChange, check?: () => Promise<void>): Promise<void> {
    for (let tries = 1;; tries++) {
      // deno-lint-ignore no-await-in-loop -- the caller's check must run again before each attempt
      await check?.();
      // deno-lint-ignore no-await-in-loop -- each attempt repeats the same change
      const outcome = await this.#outcome((tag) => (
        this.#runtime.request({ request: "config.change-spec", tag, change })
      ));
      if (outcome.ok) return;
      const { code, why } = outcome.problem;
      if (code !== "config.membership-busy" || tries >= BUSY_TRIES) {
        throw new ProblemError(code, why);
      }
      // deno-lint-ignore no-await-in-loop -- pauses before the next attempt
      await new Promise((done) => setTimeout(done, BUSY_MS));
    }
  }

  /** Waits until this node has applied everything that was committed before the call. */
  async barrier(): Promise<void> {
    const fact = await this.ask((tag) => ({ request: "config.barrier", tag }));
    if (fact.fact === "config.barrier" && fact.ok) return;
    throw new ProblemError("config.no-quorum", "no majority confirmed the read");
  }

  /** Reads back and verifies the node's whole database on disk. */
  async verify(): Promise<VerifyReport> {
    const fact = await this.ask((tag) => ({ request: "config.verify", tag }), VERIFY_MS);
    assert(fact.fact === "config.verified", "A verification returns a report");
    if (fact.report === null) {
      throw new ProblemError("api.busy", "the database is busy, or is being closed");
    }
    return fact.report;
  }

  /**
   * Records that an administrator has confirmed that a node is dead. `name` is the name or number
   * of a member or a former member.
   */
  async confirmDead(name: string, by: string): Promise<void> {
    const author = `${by}@${nameOf(this.#runtime.spec, this.#runtime.self)}`;
    const node = this.#formerOf(name) ?? this.idOf(name);
    for (let tries = 1;; tries++) {
      // deno-lint-ignore no-await-in-loop -- retries after another command was committed first
      const outcome = await this.#outcome((tag) => (
        this.#runtime.request({ request: "ha.confirm-dead", tag, node, author })
      ));
      if (outcome.ok) return;
      const { code, why } = outcome.problem;
      if (code !== "config.version-mismatch" || tries >= BUSY_TRIES) {
        throw new ProblemError(code, why);
      }
    }
  }

  /** Returns the id of the member with this name. */
  idOf(name: string): NodeId {
    const member = this.#runtime.spec.members.find((each) => each.name === name);
    if (member !== undefined) return nodeId(member.id);
    const names = this.#runtime.spec.members.map((each) => each.name).join(", ");
    throw new ProblemError(
      "ha.no-such-node",
      `"${name}" is not a node of this cluster; its nodes are ${names}`,
    );
  }

  /**
   * Returns the id of a node that is no longer a member but may still run resources; null if there
   * is no such node.
   */
  #formerOf(name: string): NodeId | null {
    const { spec, node } = this.#runtime;
    if (spec.members.some((each) => each.name === name)) return null;
    const { out, nodes } = node.ha.view();
    const known = [...out, ...nodes.map((each) => ({ node: each.node, name: "" }))];
    const found = known.find((each) => each.name === name) ??
      known.find((each) => String(each.node) === name);
    return found?.node ?? null;
  }

  entry(path: string): TreeEntry | null {
    const found = this.#runtime.node.config.stat(path);
    if (found === null) return null;
    return { ...found, path, writer: nameOf(this.#runtime.spec, found.writer) };
  }

  list(path: string): readonly TreeEntry[] | null {
    const found = this.#runtime.node.config.list(path);
    return found && found.map((entry) => ({
      ...entry,
      writer: nameOf(this.#runtime.spec, entry.writer),
    }));
  }

  /**
   * Streams the current entries of a directory, in no particular order; null if there is no such
   * directory.
   */
  listing(path: string): ReadableStream<Uint8Array> | null {
    const { spec, node: { config } } = this.#runtime;
    const found = config.listing(path);
    if (found === null) return null;
    const entries = Iterator.from(found);
    return streamItems(
      entries.map((entry) => ({ ...entry, writer: nameOf(spec, entry.writer) })),
    );
  }

  async #outcome(ask: (tag: Tag) => void): Promise<Outcome> {
    return this.#outcomeIn(await this.#wait(ask, "config.unknown-outcome"));
  }

  #outcomeIn(fact: Fact): Outcome {
    assert(fact.fact === "config.outcome", "A proposal returns an outcome");
    const { outcome } = fact;
    const lacks = !outcome.ok && outcome.problem.code === "config.no-quorum";
    if (!lacks || !this.#runtime.node.config.view().removed) return outcome;
    // Report that this node was removed rather than that it lacks a quorum, because it will not
    // regain one when other nodes come back.
    return { ok: false, problem: { ...outcome.problem, code: "join.removed" } };
  }

  /** Sends a request to the node and waits for the reply, a `Fact` with the same tag. */
  ask(make: (tag: Tag) => Request, longMs?: number): Promise<Fact> {
    return this.#wait((tag) => this.#runtime.request(make(tag)), "node.stopped", longMs);
  }

  #wait(ask: (tag: Tag) => void, stopped: ProblemCode, longMs?: number): Promise<Fact> {
    // A command that retries, or has several steps, can get here after the node has failed.
    const isWrite = stopped === "config.unknown-outcome";
    const failure = this.#failure ?? (isWrite ? this.#writeFault : null);
    if (failure) throw new ProblemError(failure.code, failure.why);
    if (this.#waiting.size >= WAITING_MAX) {
      throw new ProblemError("api.busy", `${WAITING_MAX} requests are already waiting`);
    }
    const tag = this.#tag();
    // The node itself answers every request within the profile's `proposeMs`. The longer timeout
    // here only keeps a bug from blocking a caller forever.
    const limitMs = longMs ?? 2 * timingOf(this.#runtime.spec.profile).proposeMs;
    return new Promise((done, late) => {
      this.#waiting.set(tag, { done, late, stopped, until: performance.now() + limitMs });
      this.#looking ??= setTimeout(() => this.#look(), LOOK_MS);
      try {
        ask(tag);
      } catch (error) {
        // An exception while handling the request leaves the node unable to continue. Failing only
        // this request would leave the daemon running without a working node, so raise an unhandled
        // rejection, which terminates the process.
        void Promise.reject(error);
      }
    });
  }

  /**
   * Fails waiting requests that have passed their deadline. One timer serves all requests; it
   * usually finds none that is late.
   */
  #look(): void {
    const now = performance.now();
    for (const [tag, { late, until }] of this.#waiting.entries()) {
      if (now < until) continue;
      this.#waiting.delete(tag);
      late(new ProblemError("node.timeout", "the node did not answer in time"));
    }
    const more = this.#waiting.size > 0;
    this.#looking = more ? setTimeout(() => this.#look(), LOOK_MS) : undefined;
  }

  #tag(): Tag {
    return `api:${this.#next++}`;
  }
}
