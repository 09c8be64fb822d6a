/** Listens to the guest `talks` of tests/host/guests.ts, which broadcasts what it has written. @module */
import { createSocket } from "node:dgram";
import { THROUGH_ADDRESS } from "../answers.ts";
import type { Report } from "./probe.ts";

export const GUEST_MAC = "02:72:00:00:00:01";
const PORT = 9;
/** Where the guest puts its two numbers into the datagram. */
const FOUND_AT = 14;
const WRITTEN_AT = 18;

/** The headers of the 128 bytes that the guest sends: Ethernet, IPv4 from 0.0.0.0 to all, and UDP. */
export const GUEST_FRAME: Uint8Array = Uint8Array.fromHex(
  `ffffffffffff ${GUEST_MAC} 0800 4500007200000000 40117a7c 00000000 ffffffff 00090009 005e0000`
    .replace(/[ :]/g, ""),
);

/** Reports each write that the guest confirms. It repeats its last number while a write hangs. */
export function listenToGuest(report: Report): void {
  let last = 0;
  createSocket("udp4").bind(PORT).on("message", (datagram) => {
    const written = datagram.readUInt32LE(WRITTEN_AT);
    if (written === last || written === 0) return;
    last = written;

    const at = Date.now();
    const found = datagram.readUInt32LE(FOUND_AT);
    report({ source: THROUGH_ADDRESS, sentAt: at, at, written, found });
  });
}
