/**
 * Determines how a SCSI command ended from what the kernel returns (scsi/sg.h: status, host_status,
 * driver_status, sense). Pure.
 *
 * The success of the ioctl says nothing about the command: it also returns 0 for CHECK CONDITION
 * and for RESERVATION CONFLICT.
 *
 * @module
 */
import type { DiskFailure } from "../ports.ts";
import { isRegistration } from "./command.ts";
import {
  decodeSense,
  isSense,
  type Sense,
  SENSE_KEY,
  senseText,
  tellsOfEjection,
} from "./sense.ts";

/** What the kernel returns for a completed SCSI command. */
export interface Completion {
  /** SCSI status: SAM-5, "Status codes". */
  readonly status: number;
  /** Status from the host adapter: scsi/scsi_status.h, `enum scsi_host_status`. */
  readonly hostStatus: number;
  /** Status from the kernel's driver. 08h only indicates that there is sense data. */
  readonly driverStatus: number;
  /** The sense data that was actually written. */
  readonly sense: Uint8Array;
  /** The data that was actually transferred: the requested length minus the residual. */
  readonly data: Uint8Array;
}

/** How a command ended. */
export type Outcome =
  | { readonly end: "good"; readonly data: Uint8Array }
  /** RESERVATION CONFLICT: an ordinary result, not an error. */
  | { readonly end: "conflict" }
  /** CHECK CONDITION: the target explains in sense data what happened. */
  | { readonly end: "sense"; readonly sense: Sense }
  /** Not executed, but worth a retry later: BUSY, TASK SET FULL, ACA ACTIVE. */
  | { readonly end: "busy"; readonly status: string }
  /**
   * Lost by the path, the adapter or the kernel: it is unknown whether the command was executed.
   */
  | { readonly end: "lost"; readonly why: string };

const GOOD = 0x00;
const CHECK_CONDITION = 0x02;
const CONDITION_MET = 0x04;
const RESERVATION_CONFLICT = 0x18;
const TASK_ABORTED = 0x40;
const BUSY: Readonly<Record<number, string>> = {
  0x08: "BUSY",
  0x28: "TASK SET FULL",
  0x30: "ACA ACTIVE",
};

/** The names in scsi/scsi_status.h, `enum scsi_host_status`, without the prefix DID_. */
const HOST_NAMES: readonly string[] = [
  ...["OK", "NO_CONNECT", "BUS_BUSY", "TIME_OUT", "BAD_TARGET", "ABORT", "PARITY", "ERROR"],
  ...["RESET", "BAD_INTR", "PASSTHROUGH", "SOFT_ERROR", "IMM_RETRY", "REQUEUE"],
  ...["TRANSPORT_DISRUPTED", "TRANSPORT_FAILFAST", "TARGET_FAILURE", "NEXUS_FAILURE"],
  ...["ALLOC_FAILURE", "MEDIUM_ERROR", "TRANSPORT_MARGINAL"],
];
/** DID_NEXUS_FAILURE: how older kernels report RESERVATION CONFLICT. */
const NEXUS_FAILURE = 0x11;
/**
 * DID_TARGET_FAILURE, DID_MEDIUM_ERROR: the kernel's summary of an error that the sense data
 * describes better.
 */
const TARGET_SPOKE: readonly number[] = [0x10, 0x13];
/** DRIVER_SENSE: the value in the low four bits of driver_status that is not an error. */
const DRIVER_SENSE = 0x08;

/** Determines the outcome from the kernel's data. */
export function outcomeOf(completion: Completion): Outcome {
  const { status, hostStatus, driverStatus, sense: bytes, data } = completion;
  if (status === RESERVATION_CONFLICT || hostStatus === NEXUS_FAILURE) return { end: "conflict" };
  const told = status === CHECK_CONDITION && TARGET_SPOKE.includes(hostStatus);
  if (hostStatus !== 0 && !told) {
    const name = HOST_NAMES[hostStatus] ?? "UNKNOWN";
    return { end: "lost", why: `the path failed: host status ${hostStatus} (DID_${name})` };
  }
  if (status === CHECK_CONDITION) {
    const sense = decodeSense(bytes);
    if (sense === null) return { end: "lost", why: "CHECK CONDITION without sense data" };
    // The target executed the command after recovering from an error.
    if (sense.key === SENSE_KEY.recovered && !sense.deferred) return { end: "good", data };
    // A deferred error belongs to an earlier command; this command was not executed (SPC-4,
    // "Deferred errors").
    return { end: "sense", sense };
  }
  const busy = BUSY[status];
  if (busy !== undefined) return { end: "busy", status: busy };
  if (status === TASK_ABORTED) return { end: "lost", why: "another initiator aborted it" };
  const driver = driverStatus & 0x0f;
  if (driver !== 0 && driver !== DRIVER_SENSE) {
    return { end: "lost", why: `the kernel's driver failed: driver status ${driverStatus}` };
  }
  if (status === GOOD || status === CONDITION_MET) return { end: "good", data };
  return { end: "lost", why: `unknown status ${status.toString(16)}h` };
}

/**
 * True if the command was not executed because this path does not lead to the logical unit at the
 * moment, so another path may work. A target reports this for a controller that is restarting
 * (SPC-4, "Unavailable state": 02/04/0C), or one that no longer offers the unit.
 */
export function isAstray(outcome: Outcome): boolean {
  return outcome.end === "sense" &&
    (isSense(outcome.sense, SENSE_KEY.notReady, 0x04) ||
      isSense(outcome.sense, SENSE_KEY.illegalRequest, 0x25));
}

/**
 * LOGICAL UNIT COMMUNICATION FAILURE (02/08/00). LIO, the Linux SCSI target, reports this when it
 * has carried out a registration but could not save its list of registrations, because the `pr`
 * directory of its configuration is missing. No package creates that directory.
 */
export function isUnwritten(outcome: Outcome): boolean {
  return outcome.end === "sense" && isSense(outcome.sense, SENSE_KEY.notReady, 0x08, 0x00);
}

/**
 * Converts the outcome of a command that did not succeed to a {@link DiskFailure}; `name` is the
 * command's name.
 */
export function failureOf(outcome: Exclude<Outcome, { end: "good" }>, name: string): DiskFailure {
  const detail = `${name}: ${outcomeText(outcome)}`;
  switch (outcome.end) {
    case "conflict":
      return { failure: "conflict", detail };
    case "busy":
    case "lost":
      return { failure: "io", detail };
    case "sense":
      return { failure: failureKind(outcome.sense, isRegistration(name)), detail };
  }
}

/** Describes an outcome as a phrase for use in a message. */
export function outcomeText(outcome: Outcome): string {
  switch (outcome.end) {
    case "good":
      return "done";
    case "conflict":
      return "RESERVATION CONFLICT";
    case "busy":
      return outcome.status;
    case "lost":
      return outcome.why;
    case "sense":
      return senseText(outcome.sense);
  }
}

function failureKind(sense: Sense, registers: boolean): DiskFailure["failure"] {
  if (tellsOfEjection(sense)) return "conflict";
  if (isSense(sense, SENSE_KEY.illegalRequest, 0x20)) return "unsupported";
  if (isSense(sense, SENSE_KEY.illegalRequest, 0x24)) return "unsupported";
  if (isSense(sense, SENSE_KEY.illegalRequest, 0x25)) return "absent";
  // 05/26/04: a RELEASE whose type differs from the reservation's.
  if (isSense(sense, SENSE_KEY.illegalRequest, 0x26, 0x04)) return "conflict";
  // 02/08/00: LIO's response to a RESERVE from a nexus that is not registered, and to a
  // registration that it could not save (see `isUnwritten()`).
  if (isSense(sense, SENSE_KEY.notReady, 0x08, 0x00)) return registers ? "io" : "conflict";
  if (sense.key === SENSE_KEY.dataProtect) return "denied";
  return "io";
}
