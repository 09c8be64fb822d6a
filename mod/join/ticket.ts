/**
 * A one-time ticket: everything that the invited host must know, in one line of text.
 *
 * The secret is the pre-shared key of one encrypted session; the ID, sent in the clear, identifies
 * the ticket. The cluster ID lets the joiner name the cluster. Apart from that, the ticket reveals
 * only addresses of members.
 *
 * @module
 */
import { type ClusterId, clusterId } from "../base/id.ts";
import { decode, encode, hex, list, struct, text, u8 } from "../base/codec/schema.ts";
import { deriveKey } from "../base/codec/seal.ts";
import { fromHex } from "../base/codec/bytes.ts";
import { parseWord, printWord } from "../base/codec/pasted_word.ts";
import { assert } from "../base/assert.ts";

/** Format version of the ticket; a joiner refuses any other. */
const TICKET_FORM = 1;
const PREFIX = "pentad-ticket-";
/** Maximum number of addresses in a ticket. */
export const PEERS_MAX = 8;
/** Maximum length of each address in bytes. */
const PEER_BYTES_MAX = 255;

const TICKET = struct({
  form: u8,
  cluster: hex(16),
  id: hex(16),
  secret: hex(32),
  peers: list(text(PEER_BYTES_MAX), PEERS_MAX),
});

/** The content of a ticket. `id` is 32 hex digits, `secret` 64. */
export interface Ticket {
  readonly cluster: ClusterId;
  readonly id: string;
  readonly secret: string;
  /** Peer addresses `HOST:PORT` to try, in order. */
  readonly peers: readonly string[];
}

/** Encodes a join ticket as a single word that can be copied and pasted. */
export function printTicket(ticket: Ticket): string {
  return printWord(PREFIX, encode(TICKET, { form: TICKET_FORM, ...ticket }));
}

/**
 * Parses a pasted join ticket; null if the text is not a ticket, is cut off, or has another format.
 */
export function parseTicket(input: string): Ticket | null {
  const bytes = parseWord(PREFIX, input);
  const ticket = bytes === null ? null : decode(TICKET, bytes);
  if (ticket === null || ticket.form !== TICKET_FORM || ticket.peers.length === 0) return null;
  return { ...ticket, cluster: clusterId(ticket.cluster) };
}

/** Derives the pre-shared key of the session that a ticket opens. */
export function ticketKey(secret: string): Uint8Array {
  const bytes = fromHex(secret);
  assert(bytes !== null && bytes.length === 32, "A ticket's secret is 32 bytes of hex");
  return deriveKey(bytes, "pentad join session");
}
