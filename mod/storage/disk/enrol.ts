/**
 * Brings a disk into use: opens it, identifies it by its label, registers this daemon, and makes
 * sure that the disk is reserved.
 *
 * The danger is in registering *again*. If a node was preempted while its disk did not answer, the
 * winner may be running its resources by now, so the preempted node must not return as if nothing
 * had happened. A node that was registered before, in this or an earlier incarnation, must
 * therefore find its old key still there, or may register only as `reregistration.ts` allows.
 * Another node cannot intervene between the check and the registration unnoticed, because the
 * target replaces a key only if that key is still registered.
 *
 * @module
 */
import type { TestStep } from "../../base/cluster/disk_test.ts";
import { after, type Instant } from "../../base/time.ts";
import type { ReservationState } from "../../host/ports.ts";
import { BLOCK_BYTES } from "../layout/block.ts";
import type { StorageContext } from "../context.ts";
import { asksAbort, eject } from "./preempt.ts";
import type { DiskCall } from "../events.ts";
import {
  decodeLabel,
  decodePulse,
  DISK_NODE_MAX,
  type Label,
  LABEL_BLOCK,
  slotOffset,
} from "../layout/layout.ts";
import {
  failureText,
  isConflict,
  isState,
  type Procedure,
  readReservations,
} from "../procedure.ts";
import {
  classifyKeys,
  isForgotten,
  isLossOfAll,
  isReserved,
  makeKey,
  nextGeneration,
  WRITE_EXCLUSIVE_REGISTRANTS,
} from "../reservation_keys.ts";
import type { DiskResult } from "../events.ts";
import { testRefusal } from "./self_test.ts";
import type { Absence, Loss } from "./reregistration.ts";

/** The result of an attempt to register on a disk. */
export type Enrolment =
  | {
    readonly end: "ready";
    readonly key: string;
    readonly state: ReservationState;
    /** True if the target supports PREEMPT AND ABORT; null if this was not checked. */
    readonly aborts: boolean | null;
    /** Whether the target refused our writes before we registered; null if this was not tested. */
    readonly refusal: TestStep | null;
  }
  /** Another node removed the key of this daemon. */
  | { readonly end: "ejected"; readonly state: ReservationState }
  /** This node has no reservation key on the disk, and is not yet allowed to register one. */
  | { readonly end: "waits"; readonly absence: Absence; readonly state: ReservationState }
  | { readonly end: "failed"; readonly why: string };

/** The result of opening a disk. */
export type Opening =
  | {
    readonly end: "open";
    readonly kind: "scsi" | "nvme" | "file" | "witness";
    readonly sizeBytes: number;
    readonly idleMs: number;
    readonly label: Label;
  }
  | { readonly end: "failed"; readonly why: string; readonly isRolledBack?: boolean };

/** Opens the disk at `path` and reads its label. */
export function* openDisk(path: string, context: StorageContext): Procedure<Opening> {
  // This node may accept a witness that was rolled back or replaced only while the witness has no
  // vote and this node has peers. A lone node needs no witness, and after a restore from a backup
  // it may still point to the witness of another cluster.
  const acceptsRollback = context.spec.witness === null && context.peers().length > 0;
  const opened = yield { call: "open", path, acceptsRollback };
  if (opened.result !== "opened") return failedOpening(opened);
  const highest = Math.max(...[context.self, ...context.peers()].map(Number));
  if (context.self > DISK_NODE_MAX) {
    return failed(
      `node id ${context.self} is too high for a shared disk; the highest is ${DISK_NODE_MAX}`,
    );
  }
  if (opened.sizeBytes < slotOffset(highest) + BLOCK_BYTES) {
    return failed(`the disk has only ${opened.sizeBytes} bytes`);
  }
  const offset = LABEL_BLOCK * BLOCK_BYTES;
  const block = yield { call: "read", offset, length: BLOCK_BYTES };
  if (block.result !== "bytes") return failedOpening(block);
  const label = decodeLabel(block.bytes);
  if (label.found !== "ok") return failed(`the disk has no valid pentad label: ${label.why}`);
  if (label.value.cluster !== context.spec.id) {
    return failed(`the disk belongs to the cluster "${label.value.clusterName}"`);
  }
  const { kind, sizeBytes, idleMs = 0 } = opened;
  return { end: "open", kind, sizeBytes, idleMs, label: label.value };
}

function failedOpening(result: DiskResult): Opening {
  const isRolledBack = result.result === "failed" && result.failure.failure === "differs";
  return { ...failed(failureText(result)), isRolledBack };
}

/** A registration of this daemon. */
export interface Registration {
  readonly key: string;
  readonly state: ReservationState;
  /**
   * True if this node has been registered on the disk since before any of its running resources
   * started: the key was registered when none was running, or it replaced an earlier incarnation's
   * key that was still on the disk.
   */
  readonly antedates: boolean;
  /**
   * True if this daemon's previous reservation key was still on the disk when it registered again.
   */
  readonly kept: boolean;
  /** True if the target had lost all registrations. */
  readonly forgot: boolean;
}

/** What is known when this daemon registers on a disk. */
export interface EnrolOptions {
  /** The key under which this daemon was registered before, or null. */
  readonly old: string | null;
  /**
   * True if, at some point since this daemon's previous key (`old`) was last seen, no resource was
   * running here. The removal of that key then does not affect the resources that are running now.
   */
  readonly outlived: boolean;
  /**
   * Why this daemon's previous key (`old`) is missing from the disk; null if that is not known yet.
   */
  readonly gone: Absence | null;
  /**
   * Returns the time at which this node's reservation key was removed, and whether the key has
   * stayed registered on a majority of the witness disks. Called right before registering, to
   * decide whether this node may register again.
   */
  readonly loss: () => Pick<Loss, "lostAt" | "kept">;
  /** The last reservation state that contained this daemon's previous key (`old`). */
  readonly before: ReservationState | null;
  /**
   * A reservation key contains a generation number; the new key gets the first unused number after
   * this one.
   */
  readonly generation: number;
  readonly uuid: string;
  /** Called as soon as the registration is confirmed; later steps on the disk may still fail. */
  readonly onRegistered: (registration: Registration) => void;
}

/** Registers this daemon on a disk. */
export function* enrol(context: StorageContext, ask: EnrolOptions): Procedure<Enrolment> {
  const before = yield* readReservations();
  if (!isState(before)) return failed(failureText(before));
  // If our key is known to be gone, ignore any key of ours that appears later: only a delayed
  // command can have registered it.
  const ours = ask.gone === null ? oursAmong(context, ask.old, before) : [];
  const stayed = yield* stay(context, ask, { before, ours });
  if (stayed !== null) return stayed;
  let gone: Absence | "there" | null = null;
  if (ours.length === 0) {
    const absence = yield* absenceOf(context, ask, before);
    if (absence === null) return failed("the disk does not show whether this node was registered");
    const isNews = ask.old !== null && !ask.outlived;
    if (absence === "ejected" && isNews) return { end: "ejected", state: before };
    if (absence !== "there" && !context.mayRegister({ ...ask.loss(), absence })) {
      return yield* waits(context, { absence, state: before });
    }
    if (absence === "there" && ask.old !== null) {
      const back = yield* stay(context, ask, { before, ours: [ask.old] });
      if (back !== null) return back;
    }
    gone = absence;
  }
  return yield* enter(context, ask, { before, ours, gone });
}

/**
 * Registers by replacing a key of this node that is still on the disk. Success proves that no other
 * node had removed that key, whatever else happened to the disk since it was last read. Returns
 * null if the key cannot be replaced, because it belongs to an earlier SCSI session or process, or
 * was removed just now.
 */
function* stay(
  context: StorageContext,
  ask: EnrolOptions,
  { before, ours }: { readonly before: ReservationState; readonly ours: readonly string[] },
): Procedure<Enrolment | null> {
  // Reuse this daemon's key, so that a path to the disk that was down is still registered when it
  // comes back.
  const key = ask.old ?? freshKey(context, ask, before);
  let replaced = false;
  for (const old of ours) {
    const result = yield { call: "replace", old, key };
    replaced = result.result === "done";
    if (replaced) break;
    if (!isConflict(result)) return failed(failureText(result));
  }
  if (!replaced) return null;
  const state = yield* readReservations();
  if (!isState(state)) return failed(failureText(state));
  if (!state.keys.includes(key)) {
    return failed("this node's registration key disappeared while it was being replaced");
  }
  const kept = ask.old !== null && !ask.outlived;
  ask.onRegistered({ key, state, antedates: !kept, kept, forgot: false });
  return yield* settle(context, { key, state, refusal: null });
}

/** The state of the disk before a new key is registered. */
interface Entry {
  readonly before: ReservationState;
  /**
   * This node's reservation keys that were registered by an earlier SCSI session or process, and
   * that the current one therefore cannot replace.
   */
  readonly ours: readonly string[];
  readonly gone: Absence | "there" | null;
}

/** Registers a new key. */
function* enter(
  context: StorageContext,
  ask: EnrolOptions,
  { before, ours, gone }: Entry,
): Procedure<Enrolment> {
  const { former } = classifyKeys(before.keys, {
    ...{ cluster: context.spec.id, self: context.self, key: null },
  });
  const refusal = former.length === 0 ? yield* testRefusal(before) : null;
  const key = freshKey(context, ask, before);
  const { idle } = context.standing;
  if (gone !== null && gone !== "there") {
    // Once we are registered again, the target would accept old writes that are still queued in the
    // kernel. They could overwrite what other nodes have written since, so flush them now, while
    // the target still refuses them.
    const drained = yield { call: "drain" };
    if (drained.result !== "done") return failed(failureText(drained));
  }
  const registered = yield { call: "register", key };
  if (registered.result !== "done") return failed(failureText(registered));
  const state = yield* readReservations();
  if (!isState(state)) return failed(failureText(state));
  if (!state.keys.includes(key)) return failed("the disk did not keep this node's registration");
  // Check again that this node is allowed to register, because the target might have carried out
  // the REGISTER command long after the first check.
  if (gone !== null && gone !== "there") {
    const may = context.mayRegister({ ...ask.loss(), absence: gone });
    if (!may) return yield* waits(context, { absence: gone, state });
  }
  // Registering the new key cannot have replaced this node's earlier keys (`ours`), because they
  // belong to another SCSI session. So if they are gone now, another node may have removed them.
  const vanished = ours.length > 0 && !ours.some((each) => state.keys.includes(each));
  if (vanished && !context.standing.idle) {
    yield { call: "unregister", key };
    return { end: "ejected", state };
  }
  const found = gone === "there" || (ours.length > 0 && !vanished);
  const kept = ask.old !== null && !ask.outlived && found;
  const antedates = (found && !kept) || (idle && context.standing.idle);
  const forgot = gone === "forgotten";
  ask.onRegistered({ key, state, antedates, kept, forgot });
  return yield* settle(context, { key, state, refusal });
}

/** Builds a key for this node that is not yet registered on the disk. */
function freshKey(
  { spec, self }: StorageContext,
  { generation }: EnrolOptions,
  { keys }: ReservationState,
): string {
  return makeKey(spec.id, self, nextGeneration(generation, self, keys));
}

/**
 * Completes the registration as `key`: removes this node's other keys, makes sure that the disk is
 * reserved, and checks whether the target supports PREEMPT AND ABORT.
 */
function* settle(
  context: StorageContext,
  { key, state, refusal }: {
    readonly key: string;
    readonly state: ReservationState;
    readonly refusal: TestStep | null;
  },
): Procedure<Enrolment> {
  const closed = yield* closeFormerLives(context, key, state);
  if (closed !== null) return failed(closed);
  const held = yield* holdReservation(key);
  if (held.end !== "ready") return held;
  const aborts = yield* asksAbort(context, { key, taken: held.state.keys });
  if (typeof aborts === "string") return failed(aborts);
  return { ...held, aborts, refusal };
}

function* waits(
  context: StorageContext,
  { absence, state }: { readonly absence: Absence; readonly state: ReservationState },
): Procedure<Enrolment> {
  yield* removeLateKeys(context, state);
  return { end: "waits", absence, state };
}

/**
 * Removes keys of this node that appear on the disk although the node is not allowed to register;
 * only a delayed command can have registered them. A key that holds the reservation stays. It
 * cannot have been preempted, since a preempting node takes over the reservation, and removing it
 * would leave the disk unreserved, so that any host could write.
 */
export function* removeLateKeys(
  context: StorageContext,
  state: ReservationState,
): Procedure<void> {
  const us = { cluster: context.spec.id, self: context.self, key: null };
  for (const key of classifyKeys(state.keys, us).former) {
    if (key !== state.holder) yield { call: "unregister", key };
  }
}

/** This node's keys on the disk: that of this incarnation, or else those of earlier ones. */
function oursAmong(
  context: StorageContext,
  old: string | null,
  { keys }: ReservationState,
): readonly string[] {
  if (old !== null) return keys.includes(old) ? [old] : [];
  return classifyKeys(keys, { cluster: context.spec.id, self: context.self, key: null }).former;
}

/**
 * Finds out why our key is missing. Returns `there` if the key has reappeared, and null if the disk
 * did not respond.
 */
function* absenceOf(
  context: StorageContext,
  { old, gone, before, uuid }: EnrolOptions,
  first: ReservationState,
): Procedure<Absence | "there" | null> {
  if (gone !== null) return gone;
  if (old !== null) {
    if (isLossOfAll(before, first, { recent: false, own: old })) return "forgotten";
    // Read the keys again a beat later, because a key that is being replaced is missing for a
    // moment.
    yield { call: "pause", ms: context.timing.beatMs };
    const again = yield* readReservations();
    if (!isState(again)) return null;
    if (again.keys.includes(old)) return "there";
    return isLossOfAll(before, again, { recent: false, own: old }) ? "forgotten" : "ejected";
  }
  const offset = slotOffset(context.self);
  const slot = yield { call: "read", offset, length: BLOCK_BYTES };
  if (slot.result !== "bytes") return null;
  const found = decodePulse(slot.bytes, { node: context.self, uuid });
  // This node is new to the disk only if the block for its pulse is blank. Any content, even if
  // damaged, may have been written by an earlier incarnation that was registered here.
  if (found.found === "blank") return "new";
  return isForgotten(first) ? "forgotten" : "ejected";
}

/**
 * Preempts the keys of this node's earlier incarnations, so that they can no longer write. Returns
 * why that failed, or null.
 */
function* closeFormerLives(
  context: StorageContext,
  key: string,
  state: ReservationState,
): Procedure<string | null> {
  const us = { cluster: context.spec.id, self: context.self, key };
  for (const victim of classifyKeys(state.keys, us).former) {
    const end = yield* eject({ key, victim });
    if (end.end === "failed") return end.why;
  }
  return null;
}

/** Makes sure that the disk is reserved for registered hosts, whoever holds the reservation. */
export function* holdReservation(key: string): Procedure<Enrolment> {
  let state = yield* readReservations();
  if (!isState(state)) return failed(failureText(state));
  if (state.holder === null) {
    const call: DiskCall = { call: "reserve", key, type: WRITE_EXCLUSIVE_REGISTRANTS };
    const result = yield call;
    // On a conflict another registrant reserved the disk first, which serves the same purpose.
    if (result.result !== "done" && !isConflict(result)) return failed(failureText(result));
    state = yield* readReservations();
    if (!isState(state)) return failed(failureText(state));
  }
  if (!state.keys.includes(key)) {
    return failed("this node's registration key disappeared while it was reserving the disk");
  }
  if (state.holder === null) return failed("this node could not reserve the disk");
  if (!isReserved(state)) {
    return failed(
      `the disk is reserved with type ${state.type}, not ${WRITE_EXCLUSIVE_REGISTRANTS}`,
    );
  }
  return { end: "ready", key, state, aborts: null, refusal: null };
}

function failed(why: string): { readonly end: "failed"; readonly why: string } {
  return { end: "failed", why };
}

/** Number of heartbeat intervals after which a failed disk is opened again. */
export const REOPEN_BEATS = 5;

/** Returns when to reopen a disk that failed at `since`. */
export function reopenAt(context: StorageContext, since = context.now()): Instant {
  // Paused services may be waiting for the witness.
  const beats = context.lapse === "paused" ? 1 : REOPEN_BEATS;
  return after(since, beats * context.timing.beatMs);
}
