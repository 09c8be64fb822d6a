/**
 * A disk whose calls are carried out by a disk process or by a witness on another host. Each call
 * is checked here, and then sent as a message that `disk/worker_messages.ts` defines.
 *
 * @module
 */
import type {
  Disk,
  DiskFailure,
  DiskReport,
  PreemptRequest,
  ReservationCommand,
  ReservationState,
  ReservationType,
} from "../../ports.ts";
import { NO_KEY } from "../../scsi/command.ts";
import { isIscsiName } from "../../scsi/transport_id.ts";
import { transferFault } from "./direct_io.ts";
import {
  type DiskAnswer,
  type DiskRequest,
  EXCHANGE_BYTES_MAX,
  PORTS_MAX,
} from "./worker_messages.ts";

/** A call for a disk, such as a read: a request without the tag that matches it to its response. */
export type DiskCall = DiskRequest["call"];
/** The result of a call: a response without the tag that matches it to its request. */
export type DiskResult = DiskAnswer["result"];
/** Called with the result of one call. */
export type DiskDone = (result: DiskResult) => void;

/** Carries calls to the process or host that executes them. */
export interface DiskLine {
  /** Sends one call. Then calls `done` exactly once, with the result. */
  ask(call: DiskCall, done: DiskDone): void;
  /** Fails all pending and all later calls. */
  end(): void;
}

/** A disk whose calls go over a {@link DiskLine}. */
export class FramedDisk implements Disk {
  readonly kind: "scsi" | "nvme" | "file" | "witness";
  readonly sizeBytes: number;
  readonly #line: DiskLine;

  constructor(line: DiskLine, opened: Extract<DiskResult, { kind: "opened" }>) {
    this.#line = line;
    this.kind = opened.disk;
    this.sizeBytes = opened.sizeBytes;
  }

  read(offset: number, length: number, done: (result: Uint8Array | DiskFailure) => void): void {
    const fault = transferFault(offset, length, this.sizeBytes);
    if (fault !== null) return queueMicrotask(() => done(fault));
    this.#line.ask(
      { kind: "read", offset, length },
      (result) => done(result.kind === "bytes" ? result.bytes : failureOf(result)),
    );
  }

  write(offset: number, bytes: Uint8Array, done: (failure: DiskFailure | null) => void): void {
    const fault = transferFault(offset, bytes.length, this.sizeBytes);
    if (fault !== null) return queueMicrotask(() => done(fault));
    this.#line.ask({ kind: "write", offset, bytes }, plain(done));
  }

  compareAndWrite(
    ask: { readonly offset: number; readonly expect: Uint8Array; readonly bytes: Uint8Array },
    done: (failure: DiskFailure | null) => void,
  ): void {
    const { offset, expect, bytes } = ask;
    const long = bytes.length > EXCHANGE_BYTES_MAX || expect.length !== bytes.length;
    const fault = long ? MISMATCHED : transferFault(offset, bytes.length, this.sizeBytes);
    if (fault !== null) return queueMicrotask(() => done(fault));
    this.#line.ask({ kind: "exchange", offset, expect, bytes }, plain(done));
  }

  drain(done: (failure: DiskFailure | null) => void): void {
    this.#line.ask({ kind: "drain" }, plain(done));
  }

  register(key: string, done: (failure: DiskFailure | null) => void): void {
    // Reject a reservation key of zero: registering it would unregister this host instead.
    if (key === NO_KEY) return queueMicrotask(() => done(notAKey(key)));
    this.command({ kind: "register", old: null, key, ...WHERE_IT_CAN }, done);
  }

  replace(
    { old, key }: { readonly old: string; readonly key: string },
    done: (failure: DiskFailure | null) => void,
  ): void {
    const none = [old, key].find((each) => each === NO_KEY);
    if (none !== undefined) return queueMicrotask(() => done(notAKey(none)));
    this.command({ kind: "register", old, key, ...WHERE_IT_CAN }, done);
  }

  unregister(key: string, done: (failure: DiskFailure | null) => void): void {
    this.command({ kind: "register", old: key, key: NO_KEY, ...WHERE_IT_CAN }, done);
  }

  reserve(key: string, type: ReservationType, done: (failure: DiskFailure | null) => void): void {
    this.command({ kind: "reserve", key, type }, done);
  }

  preempt(ask: PreemptRequest, done: (failure: DiskFailure | null) => void): void {
    this.command({ kind: "preempt", ...ask }, done);
  }

  readReservations(done: (result: ReservationState | DiskFailure) => void): void {
    this.#line.ask({ kind: "reservations" }, (result) => {
      if (result.kind !== "reservations") return done(failureOf(result));
      const { generation, keys, holder, type } = result;
      done({ generation, keys, holder, type });
    });
  }

  command(command: ReservationCommand, done: (failure: DiskFailure | null) => void): void {
    const fault = commandFault(command);
    if (fault !== null) return queueMicrotask(() => done(fault));
    this.#line.ask({ kind: "command", command: complete(command) }, plain(done));
  }

  inspect(done: (result: DiskReport | DiskFailure) => void): void {
    this.#line.ask({ kind: "inspect" }, (result) => {
      if (result.kind !== "report") return done(failureOf(result));
      const { kind: _, ...report } = result;
      done(report);
    });
  }

  tryWrite(done: (failure: DiskFailure | null) => void): void {
    this.#line.ask({ kind: "tryWrite" }, plain(done));
  }

  close(): void {
    this.#line.end();
  }
}

const WHERE_IT_CAN = { persist: null, allTargetPorts: false, initiatorPorts: [] } as const;

type Framed = Extract<DiskCall, { kind: "command" }>["command"];

/** Returns a reservation command in its wire form, with defaults for any omitted fields. */
export function complete(command: ReservationCommand): Framed {
  if (command.kind === "preempt") return { ...command, abort: command.abort ?? true };
  if (command.kind !== "register") return command;
  return { ...command, initiatorPorts: [...command.initiatorPorts] };
}

/** Checks a command before it is sent; returns what is wrong, or null. */
function commandFault(command: ReservationCommand): DiskFailure | null {
  const more = command.kind === "preempt"
    ? command.victim
    : command.kind === "register"
    ? command.old
    : null;
  for (const key of [command.key, more]) {
    if (key !== null && !/^[0-9a-f]{16}$/.test(key)) return notAKey(key);
  }
  if (command.kind !== "register") return null;
  const { initiatorPorts } = command;
  if (initiatorPorts.length > PORTS_MAX) {
    return { failure: "io", detail: `Too many initiator ports: ${initiatorPorts.length}` };
  }
  const stranger = initiatorPorts.find((name) => !isIscsiName(name));
  if (stranger === undefined) return null;
  return { failure: "io", detail: `"${stranger}" is not an iSCSI name` };
}

function notAKey(key: string): DiskFailure {
  return { failure: "io", detail: `"${key}" is not a reservation key` };
}

const MISMATCHED: DiskFailure = {
  failure: "io",
  detail:
    `Cannot compare and write more than ${EXCHANGE_BYTES_MAX} bytes, or blocks of different lengths`,
};

function plain(done: (failure: DiskFailure | null) => void): DiskDone {
  return (result) => done(result.kind === "done" ? null : failureOf(result));
}

/**
 * Returns the failure that a response reports. A response of an unexpected kind counts as a
 * failure, too.
 */
export function failureOf(result: DiskResult): DiskFailure {
  if (result.kind === "failed") return { failure: result.failure, detail: result.detail };
  return {
    failure: "io",
    detail: `The disk returned an unexpected response of type "${result.kind}"`,
  };
}
