/**
 * Reads the power cycle count of an NVMe drive. Pure.
 *
 * NVM Express Base Specification 2.0, "Get Log Page command" (5.16) and "SMART / Health Information"
 * (log page 02h). Numbers are little-endian.
 *
 * @module
 */
import type { NvmeCommand } from "./command.ts";

const GET_LOG_PAGE = 0x02;
const SMART = 0x02;
const PAGE_BYTES = 512;
/** Offset of the "Power Cycles" field, a 16-byte number. */
const POWER_CYCLES_AT = 112;
/** The namespace ID that selects the whole controller. */
const ALL_NAMESPACES = 0xffffffff;

/** Builds the Get Log Page command that requests the controller's health information. */
export function healthLog(): NvmeCommand {
  return {
    ...{ name: "Get Log Page", admin: true, opcode: GET_LOG_PAGE, namespace: ALL_NAMESPACES },
    // Command dword 10 holds the length in dwords minus one (NUMDL), and the log page ID (LID).
    ...{ cdw10: ((PAGE_BYTES / 4 - 1) << 16) + SMART, cdw11: 0 },
    transfer: { way: "in", lengthMax: PAGE_BYTES },
  };
}

/** The number of power cycles; null if the drive does not count them. */
export function powerCyclesIn(page: Uint8Array): number | null {
  if (page.length < PAGE_BYTES) return null;
  const view = new DataView(page.buffer, page.byteOffset);
  const count = view.getBigUint64(POWER_CYCLES_AT, true);
  const isPlausible = view.getBigUint64(POWER_CYCLES_AT + 8, true) === 0n &&
    count <= BigInt(Number.MAX_SAFE_INTEGER);
  // A count of 0 means that the drive does not count power cycles: it must have been powered on at
  // least once.
  return isPlausible && count > 0n ? Number(count) : null;
}
