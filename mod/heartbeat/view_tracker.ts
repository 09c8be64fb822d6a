/**
 * Membership views: the numbered set of online members, installed once all of them report the same
 * set.
 *
 * @module
 */
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import type { View } from "../streams.ts";
import { expectedVotes, neededVotes, presentVotes } from "./quorum.ts";

/** The view that a peer reported in its newest heartbeat. */
export interface Report {
  readonly epoch: number;
  readonly online: readonly number[];
}

/** Highest view number (epoch) that a heartbeat can carry. */
const EPOCH_MAX = 0xffffffff;

/** Maintains this node's view: the online members and their votes. */
export class ViewTracker {
  #view: View;

  constructor() {
    const nobody = { present: 0, expected: 0, needed: 1 };
    this.#view = { epoch: 0, online: [], ...nobody, quorate: false, installed: false };
  }

  /** The view in force. */
  get view(): View {
    return this.#view;
  }

  /**
   * Recomputes the view. The view is quorate if it has a majority under each spec in `specs`.
   * `reports` are the views of the other online members. True if anything but the epoch has
   * changed.
   */
  refresh(
    specs: readonly ClusterSpec[],
    online: readonly NodeId[],
    reports: readonly Report[],
    witnessHeld: boolean,
  ): boolean {
    const before = this.#view;
    const sorted = [...online].sort((a, b) => a - b);
    const changed = sorted.join() !== before.online.join();
    const highest = reports.reduce((max, report) => Math.max(max, report.epoch), before.epoch);
    const epoch = Math.min(EPOCH_MAX, changed ? highest + 1 : highest);
    const counts = specs.map((spec) => ({
      present: presentVotes(spec, sorted, witnessHeld),
      ...{ expected: expectedVotes(spec), needed: neededVotes(spec) },
    }));
    // Show the vote counts for the cluster spec that is furthest from a majority, or for the newest
    // one if every spec has a majority.
    const { present, expected, needed } = counts.reduce((worst, each) => (
      each.needed - each.present > Math.max(0, worst.needed - worst.present) ? each : worst
    ));
    const installed = reports.every((report) => report.online.join() === sorted.join());
    const quorate = present >= needed;
    this.#view = { epoch, online: sorted, present, expected, needed, quorate, installed };
    return changed || present !== before.present || expected !== before.expected ||
      needed !== before.needed || quorate !== before.quorate || installed !== before.installed;
  }
}
