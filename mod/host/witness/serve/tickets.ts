/** Creates volumes, each with a one-time ticket that a cluster uses to claim it. @module */
import { toHex } from "../../../base/codec/bytes.ts";
import { randomBytes } from "../../linux/system/random.ts";
import { printWitnessTicket } from "../server_ticket.ts";
import type { VolumeFiles } from "./volume_files.ts";

/** How long an unused ticket is still listed after it has expired. */
const EXPIRED_MS = 24 * 3600 * 1000;

/** What is needed to create a ticket. */
export interface TicketRequest {
  /** The server's addresses, each in the form `HOST:PORT`. */
  readonly addresses: readonly string[];
  readonly minutes: number;
  readonly at: Date;
}

/** Creates an unclaimed volume, and stores it durably before returning. */
export function makeTicket(
  files: VolumeFiles,
  { addresses, minutes, at }: TicketRequest,
): { readonly ticket: string; readonly id: string } {
  forgetExpired(files, new Date(at.getTime() - EXPIRED_MS).toISOString());
  const id = toHex(randomBytes(16));
  const secret = toHex(randomBytes(32));
  const until = new Date(at.getTime() + minutes * 60_000).toISOString();
  files.change(id, () => {
    return { id, secret, spent: null, made: at.toISOString(), until, claim: null, lost: 0 };
  });
  return { ticket: printWitnessTicket({ id, secret, addresses }), id };
}

function forgetExpired(files: VolumeFiles, before: string): void {
  for (const record of files.records().sound) {
    const { id } = record;
    if (record.claim !== null || record.until >= before) continue;
    // Delete the expired ticket's volume only if it is still unclaimed once the lock is held,
    // because a cluster may just have claimed it.
    files.change(id, (now) => now?.claim === null ? null : now);
  }
}
