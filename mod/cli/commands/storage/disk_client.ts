/**
 * Gives commands access to a disk on this host. Every call returns within a time limit, even if the
 * disk does not respond. Such a disk is reported as hung; a process that is blocked on it cannot
 * exit until the kernel releases it.
 *
 * @module
 */
import { type ProblemCode, ProblemError } from "../../../base/problem/problem.ts";
import type {
  Disk,
  DiskFailure,
  DiskPort,
  DiskReport,
  ReservationCommand,
} from "../../../host/ports.ts";

const CODES: Readonly<Record<DiskFailure["failure"], ProblemCode>> = {
  conflict: "storage.conflict",
  io: "storage.unusable",
  differs: "storage.unusable",
  hung: "storage.hung",
  absent: "storage.unusable",
  unsupported: "storage.unsupported",
  denied: "storage.unusable",
};

/** One open disk. */
export class DiskHand {
  readonly path: string;
  readonly #disk: Disk;
  readonly #limitMs: number;

  private constructor(path: string, disk: Disk, limitMs: number) {
    this.path = path;
    this.#disk = disk;
    this.#limitMs = limitMs;
  }

  /** Opens a disk. Throws a ProblemError if that fails. */
  static async open(port: DiskPort, path: string, limitMs: number): Promise<DiskHand> {
    const disk = await within<Disk | DiskFailure>(limitMs, (done) => port.open(path, done));
    if ("failure" in disk) throw problemOf(path, disk);
    return new DiskHand(path, disk, limitMs);
  }

  /** Sends a reservation command to the disk; returns the failure, or null on success. */
  command(command: ReservationCommand): Promise<DiskFailure | null> {
    return within(this.#limitMs, (done) => this.#disk.command(command, done));
  }

  inspect(): Promise<DiskReport | DiskFailure> {
    return within(this.#limitMs, (done) => this.#disk.inspect(done));
  }

  tryWrite(): Promise<DiskFailure | null> {
    return within(this.#limitMs, (done) => this.#disk.tryWrite(done));
  }

  /** Inspects the disk and its reservations. Throws a ProblemError if that fails. */
  async report(): Promise<DiskReport> {
    const report = await this.inspect();
    if ("failure" in report) throw problemOf(this.path, report);
    return report;
  }

  close(): void {
    this.#disk.close();
  }
}

/** Converts a disk failure to a ProblemError. */
export function problemOf(path: string, { failure, detail }: DiskFailure): ProblemError {
  return new ProblemError(CODES[failure], `"${path}": ${detail}`);
}

function within<T>(
  limitMs: number,
  start: (done: (value: T | DiskFailure) => void) => void,
): Promise<T | DiskFailure> {
  return new Promise((resolve) => {
    const hung: DiskFailure = { failure: "hung", detail: `no response within ${limitMs / 1000} s` };
    const timer = setTimeout(() => resolve(hung), limitMs);
    start((value) => {
      clearTimeout(timer);
      resolve(value);
    });
  });
}
