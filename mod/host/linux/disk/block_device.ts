/**
 * Opens a shared disk for the helper process that does its I/O. The disk can be a device, a file,
 * or a directory that acts as the witness.
 *
 * @module
 */
import type { DiskFailure, DiskReport, ReservationCommand, ReservationState } from "../../ports.ts";
import { type DevicePlace, placeOf } from "./device_paths.ts";
import { FolderDisk, isWitnessFolder } from "../../witness/folder_disk.ts";
import { fileMemory, shortMemory } from "../../witness/revision_file.ts";
import { DirectFile } from "./direct_io.ts";
import { MEMORY_VARIABLE } from "./port.ts";
import { heldProcess } from "./hung_workers.ts";
import { LunFile } from "./fake_lun.ts";
import { NvmeWay } from "./nvme_reservations.ts";
import { PrWay } from "./pr_ioctl_reservations.ts";
import { ScsiWay } from "./scsi_reservations.ts";
import { isFailure, type ReservationWay, type WorkerDisk } from "./worker_disk.ts";

/** A SCSI or NVMe disk. Every method blocks. */
class DeviceDisk implements WorkerDisk {
  readonly kind: "scsi" | "nvme";
  readonly sizeBytes: number;
  readonly #place: DevicePlace;
  readonly #data: DirectFile;
  readonly #way: ReservationWay;

  constructor(place: DevicePlace, data: DirectFile, way: ReservationWay) {
    this.#place = place;
    this.kind = place.kind;
    this.sizeBytes = data.sizeBytes;
    this.#data = data;
    this.#way = way;
  }

  read(offset: number, length: number): Uint8Array | DiskFailure {
    return this.#data.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array): DiskFailure | null {
    return this.#data.write(offset, bytes);
  }

  /**
   * Always fails as unsupported: the SCSI targets that were tested accept at most one 512-byte
   * block per COMPARE AND WRITE, which is too little for any caller.
   */
  compareAndWrite(): DiskFailure | null {
    return {
      failure: "unsupported",
      detail: "The disk cannot compare and write this many bytes in one command",
    };
  }

  drain(): DiskFailure | null {
    const held = heldProcess(this.#place.data);
    if (held === null) {
      this.#data.flush();
      return null;
    }
    const detail =
      `An earlier write by process ${held} on this host is stuck and may still reach the disk`;
    return { failure: "io", detail };
  }

  command(command: ReservationCommand): DiskFailure | null {
    return this.#way.command(command);
  }

  readReservations(): ReservationState | DiskFailure {
    return this.#way.readReservations();
  }

  inspect(): DiskReport | DiskFailure {
    return this.#way.inspect();
  }

  tryWrite(): DiskFailure | null {
    return this.#way.tryWrite();
  }

  close(): void {
    this.#data.close();
    this.#way.close();
  }
}

/**
 * Opens a regular file, a block device, a SCSI generic device, or a directory that acts as the
 * witness. When a file or directory emulates a disk, `nexus` identifies this process, as a SCSI I_T
 * nexus would.
 */
export function openWorkerDisk(name: string, nexus: string): WorkerDisk | DiskFailure {
  let path: string;
  let info: Deno.FileInfo;
  try {
    // A disk can have several names through symbolic links, so use its real path.
    path = Deno.realPathSync(name);
    info = Deno.statSync(path);
  } catch (error) {
    const absent = error instanceof Deno.errors.NotFound;
    if (absent && isWitnessFolder(name)) return openFolder(name, nexus);
    return {
      failure: absent ? "absent" : "denied",
      detail: `Cannot determine the type of "${name}"`,
    };
  }
  if (info.isFile) return LunFile.open(path, nexus);
  if (info.isDirectory && isWitnessFolder(name)) return openFolder(name, nexus);
  const generic = info.isCharDevice === true && /^\/dev\/sg\d+$/.test(path);
  if (info.isBlockDevice !== true && !generic) {
    return { failure: "unsupported", detail: `"${path}" is neither a file nor a block device` };
  }
  const look = () => placeOf(path, info.rdev ?? 0);
  const place = look();
  return isFailure(place) ? place : openDevice(place, () => {
    const now = look();
    return isFailure(now) ? [] : now.paths;
  });
}

/**
 * Opens a directory that acts as the witness. Symbolic links in `path` are not resolved, so that
 * the path is the same on every node.
 */
function openFolder(path: string, nexus: string): WorkerDisk | DiskFailure {
  const folder = Deno.env.get(MEMORY_VARIABLE);
  const memory = folder === undefined ? shortMemory() : fileMemory(folder, path);
  return FolderDisk.open(path, { nexus, memory });
}

function openDevice(place: DevicePlace, list: () => readonly string[]): WorkerDisk | DiskFailure {
  const data = DirectFile.open(place.data);
  if (isFailure(data)) return data;
  const way = openWay(place, list);
  if (!isFailure(way)) return new DeviceDisk(place, data, way);
  data.close();
  return way;
}

function openWay(
  { kind, data, paths }: DevicePlace,
  list: () => readonly string[],
): ReservationWay | DiskFailure {
  if (kind === "nvme") return NvmeWay.open(paths);
  const way = ScsiWay.open(paths, { list });
  return isFailure(way) && way.failure === "unsupported" ? PrWay.open(data) : way;
}
