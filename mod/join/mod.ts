/** The join core: how a host becomes a member. @module */
export { JoinCore } from "./core.ts";
export type { JoinEffect, JoinEvent } from "./events.ts";
export {
  AUTHORIZED_KEYS,
  ownerOf,
  withNodeKey,
  withOnlyNodes,
  withoutNodeKey,
  withRenamedNode,
} from "./authorized_keys.ts";
export {
  fingerprintOf,
  HOST_NAMES_MAX,
  isKnownKey,
  KNOWN_HOSTS,
  knownHostsLine,
  namesOf,
  type PublicKey,
  publicKey,
  readHostKeys,
  withHost,
  withNames,
} from "./host_key.ts";
export {
  doneNote,
  KEY_FILE,
  keyId,
  type KeyNote,
  noteAfter,
  offerOf,
  printNote,
  readNote,
  waitingFor,
} from "./key_note.ts";
export {
  CLOCK_DIFFERENCE_MS_MAX,
  type Description,
  findings,
  hasMember,
  ownAddresses,
  readDescription,
  undoFindings,
} from "./preconditions.ts";
export { parseTicket, ticketKey } from "./ticket.ts";
export { decodeAnswer, encodeHello, JOIN_VERSION } from "./wire.ts";
