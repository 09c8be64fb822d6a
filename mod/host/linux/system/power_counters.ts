/**
 * Queries the drives and the BMC to find out whether this host lost power. The calls block, and a
 * hung drive does not respond in time, so only a Worker may make them.
 *
 * @module
 */
import { CommandFile } from "../../ffi/block_ioctl.ts";
import { IpmiDevice } from "../../ffi/ipmi_device.ts";
import { NvmeFile, READ_ONLY_FLAGS } from "../../ffi/nvme_ioctl.ts";
import { type LogNews, readNews } from "../../ipmi/event_log.ts";
import { healthLog, powerCyclesIn as nvmeCycles } from "../../nvme/smart_log.ts";
import { powerCyclesIn as ataCycles, smartReadData } from "../../scsi/ata_smart.ts";
import { BOARD, type OwnDrive, ownDrives } from "./own_drives.ts";

const DRIVE_MS = 5000;
const BOARD_MS = 2000;

/** The power history of this host, as reported by its drives and its BMC. */
export interface PowerReading {
  /** The power cycle count of each drive, by drive id. */
  readonly cycles: Readonly<Record<string, number>>;
  /**
   * New events in the BMC's log; null if there is no BMC, or it does not respond.
   */
  readonly board: LogNews | null;
}

/**
 * Queries the drives and the BMC. `since` is the newest known record in the BMC's event log, or
 * null.
 */
export function readPower(since: number | null): PowerReading {
  const cycles = ownDrives().flatMap((drive) => {
    const count = cyclesOf(drive);
    return count === null ? [] : [[drive.id, count] as const];
  });
  const board = IpmiDevice.open(BOARD);
  try {
    return {
      cycles: Object.fromEntries(cycles),
      board: board && readNews((request) => board.ask(request, BOARD_MS), since),
    };
  } finally {
    board?.close();
  }
}

/** Returns a drive's power cycle count; null if it does not report one. */
function cyclesOf({ path, kind }: OwnDrive): number | null {
  if (kind === "nvme") {
    const file = NvmeFile.open(path, READ_ONLY_FLAGS);
    if (typeof file === "number") return null;
    const end = file.send(healthLog(), DRIVE_MS);
    file.close();
    return "status" in end && end.status === 0 ? nvmeCycles(end.data) : null;
  }
  const file = CommandFile.open(path, READ_ONLY_FLAGS);
  if (typeof file === "number") return null;
  const end = file.scsi(smartReadData(), DRIVE_MS);
  file.close();
  return typeof end === "number" ? null : ataCycles(end.data);
}
