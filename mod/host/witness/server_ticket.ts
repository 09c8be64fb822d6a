/**
 * A witness server ticket: everything that a cluster needs to claim a volume on that server,
 * as a single word. It can be used only once, because the cluster then gives the volume a new
 * secret.
 *
 * @module
 */
import { parseAddress } from "../../base/address.ts";
import { parseWord, printWord } from "../../base/codec/pasted_word.ts";
import { decode, encode, hex, list, struct, text, u8 } from "../../base/codec/schema.ts";

/** Version of the ticket format; any other version is refused. */
const TICKET_FORM = 1;
const PREFIX = "pentad-witness-";
/** Maximum number of addresses in a ticket. */
export const ADDRESSES_MAX = 8;
const ADDRESS_BYTES_MAX = 260;

const TICKET = struct({
  form: u8,
  id: hex(16),
  secret: hex(32),
  addresses: list(text(ADDRESS_BYTES_MAX), ADDRESSES_MAX),
});

/** The contents of a ticket. */
export interface WitnessTicket {
  /** The id of the volume on the server: 32 hex digits. */
  readonly id: string;
  /** The secret that gives the right to claim the volume: 64 hex digits. */
  readonly secret: string;
  /** The server's addresses, each in the form `HOST:PORT`, in the order in which to try them. */
  readonly addresses: readonly string[];
}

/** Formats the ticket as a single word that is safe to copy and paste. */
export function printWitnessTicket(ticket: WitnessTicket): string {
  return printWord(PREFIX, encode(TICKET, { form: TICKET_FORM, ...ticket }));
}

/**
 * Parses a ticket that the user pasted; null if it is invalid, incomplete, or in another version of
 * the format.
 */
export function parseWitnessTicket(input: string): WitnessTicket | null {
  const bytes = parseWord(PREFIX, input);
  const ticket = bytes === null ? null : decode(TICKET, bytes);
  if (ticket === null || ticket.form !== TICKET_FORM || ticket.addresses.length === 0) return null;
  if (ticket.addresses.some((each) => parseAddress(each) === null)) return null;
  const { id, secret, addresses } = ticket;
  return { id, secret, addresses };
}
