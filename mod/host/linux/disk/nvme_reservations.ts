/**
 * Reservations on an NVMe namespace. A registration belongs to the host, which is identified by its
 * host identifier (`hostid` in sysfs), and covers all its paths. Any path can carry a command. If a
 * path fails, the next one is tried, unless the command may already have changed something.
 *
 * @module
 */
import { type NvmeCompletion, NvmeFile } from "../../ffi/nvme_ioctl.ts";
import {
  acquire,
  decodeModel,
  decodeNamespace,
  decodeReport,
  endOf,
  flush,
  identify,
  type NvmeCommand,
  type NvmeReport,
  register,
  release,
  reservationReport,
} from "../../nvme/command.ts";
import type { DiskFailure, DiskReport, ReservationCommand, ReservationState } from "../../ports.ts";
import { NO_KEY } from "../../scsi/command.ts";
import { failureOfErrno, isNoSuchCall } from "./errno.ts";
import { isFailure, type ReservationWay } from "./worker_disk.ts";

/** Timeout for one command, the same as in the kernel's own driver. */
const COMMAND_MS = 30_000;

/** A device file that accepts NVMe commands. */
export interface NvmeTarget {
  readonly path: string;
  send(command: NvmeCommand, timeoutMs: number): NvmeCompletion;
  close(): void;
}

type Register = Extract<ReservationCommand, { kind: "register" }>;

/** Reservations on one NVMe namespace. Every method blocks. */
export class NvmeWay implements ReservationWay {
  readonly #files: readonly NvmeTarget[];
  /** The path that returned the last response. It is tried first. */
  #working: NvmeTarget | null = null;
  /** Whether registrations can survive a power loss; null until the namespace has been queried. */
  #persists: boolean | null = null;

  constructor(files: readonly NvmeTarget[]) {
    this.#files = files;
  }

  /** Opens all paths to an NVMe namespace; fails only if none of them can be opened. */
  static open(names: readonly string[]): NvmeWay | DiskFailure {
    const files: NvmeFile[] = [];
    let failure: DiskFailure = { failure: "absent", detail: "There is no path to the disk" };
    for (const name of names) {
      const file = NvmeFile.open(name);
      if (typeof file !== "number") files.push(file);
      else failure = failureOfErrno(file, `open "${name}"`);
    }
    return files.length === 0 ? failure : new NvmeWay(files);
  }

  command(command: ReservationCommand): DiskFailure | null {
    switch (command.kind) {
      case "register":
        return this.#register(command);
      case "reserve":
        return this.#do(acquire("acquire", command));
      case "release":
        return this.#do(release("release", command));
      case "clear":
        return this.#do(release("clear", command));
      case "preempt": {
        const { abort = true } = command;
        return this.#do(acquire(abort ? "preemptAndAbort" : "preempt", command));
      }
    }
  }

  readReservations(): ReservationState | DiskFailure {
    const report = this.#report();
    return isFailure(report) ? report : report.state;
  }

  inspect(): DiskReport | DiskFailure {
    const report = this.#report();
    if (isFailure(report)) return report;
    const known = this.#ask(identify("namespace"));
    const namespace = isFailure(known) ? null : decodeNamespace(known);
    const controller = this.#ask(identify("controller"));
    const { state, persists, registrations } = report;
    const can = namespace?.capabilities ?? null;
    return {
      name: namespace?.name ?? null,
      model: isFailure(controller) ? "" : decodeModel(controller),
      through: "NVMe",
      paths: this.#files.map(({ path }) => path),
      state,
      capabilities: can === null ? null : { ...can, persistActive: persists },
      registrations: registrations.map(({ key, holds, controller, host }) => ({
        ...{ key, allTargetPorts: true, holds: holds ? state.type : null },
        ...{ targetPort: controller, initiatorPort: `nvme.${host}` },
      })),
      compareBlocks: 0,
      raw: { keys: null, reservation: null, capabilities: null, fullStatus: null },
    };
  }

  tryWrite(): DiskFailure | null {
    return this.#do(flush());
  }

  close(): void {
    for (const file of this.#files) file.close();
  }

  #register(ask: Register): DiskFailure | null {
    const { old, key } = ask;
    if (ask.initiatorPorts.length > 0) {
      return { failure: "unsupported", detail: "An NVMe host can register only itself" };
    }
    const persist = ask.persist ?? (this.#canPersist() ? true : null);
    if (key === NO_KEY) return this.#unregister(old, persist);
    if (old !== null && old !== NO_KEY) return this.#do(register("replace", { old, key, persist }));
    const made = this.#do(register("register", { old, key, persist }));
    // A conflict means that the host is already registered under another key, which is then
    // replaced.
    const replaces = old === null && made?.failure === "conflict";
    return replaces ? this.#do(register("replace", { old, key, persist })) : made;
  }

  #unregister(old: string | null, persist: boolean | null): DiskFailure | null {
    const done = this.#do(register("unregister", { old, key: NO_KEY, persist }));
    // A conflict means that there was no registration to remove, which is what the caller wanted.
    return done?.failure === "conflict" && (old === null || old === NO_KEY) ? null : done;
  }

  #canPersist(): boolean {
    if (this.#persists === null) {
      const known = this.#ask(identify("namespace"));
      if (isFailure(known)) return false;
      this.#persists = decodeNamespace(known)?.capabilities?.persist ?? false;
    }
    return this.#persists;
  }

  #report(): NvmeReport | DiskFailure {
    const bytes = this.#ask(reservationReport());
    if (isFailure(bytes)) return bytes;
    return decodeReport(bytes) ??
      { failure: "io", detail: "Reservation Report: malformed response" };
  }

  #do(command: NvmeCommand): DiskFailure | null {
    const answer = this.#ask(command);
    return isFailure(answer) ? answer : null;
  }

  /** Sends a command over the first path that works. */
  #ask(command: NvmeCommand): Uint8Array | DiskFailure {
    let failure: DiskFailure = { failure: "io", detail: `${command.name}: no path works` };
    const others = this.#files.filter((file) => file !== this.#working);
    for (const file of this.#working === null ? others : [this.#working, ...others]) {
      const sent = file.send(command, COMMAND_MS);
      if ("errno" in sent) {
        failure = isNoSuchCall(sent.errno)
          ? { failure: "unsupported", detail: `"${file.path}" does not accept NVMe commands` }
          : failureOfErrno(sent.errno, `${command.name} on "${file.path}"`);
        // The kernel did not send the command, or the response was lost. Retry it on the next
        // path, unless it may have changed something.
        if (command.transfer.way === "out") return failure;
        continue;
      }
      const end = endOf(sent.status);
      const passes = end === "astray" || end === "lost";
      if (!passes) this.#working = file;
      if (end === "done") return sent.data;
      failure = failureOf(end, `${command.name}: status ${sent.status.toString(16)}h`);
      if (!passes || (end === "lost" && command.transfer.way === "out")) return failure;
    }
    return failure;
  }
}

function failureOf(end: Exclude<ReturnType<typeof endOf>, "done">, detail: string): DiskFailure {
  if (end === "conflict") return { failure: "conflict", detail: `${detail}: reservation conflict` };
  if (end === "unsupported") {
    return { failure: "unsupported", detail: `${detail}: the disk does not support it` };
  }
  return { failure: "io", detail };
}
