/**
 * State that the parts of the storage core share within one step: this node's identity, the time,
 * and the effects produced so far.
 *
 * @module
 */
import { type ClusterSpec, nameOf } from "../base/cluster/cluster.ts";
import type { PastTest } from "../base/cluster/disk_test.ts";
import type { BootId, NodeId } from "../base/id.ts";
import type { Reason } from "../base/reason.ts";
import { EPOCH, type Instant } from "../base/time.ts";
import { type Timing, timingOf } from "../base/timing.ts";
import type { ReservationState } from "../host/ports.ts";
import type { Request, StorageFact } from "../streams.ts";
import type { DiskCall, StorageEffect, StorageOptions } from "./events.ts";
import { DISK_NODE_MAX } from "./layout/layout.ts";
import { type Loss, Standing } from "./disk/reregistration.ts";
import type { CallSink } from "./procedure.ts";
import type { PulseContent } from "./disk/pulse.ts";
import { classifyKeys } from "./reservation_keys.ts";

/** A disk and its reservations, as last read. */
interface KnownDisk {
  readonly path: string;
  readonly reservation: ReservationState | null;
}

/**
 * The shared state of one core. The core sets the current time here, and collects the effects that
 * its components produce.
 */
export class StorageContext implements CallSink {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly standing = new Standing();
  /** Results of the self-tests that earlier incarnations of this node ran, by the disk's UUID. */
  readonly tests: ReadonlyMap<string, PastTest>;
  /**
   * True while the other voter of a pair is silent, in which case the witness disks decide which of
   * the two continues.
   */
  inTieBreak = false;
  /**
   * True if this node can hear the other voter of a two-node cluster over the network, or if there
   * is no other voter.
   */
  calm = true;
  /** What became of the resources when the lease ended; null under a lease, and before the first. */
  lapse: "killed" | "paused" | null = null;
  /** When this node last held the witness vote. */
  votedAt: Instant = EPOCH;
  /** The content of the next pulse. */
  content: PulseContent = { guardMarginMs: 0, diskLocks: 0, words: "none", cause: "", mail: [] };
  #spec: ClusterSpec;
  #timing: Timing;
  #now: Instant = EPOCH;
  #effects: StorageEffect[] = [];

  constructor(
    { self, boot, spec, tests = [] }: Pick<StorageOptions, "self" | "boot" | "spec" | "tests">,
  ) {
    this.tests = new Map(tests.map((past) => [past.uuid, past]));
    this.self = self;
    this.boot = boot;
    this.#spec = spec;
    this.#timing = timingOf(spec.profile);
  }

  get spec(): ClusterSpec {
    return this.#spec;
  }

  get timing(): Timing {
    return this.#timing;
  }

  setSpec(spec: ClusterSpec): void {
    this.#spec = spec;
    this.#timing = timingOf(spec.profile);
  }

  /** The other members that have a pulse slot, sorted by id. */
  peers(): readonly NodeId[] {
    const ids = this.#spec.members.map(({ id }) => id);
    return ids.filter((id) => id !== this.self && id <= DISK_NODE_MAX).sort((a, b) => a - b);
  }

  now(): Instant {
    return this.#now;
  }

  /**
   * True if this node's lease may depend on the witness vote: the node holds that vote, or held it
   * less than the duration of a lease ago.
   */
  get livesByVote(): boolean {
    return this.#now - this.votedAt <= this.#timing.leaseMs;
  }

  begin(now: Instant): void {
    this.#now = now;
    this.standing.look(now, this.#timing);
  }

  /**
   * True if this node is allowed to register its SCSI reservation key on a disk from which the key
   * is missing.
   */
  mayRegister(loss: Omit<Loss, "inTieBreak">): boolean {
    const { inTieBreak } = this;
    return this.standing.mayRegister({ ...loss, inTieBreak }, this.#now, this.#timing);
  }

  /**
   * Describes, for use in a message, a SCSI reservation key on the disk that belongs to no node of
   * this cluster; null if there is none. As long as such a key is registered, no node can win a
   * tie-break on the disk.
   */
  strangerOn({ path, reservation }: KnownDisk): string | null {
    const us = { cluster: this.#spec.id, self: this.self, key: null };
    const [key] = classifyKeys(reservation?.keys ?? [], us).strangers;
    return key === undefined ? null : `the key 0x${key} on ${path} does not belong to a member`;
  }

  /** Returns the effects produced since the last call. */
  take(): StorageEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  tell(fact: StorageFact): void {
    this.#effects.push({ kind: "tell", fact });
  }

  ask(request: Request): void {
    this.#effects.push({ kind: "ask", request });
  }

  say(text: string, because: Reason | null, routine = false): void {
    this.#effects.push({ kind: "say", saying: { stream: "storage", text, routine, because } });
  }

  call(disk: number, tag: number, call: DiskCall): void {
    this.#effects.push({ kind: "disk", disk, tag, call });
  }

  /** The node's display name. */
  name(node: NodeId): string {
    return nameOf(this.#spec, node);
  }
}
