/**
 * The disk that a disk I/O process has open: a device, or a file or witness folder that stands in
 * for one.
 *
 * @module
 */
import type { DiskFailure, DiskReport, ReservationCommand, ReservationState } from "../../ports.ts";

/** Writes `bytes` if the disk contains `expect`. Both have the same length. */
export interface CompareAndWrite {
  readonly offset: number;
  readonly expect: Uint8Array;
  readonly bytes: Uint8Array;
}

/** One open disk. Every method blocks. */
export interface WorkerDisk {
  readonly kind: "scsi" | "nvme" | "file" | "witness";
  readonly sizeBytes: number;
  read(offset: number, length: number): Uint8Array | DiskFailure;
  write(offset: number, bytes: Uint8Array): DiskFailure | null;
  compareAndWrite(ask: CompareAndWrite): DiskFailure | null;
  /**
   * Flushes this host's queued writes, so that none of them can reach the disk after this call. See
   * `Disk.drain`.
   */
  drain(): DiskFailure | null;
  command(command: ReservationCommand): DiskFailure | null;
  readReservations(): ReservationState | DiskFailure;
  inspect(): DiskReport | DiskFailure;
  tryWrite(): DiskFailure | null;
  close(): void;
}

/** The reservation commands of a device, over SCSI, NVMe or the block layer. Each method blocks. */
export interface ReservationWay {
  command(command: ReservationCommand): DiskFailure | null;
  readReservations(): ReservationState | DiskFailure;
  inspect(): DiskReport | DiskFailure;
  tryWrite(): DiskFailure | null;
  close(): void;
}

/** True if the value is a failure rather than a result. */
export function isFailure(value: unknown): value is DiskFailure {
  return typeof value === "object" && value !== null && "failure" in value;
}
