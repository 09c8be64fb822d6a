/**
 * A Proxmox VE host's standing record: the cleanup record that kills its HA guests when the lease
 * ends, even those that pentad did not start. See "Coverage" in `DESIGN.md` in this directory.
 *
 * @module
 */
import { type NodeId, type ResourceId, resourceId } from "../../base/id.ts";
import { EPOCH, type Instant, NEVER } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import type { HaEvent } from "../events.ts";
import type { ManagerStatus } from "../files/manager_status.ts";
import type { DutyParts } from "../node/lease_suspension.ts";
import { type Report, toldIn } from "../wire.ts";

/**
 * A report's format has no field for the record, and older versions must still read it. So the
 * record appears as a stopped resource, which they ignore.
 */
const REPORTED_AS = resourceId("guests:standing");

/** `current`: the record lists what the reported decisions ask for, and the watchdog backs it. */
export type RecordState = "current" | "pending";
type Recorded = Extract<HaEvent, { readonly kind: "guests-recorded" }>;

/** Returns what a report says about its node's standing record; null if that node keeps none. */
export function readRecordState(report: Report | null): RecordState | null {
  const told = report === null ? undefined : toldIn(report, REPORTED_AS);
  return told === undefined ? null : told.why === "current" ? "current" : "pending";
}

/** Returns the guests that a node's record must list under these decisions. */
function listGuests({ services }: ManagerStatus, self: NodeId): readonly ResourceId[] {
  return [...services].filter(([, { listedOn, covered, node, transfer, target }]) => {
    // A manager of an older version sets only `covered`.
    if (listedOn === undefined && covered !== true) return false;
    return (listedOn ?? node) === self || (transfer !== undefined && target === self);
  }).map(([id]) => id);
}

/** Keeps this node's record in line with the manager's decisions. */
export class StandingRecord {
  readonly #context: HaContext;
  readonly #parts: DutyParts;
  /** Whether this host keeps a record; null until its driver has answered. */
  #isKept: boolean | null = null;
  #wanted: { readonly status: ManagerStatus | null; readonly guests: readonly ResourceId[] } = {
    status: null,
    guests: [],
  };
  /** What the keeper is known to have; null if it may have no record of this daemon's. */
  #written: readonly ResourceId[] | null = null;
  #request: { readonly tag: number; readonly guests: readonly ResourceId[] } | null = null;
  /** True while a record on this host may list a guest, even one that an earlier daemon wrote. */
  #mayList = false;
  #failure: string | null = null;
  #phase: "open" | "closing" | "closed" = "open";
  #writableUntil: Instant = NEVER;

  constructor(context: HaContext, parts: DutyParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** True if a guest may run here that only the record would kill. */
  get listsGuests(): boolean {
    return this.#mayList;
  }

  get needsWatchdog(): boolean {
    return this.#mayList || (this.#isKept === true && this.#guests.length > 0);
  }

  /** True from {@link close} until the record has been carried out. */
  get isClosing(): boolean {
    return this.#phase === "closing";
  }

  /** The record's line in this node's report; null if it has none. */
  get reported(): Report["services"][number] | null {
    if (this.#isKept !== true) return null;
    const { lease, arming } = this.#parts;
    const isBacked = lease.held && (arming.isRunning || arming.isMissing);
    const why: RecordState = isBacked && this.#written === this.#guests ? "current" : "pending";
    return { id: REPORTED_AS, state: "stopped", why };
  }

  /** The same array for as long as its content stays the same. */
  get #guests(): readonly ResourceId[] {
    const { status, mode } = this.#parts.files;
    if (status === this.#wanted.status) return this.#wanted.guests;
    const before = this.#wanted.guests;
    const guests = mode === "disarmed" ? [] : listGuests(status, this.#context.self);
    this.#wanted = { status, guests: guests.join() === before.join() ? before : guests };
    return this.#wanted.guests;
  }

  onListed({ standing }: Extract<HaEvent, { readonly kind: "listed" }>): void {
    if (this.#isKept !== null) return;
    this.#isKept = standing !== undefined;
    this.#mayList = standing === "inherited";
  }

  /** True if the event only shows that the record is still there. */
  confirms({ failure }: Recorded): boolean {
    return failure === null && this.#request?.guests === this.#written;
  }

  onRecorded({ tag, failure }: Recorded): void {
    if (tag !== this.#request?.tag) return;
    const { guests } = this.#request;
    this.#request = null;
    this.#written = failure === null ? guests : null;
    if (failure === null) this.#mayList = guests.length > 0;
    else if (failure !== this.#failure) {
      this.#context.say(`the keeper cannot cover this host's guests yet: ${failure}`, null);
    }
    this.#failure = failure;
  }

  /** Called when the kill of everything begins, which uses the record up. */
  onKill(): void {
    this.#written = this.#request = null;
  }

  onKilled(): void {
    this.#mayList = false;
    if (this.isClosing) this.#phase = "closed";
  }

  /** Called at the end of a shutdown. Returns true if everything must be killed now. */
  close(): boolean {
    if (this.#isKept !== true || this.#phase !== "open") return false;
    this.#phase = "closing";
    return true;
  }

  /**
   * Called in every step. `isCurrent` is true if this node has passed a read barrier in its tenure.
   * Each round repeats the request, which replaces a record that has been lost.
   */
  tend({ isCurrent, isRound }: { readonly isCurrent: boolean; readonly isRound: boolean }): void {
    const { lease } = this.#parts;
    const mayWrite = this.#isKept === true && this.#phase === "open" && this.#request === null &&
      isCurrent && (lease.held || lease.suspended);
    if (mayWrite && (isRound || (this.#written !== this.#guests && this.#failure === null))) {
      this.#request = { tag: this.#context.tag(), guests: this.#guests };
      this.#mayList ||= this.#guests.length > 0;
      this.#context.do({ kind: "record-guests", boot: this.#context.boot, ...this.#request });
    }
    const until = this.#limitWrites();
    if (until !== this.#writableUntil) this.#context.tell({ fact: "ha.writable", until });
    this.#writableUntil = until;
  }

  /** Proxmox VE may have its quorum only while a guest that it starts would end with the lease. */
  #limitWrites(): Instant {
    if (this.#isKept === false || this.#guests.length === 0) return NEVER;
    const { files, lease, arming } = this.#parts;
    const own = files.status.nodes.get(this.#context.self);
    if (own?.state !== "online") return EPOCH;
    // Right after `arm` the watchdog is still being opened, but no guest is covered yet either.
    const isArming = files.mode === "arming" && own.unguarded;
    const isBacked = arming.armed || arming.isMissing || isArming;
    return this.#written !== null && isBacked ? lease.until : EPOCH;
  }
}
