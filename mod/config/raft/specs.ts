/**
 * The cluster specs in the log, and which of them are in force. A cluster spec is what Raft calls a
 * configuration: members, votes and witness. The newest one takes effect as soon as it is in the
 * log, committed or not (Ongaro's dissertation, 4.1). While a change of several votes is not known
 * to be committed, the spec before it stays in force too (`raft/quorum.ts`).
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { type ClusterSpec, haveSameVotes, memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import type { StoredEntry, StoredSpec } from "../../host/ports.ts";
import { needsBoth } from "./quorum.ts";
import { decodeEntry, encodeEntry, mayDescribe } from "../wire/messages.ts";

/** A cluster spec and its position in the log. */
export interface SpecAt {
  readonly spec: ClusterSpec;
  readonly index: number;
  /** Highest node id ever assigned. */
  readonly highest: number;
  /**
   * True if one node adopted this spec alone on an administrator's command, without asking any
   * other voter (`force_single.ts`).
   */
  readonly forced: boolean;
}

/** A cluster spec from the seal file, which is kept beside the database and survives its loss. */
export interface LostSpec {
  readonly at: SpecAt;
  /** True if this spec was known to be committed, and the log held no newer one. */
  readonly settled: boolean;
}

/** All cluster specs that the log holds. */
export class Specs {
  #all: SpecAt[];
  /**
   * Index of the last log entry at startup. It is not known yet which of the entries up to this
   * index are committed.
   */
  #inherited: number;
  /**
   * The cluster spec that this node had before it lost its data. It stays in force until the log
   * has been restored up to that spec.
   */
  #lost: LostSpec | null = null;

  constructor(first: SpecAt, inherited: number) {
    this.#all = [first];
    this.#inherited = inherited;
  }

  /** The newest spec that this node knows. */
  get newest(): SpecAt {
    const newest = this.#all.at(-1);
    assert(newest !== undefined, "There is always a cluster spec");
    return this.#newer(newest);
  }

  /**
   * Called when the log was lost: the spec from before the loss is in force until the log holds a
   * newer one. Pass null once the log is complete again.
   */
  setLost(lost: LostSpec | null): void {
    this.#lost = lost;
  }

  /** True if the newest spec is known to be committed. */
  isSettled(commit: number): boolean {
    const { newest } = this;
    return newest === this.#lost?.at ? this.#lost.settled : newest.index <= commit;
  }

  get #oldest(): SpecAt {
    const [oldest] = this.#all;
    assert(oldest !== undefined, "There is always a cluster spec");
    return oldest;
  }

  #newer(found: SpecAt): SpecAt {
    return this.#lost !== null && this.#lost.at.index >= found.index ? this.#lost.at : found;
  }

  /**
   * The newest committed cluster spec. Entries that were in the log at startup are treated as
   * committed: they might have been committed without this node's knowledge, and counting votes
   * under an outdated spec could then yield a false majority.
   */
  committed(commit: number): SpecAt {
    return this.#newer(this.before(Math.max(commit, this.#inherited)));
  }

  /**
   * The cluster spec in force after the entry at `index`, which must not precede the last compacted
   * entry.
   */
  before(index: number): SpecAt {
    const last = this.#all.at(-1);
    if (last !== undefined && last.index <= index) return last;
    const found = this.#all.findLast((each) => each.index <= index);
    assert(found !== undefined, "The cluster spec at the log's base is kept");
    return found;
  }

  /** The cluster specs whose voters must each form a majority for a decision, newest last. */
  inForce(commit: number): readonly ClusterSpec[] {
    const [before, newest] = [this.#all.at(-2), this.#all.at(-1)];
    const single = before === undefined || newest === undefined;
    if (single || this.newest === this.#lost?.at) return [this.newest.spec];
    const isOpen = newest.index > commit && !newest.forced && needsBoth(before.spec, newest.spec);
    return isOpen ? [before.spec, newest.spec] : [newest.spec];
  }

  /**
   * Log index of the newest cluster spec that changed who has a vote; if the log holds none, index
   * of the oldest spec.
   */
  get votesIndex(): number {
    const isTurn = ({ spec }: SpecAt, at: number) => {
      const before = this.#all[at - 1];
      return before === undefined || !haveSameVotes(before.spec, spec);
    };
    return this.#all.findLast((each, at) => isTurn(each, at))?.index ?? 0;
  }

  /**
   * Returns the cluster specs in the log that other nodes might be using instead of
   * {@link committed}. The list is empty unless two of these specs could have disjoint majorities,
   * which is possible when one change affects several votes, or when several changes are under way.
   */
  open(commit: number): readonly ClusterSpec[] {
    if (this.newest.index <= commit || this.#lost !== null) return [];
    const told = this.committed(commit);
    const known = this.#all.findLastIndex((each) => each.index <= commit);
    const chain = this.#all.slice(Math.max(0, known));
    const [first, second, ...more] = chain;
    if (first === undefined || second === undefined || chain.some(({ forced }) => forced)) {
      return [];
    }
    if (more.length === 0 && !needsBoth(first.spec, second.spec)) return [];
    return chain.filter((each) => each !== told).map(({ spec }) => spec);
  }

  /** True if a node has a vote in any spec that this node believes may still be in force. */
  mayHaveVote(node: NodeId, commit: number): boolean {
    const known = this.#all.findLastIndex((each) => each.index <= commit);
    return this.#all.slice(Math.max(0, known)).some(({ spec }) =>
      memberOf(spec, node)?.role === "voter"
    );
  }

  /** The members that the newest spec removed, and that must be told about their removal. */
  get removedLast(): readonly NodeId[] {
    const [before, newest] = this.#all.slice(-2);
    if (before === undefined || newest === undefined || newest.forced) return [];
    return before.spec.members.map(({ id }) => id).filter((id) => !memberOf(newest.spec, id));
  }

  /**
   * The cluster spec that proves that a node was permanently removed; null if there is none.
   * Node ids are never reused, so an id that was once assigned, but that no member has now, belongs
   * to a former member. Only a spec that is known to be committed, or that an administrator forced,
   * is proof of that.
   */
  outBy(node: NodeId, commit: number): SpecAt | null {
    const sure = this.#all.findLast(({ index, forced }) => index <= commit || forced);
    const by = sure && this.#newer(sure);
    if (by === undefined || node > by.highest || memberOf(by.spec, node)) return null;
    return by;
  }

  /**
   * Records the cluster spec that a log entry contains, and returns it; null if the entry contains
   * none.
   */
  note(stored: StoredEntry | undefined): SpecAt | null {
    if (stored === undefined || !mayDescribe(stored.body)) return null;
    const entry = decodeEntry(stored.body);
    if (entry?.kind !== "spec" && entry?.kind !== "forced") return null;
    const { kind, spec, highest } = entry;
    const noted = { spec, index: stored.index, highest, forced: kind === "forced" };
    this.#all.push(noted);
    return noted;
  }

  /**
   * Called when the log has been truncated at an index: forgets the specs in the dropped entries.
   */
  truncate(from: number): void {
    this.#all = this.#all.filter((each) => each.index < from);
    this.#inherited = Math.min(this.#inherited, from - 1);
  }

  /**
   * Called when the log has dropped its entries up to and including an index; returns the spec in
   * force at that index.
   */
  compact(index: number): SpecAt {
    const first = this.before(index);
    this.#all = this.#all.filter((each) => each.index >= first.index);
    return first;
  }

  /**
   * Called when a snapshot has replaced the log up to index `base`. `spec` is the cluster spec in
   * force at that index; null if the sender's log has never held one. The initial spec is in force
   * then: any later one in this node's log was not committed.
   */
  restart(base: number, spec: SpecAt | null, rest: { keepLog: boolean; last: number }): void {
    const kept = this.#all.filter((each) => rest.keepLog && each.index > base);
    this.#all = [spec ?? this.#oldest, ...kept];
    this.#inherited = Math.min(Math.max(this.#inherited, base), rest.last);
  }
}

/** Decodes a spec from the database. */
export function specAtOf({ index, body }: StoredSpec): SpecAt {
  const entry = decodeEntry(body);
  assert(entry?.kind === "spec", "A stored cluster spec decodes to a spec entry");
  return { spec: entry.spec, index, highest: entry.highest, forced: false };
}

/** Encodes a spec for the database; null for the initial spec, which is in no log. */
export function storedSpecOf({ spec, index, highest }: SpecAt): StoredSpec | null {
  return index === 0 ? null : { index, body: encodeEntry({ kind: "spec", spec, highest }) };
}
