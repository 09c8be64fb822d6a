/** Guest systems of a few bytes: each is the boot sector of a disk. @module */

/** Timer interrupts wake the guest 18 times a second; in between it uses no processor time. */
const STI = 0xfb;
const HLT = 0xf4;

/** Sends R over the serial line at each tick; without a listener it is lost. */
const SAYS_SO = [0xba, 0xf8, 0x03, 0xb0, 0x52, 0xee];
/** PM1 event and control registers of QEMU's machines (hw/acpi/core.c): status, enable, control. */
const POWER_OFF = [
  ...[0xba, 0x02, 0x06, 0xb8, 0x00, 0x01, 0xef], // out 602h, 100h: enable power button events
  ...[HLT, ...SAYS_SO, 0xba, 0x00, 0x06, 0xed, 0xf6, 0xc4, 0x01, 0x74, 0xf0], // wait until it is pressed
  ...[0xba, 0x04, 0x06, 0xb8, 0x00, 0x20, 0xef], // out 604h, 2000h: off
];
const FOR_EVER = [HLT, 0xeb, 0xfd];
/** docs/specs/pvpanic: bit 0 of port 505h; after 20 ticks. */
const PANIC = [0xb9, 20, 0, HLT, 0xe2, 0xfd, 0xba, 0x05, 0x05, 0xb0, 0x01, 0xee];

/**
 * Writes its number to block 1, 2, 3, … of its disk (INT 13h, AH=43h), one at each tick, and then
 * sends R. The last 16 bytes are the disk address packet, at 7C2Ah; the block's number in it is the
 * counter.
 */
const WRITES = [
  ...[0x31, 0xc0, 0x8e, 0xd8, STI],
  ...[0x66, 0xff, 0x06, 0x32, 0x7c], // the next number
  ...[0x66, 0xa1, 0x32, 0x7c, 0x66, 0xa3, 0x00, 0x80], // into the buffer at 8000h
  ...[0xbe, 0x2a, 0x7c, 0xb8, 0x00, 0x43, 0xb2, 0x80, 0xcd, 0x13],
  ...[0x72, 0x09, ...SAYS_SO, HLT, 0xeb, 0xde],
  ...FOR_EVER,
  ...[0x10, 0, 1, 0, 0x00, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
];

/**
 * For each byte from the serial line, increments a number of 16 bits in block 1, and then sends it.
 * The last 16 bytes are the disk address packet, at 7C3Ah.
 */
const COUNTS = [
  ...[0x31, 0xc0, 0x8e, 0xd8, STI],
  ...[HLT, 0xba, 0xfd, 0x03, 0xec, 0xa8, 0x01, 0x74, 0xf7], // wait for a byte
  ...[0xba, 0xf8, 0x03, 0xec], // take it
  ...[0xbe, 0x3a, 0x7c, 0xb8, 0x00, 0x42, 0xb2, 0x80, 0xcd, 0x13, 0x72, 0x19], // read to 8000h
  ...[0xff, 0x06, 0x00, 0x80], // the next number
  ...[0xb8, 0x00, 0x43, 0xb2, 0x80, 0xcd, 0x13, 0x72, 0x0c], // write it
  ...[0xa1, 0x00, 0x80, 0xba, 0xf8, 0x03, 0xee, 0x88, 0xe0, 0xee, 0xeb, 0xce], // send it
  ...FOR_EVER,
  ...[0x10, 0, 1, 0, 0x00, 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0],
];

export const GUESTS = {
  /** Powers off when its power button is pressed. */
  polite: [STI, ...POWER_OFF, ...FOR_EVER],
  /** Ignores its power button. */
  deaf: [STI, ...FOR_EVER],
  /** Powers off immediately. */
  leaves: [...POWER_OFF.slice(-7), ...FOR_EVER],
  /** Panics after a second. */
  panics: [STI, ...PANIC, ...FOR_EVER],
  /** Writes numbered blocks. */
  writes: WRITES,
  /** Counts requests on its disk. */
  counts: COUNTS,
} as const;

/** Writes a disk image with this guest. */
export function writeGuest(path: string, guest: keyof typeof GUESTS): void {
  const disk = new Uint8Array(1024 * 1024);
  disk.set(GUESTS[guest]);
  disk.set([0x55, 0xaa], 510);
  Deno.writeFileSync(path, disk);
}

/**
 * Describes what this host lacks for tests with real virtual machines; null if nothing is missing.
 */
export async function qemuMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "not root";
  try {
    const qemu = new Deno.Command("qemu-system-x86_64", { args: ["--version"], stdin: "null" });
    const { success } = await qemu.output();
    return success ? null : "qemu-system-x86_64 does not run";
  } catch {
    return "no qemu-system-x86_64";
  }
}
