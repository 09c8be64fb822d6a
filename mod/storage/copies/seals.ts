/**
 * Tells a copy that has only been through a reboot from one that may be a restored image. Pure.
 *
 * A host that shuts down detaches its copy, and writes the id of its boot onto it: the _seal_. The
 * record names the latest boot in which the copy was checked. An image of a running host has no seal,
 * and one from an earlier shutdown names an earlier boot. So only the copy as it was left matches the
 * record, and only until the next boot is recorded.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import type { CopyNode } from "./copy_node.ts";
import { isAttached } from "./disk_states.ts";
import type { DrbdStates } from "./drbd_states.ts";

/** What was on a device just before DRBD attached it. */
interface FoundSeal {
  readonly boot: string | null;
  /** The number of the only attachment that it vouches for. */
  readonly attachment: number;
  hasMatched: boolean;
}

export class CopySeals {
  readonly #node: CopyNode;
  readonly #states: DrbdStates;
  readonly #found = new Map<string, FoundSeal>();
  /** For each disk, how many attachments of this node's copy the record accounts for. */
  readonly #recorded = new Map<string, number>();

  constructor(node: CopyNode, states: DrbdStates) {
    this.#node = node;
    this.#states = states;
  }

  /** Takes the seal of a copy that is about to be attached; null if it has none. */
  noteSeal(name: string, boot: string | null): void {
    const attachment = this.#states.countsOf(name).attachments + 1;
    this.#found.set(name, { boot, attachment, hasMatched: false });
  }

  /** Called once a record from {@link enterAttachment} is stored. */
  noteRecorded(name: string, attachments: number): void {
    this.#recorded.set(name, attachments);
    const found = this.#found.get(name);
    if (found?.hasMatched) this.#found.delete(name);
  }

  /** False if a seal would vouch for a copy that nobody has checked. */
  maySeal(name: string): boolean {
    return isAttached(this.#states.of(name)?.own ?? "") && !this.#hasUnrecorded(name);
  }

  /** True while the seal from an earlier boot is valid, so that the copy must not change. */
  hasEarlierBoot({ boots }: ReplicatedDisk): boolean {
    const { self, boot } = this.#node;
    return (boots[self] ?? boot) !== boot;
  }

  /**
   * Returns a record that accounts for the present attachment of this node's copy; null if `disk`
   * does. Without a valid seal it requests a comparison of all blocks, because DRBD's metadata does
   * not show an image from the same generation.
   */
  enterAttachment(name: string, disk: ReplicatedDisk, isWhole: boolean): ReplicatedDisk | null {
    const { self, boot } = this.#node;
    // An earlier daemon may have attached the copy, and ended before it could record that.
    const hasReturned = this.#hasUnrecorded(name) || (isWhole && this.hasEarlierBoot(disk));
    if (!hasReturned && disk.boots[self] === boot) return null;
    const entered = { ...disk, boots: { ...disk.boots, [self]: boot } };
    if (this.#matchSeal(name, disk.boots[self]) || !hasReturned) return entered;
    const unverified = disk.nodes.filter((node) => node === self || disk.unverified.includes(node));
    const comparison = { asked: this.#node.now(), ended: null, differed: 0 };
    return { ...entered, unverified, comparison };
  }

  #hasUnrecorded(name: string): boolean {
    return this.#states.countsOf(name).attachments > (this.#recorded.get(name) ?? 0);
  }

  #matchSeal(name: string, recorded: string | undefined): boolean {
    const found = this.#found.get(name);
    if (found === undefined) return false;
    if (this.#states.countsOf(name).attachments > found.attachment) return false;
    // A change may have been stored although its reply was lost.
    const isRepeated = found.hasMatched && recorded === this.#node.boot;
    found.hasMatched = found.boot === recorded || isRepeated;
    return found.hasMatched;
  }
}
