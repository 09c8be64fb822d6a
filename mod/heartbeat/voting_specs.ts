/**
 * Decides which cluster specs ("descriptions") are used to count votes: the newest spec known to be
 * committed, and each earlier spec that could still give a majority to a node that has not heard of
 * the newest.
 *
 * Nodes learn of a commit one after another. A node that is cut off in the meantime still counts
 * votes under the old spec, and a majority of the old one need not share a node with a majority of
 * the new one. Example: after a change from {A,B,witness} to {A,B,C}, the majorities {B,witness}
 * and {A,C} share none. After two changes in a row, this can happen even if each changes only one
 * voter.
 *
 * So a node that knows of the change needs a majority of both specs. It needs only the new one as
 * soon as the voters that may not have heard of the change, including the witness, are too few for
 * a majority of the old spec, or are all former members.
 *
 * @module
 */
import {
  type ClusterSpec,
  haveSameVotes,
  memberOf,
  voters,
  witnessVotes,
} from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import { neededVotes, presentVotes, votesOf } from "./quorum.ts";

/**
 * Maximum number of superseded cluster specs that are kept. Each change by an administrator adds
 * one.
 */
const BEFORE_MAX = 64;

/** A spec that was in force earlier. */
interface Before {
  readonly spec: ClusterSpec;
  /** True if this spec gives the witness a vote, and another node might be holding that vote. */
  readonly witness: boolean;
}

/** The circumstances in which a new cluster spec replaces the old one. */
export interface Turn {
  /** True if an administrator guarantees that no node uses the old spec any more. */
  readonly forced: boolean;
  /** True if this node holds the witness vote, so no other node does. */
  readonly witnessHeld: boolean;
}

/** Tracks the specs that are used to count votes. */
export class Descriptions {
  readonly #self: NodeId;
  #newest: ClusterSpec;
  /**
   * Log index of the newest committed cluster spec. Any node that has committed the log up to this
   * index knows that spec.
   */
  #index = 0;
  /** Superseded cluster specs under which a majority is still required, oldest first. */
  #before: Before[] = [];
  /** Log index of the newest known cluster spec that changed who has a vote. */
  #changed = 0;
  /**
   * Cluster specs in the log that this node has not seen committed, but that other nodes might
   * already be using.
   */
  #open: readonly ClusterSpec[] = [];
  /** Nodes that are known to have committed the newest spec. */
  #know = new Set<NodeId>();
  /**
   * False until the first committed cluster spec arrives. That spec completely replaces the one
   * that this incarnation started with.
   */
  #begun = false;

  constructor(self: NodeId, first: ClusterSpec) {
    this.#self = self;
    this.#newest = first;
  }

  get newest(): ClusterSpec {
    return this.#newest;
  }

  /**
   * The cluster specs under each of which a quorum needs a majority, the newest committed spec
   * first.
   */
  get inForce(): readonly ClusterSpec[] {
    return [this.#newest, ...this.#before.map(({ spec }) => spec), ...this.#open];
  }

  /**
   * Applies a newly committed spec. If this node had no vote in the old spec, it no longer needs a
   * majority of the old voters.
   */
  set(spec: ClusterSpec, index: number, { forced, witnessHeld }: Turn): void {
    const old = this.#newest;
    this.#newest = spec;
    this.#index = index;
    this.#know = new Set();
    if (!this.#begun || !haveSameVotes(old, spec)) this.#changed = index;
    if (forced || !this.#begun || votesOf(old, this.#self) === 0) this.#before = [];
    else if (!haveSameVotes(old, spec)) {
      const before = { spec: old, witness: witnessVotes(old) && !witnessHeld };
      this.#before = [...this.#before, before].slice(-BEFORE_MAX);
    }
    this.#begun = true;
    this.#settle();
  }

  /**
   * True if a node that has committed the log up to index `committed` still counts votes under an
   * outdated cluster spec. An index of 0 is inconclusive: a node that is recovering a lost database
   * reports 0, but uses the spec that it saved in a separate file.
   */
  isBehind(committed: number): boolean {
    return committed > 0 && committed < this.#changed;
  }

  /** Sets the specs in the log that are not known to be committed. */
  setOpen(specs: readonly ClusterSpec[]): void {
    this.#open = specs;
  }

  /**
   * True if a majority of the voters in the newest cluster spec is known to use that spec. No node
   * can then reach a majority under an earlier spec, because these voters do not confirm heartbeats
   * from nodes that still use one.
   */
  isAgreed(witnessHeld: boolean): boolean {
    const known = presentVotes(this.#newest, [this.#self, ...this.#know], witnessHeld);
    return this.#begun && known >= neededVotes(this.#newest);
  }

  /** Records that `node` has committed the log up to index `committed`. */
  hear(node: NodeId, committed: number): void {
    if (committed < this.#index || this.#know.has(node)) return;
    this.#know.add(node);
    this.#settle();
  }

  #settle(): void {
    this.#before = this.#before.filter(({ spec, witness }) => {
      const ignorant = voters(spec).filter(({ id }) => id !== this.#self && !this.#know.has(id));
      // An old cluster spec stops applying once only former members could still be using it. They
      // might keep their leases under that spec, but this is safe: silence alone never counts as
      // proof that a former member's resources have stopped.
      if (!ignorant.some(({ id }) => memberOf(this.#newest, id) !== undefined)) return false;
      const votes = ignorant.reduce((sum, each) => sum + each.votes, witness ? 1 : 0);
      return votes >= neededVotes(spec);
    });
  }
}
