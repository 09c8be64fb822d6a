/**
 * Reads the power cycle count of a SATA drive. Pure.
 *
 * SAT-3 (INCITS 517), "ATA PASS-THROUGH (16) command"; ATA8-ACS, "SMART READ DATA". The meaning of the
 * attributes is not part of a standard, but all vendors use attribute 12 for power cycles. Numbers
 * are little-endian.
 *
 * @module
 */
import type { ScsiCommand } from "./command.ts";

const PAGE_BYTES = 512;
const ATTRIBUTES_AT = 2;
const ATTRIBUTES_MAX = 30;
const ATTRIBUTE_BYTES = 12;
/** Offset of an attribute's raw value. Some drives store other things in its last two bytes. */
const RAW_AT = 5;
const POWER_CYCLES = 12;

/** SMART READ DATA, for a drive behind the kernel's SCSI-to-ATA translation. */
export function smartReadData(): ScsiCommand {
  const cdb = new Uint8Array(16);
  // ATA PASS-THROUGH (16) with the PIO Data-In protocol: read one 512-byte block from the drive.
  cdb.set([0x85, 4 << 1, 0x0e]);
  // The SMART command with the READ DATA feature, and the signature that it requires
  [cdb[4], cdb[6], cdb[10], cdb[12], cdb[14]] = [0xd0, 1, 0x4f, 0xc2, 0xb0];
  return { name: "SMART READ DATA", cdb, transfer: { way: "in", lengthMax: PAGE_BYTES } };
}

/** The number of power cycles; null if the drive does not count them. */
export function powerCyclesIn(page: Uint8Array): number | null {
  if (page.length < PAGE_BYTES) return null;
  const view = new DataView(page.buffer, page.byteOffset);
  for (let place = 0; place < ATTRIBUTES_MAX; place++) {
    const at = ATTRIBUTES_AT + place * ATTRIBUTE_BYTES;
    if (view.getUint8(at) !== POWER_CYCLES) continue;
    return view.getUint32(at + RAW_AT, true) || null;
  }
  return null;
}
