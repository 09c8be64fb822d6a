/**
 * The pulse on one disk: this node's slot, the others' slots, and what they prove.
 *
 * A slot that was already there when it was first read says nothing about the present; only a
 * *change* does. So its first content is remembered but not reported. A shutdown marker is the
 * exception. It is reported, with the time at which it was first read, once the slot has stayed
 * unchanged for `settleMs`. The wait is needed because the marker's node may have restarted since
 * and be unable to write to this disk; after `settleMs`, that newer incarnation would have lost its
 * lease too.
 *
 * @module
 */
import type { BootId, NodeId } from "../../base/id.ts";
import { EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { LastWords, StorageFact } from "../../streams.ts";
import { BLOCK_BYTES } from "../layout/block.ts";
import { type Echo, type Letter, PRESENCE, type PulseSlot, slotOffset } from "../layout/layout.ts";

/**
 * Number of recent pulses for which this node remembers the issue time. An acknowledgement of an
 * older one cannot renew the lease.
 */
export const ISSUES_MAX = 256;

/** Maximum number of slots per read: adjacent slots are read together, up to 256 KiB. */
export const SLOTS_PER_READ = 64;

/** The content of our next pulse, except its number. */
export interface PulseContent {
  readonly guardMarginMs: Millis;
  readonly diskLocks: number;
  readonly words: LastWords;
  readonly cause: string;
  readonly mail: readonly Letter[];
}

/** A peer's pulse, as last read. */
export interface Seen {
  readonly slot: PulseSlot;
  /** When this node first read the peer's current pulse. */
  readonly since: Instant;
  /** True if the slot has changed at least once since this node began to read it. */
  readonly moved: boolean;
  readonly settled: boolean;
}

interface Issue {
  readonly at: Instant;
  readonly diskLocks: number;
}

/** The pulses on one disk: our own and those of the other nodes. */
export class DiskPulse {
  readonly #self: NodeId;
  readonly #boot: BootId;
  readonly #issues = new Map<number, Issue>();
  readonly #seen = new Map<NodeId, Seen>();
  readonly #echoed = new Map<NodeId, number>();
  readonly #locksEchoed = new Map<NodeId, number>();
  #seq = 0;
  #last: PulseSlot | null = null;

  constructor(self: NodeId, boot: BootId) {
    this.#self = self;
    this.#boot = boot;
  }

  /** The slot that {@link compose} built last; null before the first. */
  get last(): PulseSlot | null {
    return this.#last;
  }

  /** Builds the slot to write now, with `now` as its issue time. */
  compose(content: PulseContent, now: Instant): PulseSlot {
    this.#seq += 1;
    this.#issues.set(this.#seq, { at: now, diskLocks: content.diskLocks });
    this.#issues.delete(this.#seq - ISSUES_MAX);
    const echoes: Echo[] = [];
    for (const { slot, moved } of this.#seen.values()) {
      // Acknowledge only pulses that this node counts as signs of life, because their writer uses
      // the acknowledgement to renew its lease. A shutdown marker does not count, nor does a
      // `presence` on a witness.
      if (moved && isLive(slot)) {
        echoes.push({ node: slot.node, boot: slot.boot.slice(0, 8), seq: slot.seq });
      }
    }
    this.#last = { node: this.#self, boot: this.#boot, seq: this.#seq, ...content, echoes };
    return this.#last;
  }

  /**
   * Processes a valid pulse slot of another node. Returns the facts to publish: a new pulse of that
   * node, or its acknowledgement of one of ours.
   */
  read(slot: PulseSlot, now: Instant, settleMs: Millis): StorageFact[] {
    const facts: StorageFact[] = [];
    const seen = this.#seen.get(slot.node);
    if (seen === undefined) {
      this.#seen.set(slot.node, { slot, since: now, moved: false, settled: false });
    } else if (seen.slot.boot !== slot.boot || slot.seq > seen.slot.seq) {
      this.#seen.set(slot.node, { slot, since: now, moved: true, settled: false });
      if (!isPresence(slot)) facts.push(pulseFact(slot, now));
    } else if (
      !seen.moved && !seen.settled && seen.slot.words !== "none" && now - seen.since >= settleMs
    ) {
      this.#seen.set(slot.node, { ...seen, settled: true });
      facts.push(pulseFact(seen.slot, seen.since));
    }
    const echo = this.#echo(slot);
    if (echo !== null) facts.push(echo);
    return facts;
  }

  /** Forgets nodes that are no longer members. */
  keep(members: ReadonlySet<NodeId>): void {
    for (const node of this.#seen.keys()) if (!members.has(node)) this.#seen.delete(node);
  }

  /** The other nodes' pulses, as last read. */
  seen(): ReadonlyMap<NodeId, Seen> {
    return this.#seen;
  }

  /** When `node`'s pulse last changed; `EPOCH` if it never did. */
  movedAt(node: NodeId): Instant {
    const seen = this.#seen.get(node);
    return seen?.moved === true ? seen.since : EPOCH;
  }

  /**
   * The number of disk locks (this node's weight in a tie-break) in the newest of our pulses that
   * `node` is known to have read; null if it has read none.
   */
  locksKnownTo(node: NodeId): number | null {
    return this.#locksEchoed.get(node) ?? null;
  }

  /**
   * Processes a peer's acknowledgement of one of our pulses. It counts only for a pulse that this
   * daemon wrote, only once per pulse, and only while the pulse's issue time is remembered.
   */
  #echo(slot: PulseSlot): StorageFact | null {
    const ours = this.#boot.slice(0, 8);
    const echo = slot.echoes.find((each) => each.node === this.#self && each.boot === ours);
    if (echo === undefined || echo.seq <= (this.#echoed.get(slot.node) ?? 0)) return null;
    const issue = this.#issues.get(echo.seq);
    if (issue === undefined) return null;
    this.#echoed.set(slot.node, echo.seq);
    this.#locksEchoed.set(slot.node, issue.diskLocks);
    return { fact: "storage.echo", by: slot.node, issuedAt: issue.at };
  }
}

/**
 * True if a pulse is only a presence: it shows that the node that wrote it can reach the witness,
 * not that the node holds the witness vote.
 */
export function isPresence({ words, cause }: PulseSlot): boolean {
  return words === "none" && cause === PRESENCE;
}

/** True if a pulse counts as a sign of life: it is neither a shutdown marker nor a presence. */
export function isLive(slot: PulseSlot): boolean {
  return slot.words === "none" && !isPresence(slot);
}

/** A contiguous range of the disk that holds the pulses of some nodes, one block each. */
export interface SlotRange {
  readonly offset: number;
  length: number;
  readonly nodes: NodeId[];
}

/** Groups the slots of `nodes` (in ascending order) into ranges, each of which is one read. */
export function slotRanges(nodes: readonly NodeId[]): readonly SlotRange[] {
  const ranges: SlotRange[] = [];
  for (const node of nodes) {
    const last = ranges.at(-1);
    const first = last?.nodes[0];
    if (last !== undefined && first !== undefined && node - first < SLOTS_PER_READ) {
      last.nodes.push(node);
      last.length = slotOffset(node) + BLOCK_BYTES - last.offset;
    } else {
      ranges.push({ offset: slotOffset(node), length: BLOCK_BYTES, nodes: [node] });
    }
  }
  return ranges;
}

function pulseFact(slot: PulseSlot, seenAt: Instant): StorageFact {
  const { node, boot, words, diskLocks } = slot;
  return { fact: "storage.pulse", node, boot, seenAt, words, diskLocks };
}
