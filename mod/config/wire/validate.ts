/**
 * Checks what clients request and what other nodes send, before any of it is encoded, stored or
 * trusted. Each check returns what is wrong, as a message fragment. The encoders assert their
 * bounds: a value that is out of bounds after these checks is a bug.
 *
 * @module
 */
import { LINKS_MAX, specFault } from "../../base/cluster/cluster.ts";
import { textLength } from "../../base/codec/bytes.ts";
import { isNodeName } from "../../base/id.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { locksFault } from "./locks.ts";
import type { Operation, SpecChange, Transaction } from "../../streams.ts";
import type { ClientRequest } from "../client/pending.ts";
import {
  decodeEntry,
  ENTRY_BYTES_MAX,
  FILE_BYTES_MAX,
  type Message,
  OPERATIONS_MAX,
  PATH_BYTES_MAX,
} from "./messages.ts";

/** Maximum length of a transaction's author, in UTF-16 code units. */
export const AUTHOR_LENGTH_MAX = 80;
/** Maximum length of the reason for a transaction, in UTF-16 code units. */
export const REASON_LENGTH_MAX = 300;
/**
 * The highest term that is accepted; no real cluster ever reaches it. Without this limit, a bogus
 * term near the integer maximum would leave no room for later terms.
 */
export const TERM_MAX = 2 ** 48;
/**
 * The highest log index that is accepted; no cluster ever reaches it. Inode numbers are derived
 * from it, {@link OPERATIONS_MAX} for each index.
 */
export const INDEX_MAX = 2 ** 42;
const U32_MAX = 2 ** 32 - 1;
const ADDRESS_BYTES_MAX = 255;
/** Maximum encoded size in bytes of one operation or precondition, excluding its path and data. */
const FRAME_BYTES = 16;
/**
 * Maximum encoded size in bytes of a transaction, excluding its operations: author and reason at
 * three bytes for each code unit, and the other fields.
 */
const HEAD_BYTES = 3 * (AUTHOR_LENGTH_MAX + REASON_LENGTH_MAX) + 64;
const LONG_PATH = `a path is longer than ${PATH_BYTES_MAX} bytes`;

/** Why a transaction cannot be proposed; null if it can. */
export function transactionFault(transaction: Transaction): string | null {
  const { operations, expect, author, reason, base, time } = transaction;
  if (operations.length > OPERATIONS_MAX || expect.length > OPERATIONS_MAX) {
    return `the transaction has more than ${OPERATIONS_MAX} operations or expectations`;
  }
  let data = 0;
  let size = HEAD_BYTES;
  for (const { path, version } of expect) {
    const bytes = textLength(path);
    if (bytes > PATH_BYTES_MAX) return LONG_PATH;
    if (!isCount(version)) return "a version is not a whole number";
    size += FRAME_BYTES + bytes;
  }
  for (const each of operations) {
    const from = textLength(each.path);
    const to = each.op === "rename" ? textLength(each.to) : 0;
    const fault = Math.max(from, to) > PATH_BYTES_MAX ? LONG_PATH : numberFault(each);
    if (fault !== null) return fault;
    if (each.op === "write") data += each.data.length;
    size += FRAME_BYTES + from + to;
  }
  size += data;
  if (data > FILE_BYTES_MAX) {
    return `the transaction writes ${data} bytes, but the maximum is ${FILE_BYTES_MAX}`;
  }
  // Check the size here and not only on the leader: a forwarded transaction must fit into one
  // frame.
  if (size > ENTRY_BYTES_MAX) {
    return `the transaction is ${size} bytes long, but the maximum is ${ENTRY_BYTES_MAX}`;
  }
  if (author.length > AUTHOR_LENGTH_MAX || reason.length > REASON_LENGTH_MAX) {
    return "the author or the reason is too long";
  }
  return isCount(base) && isCount(time)
    ? null
    : "the transaction's base or time is not a whole number";
}

function numberFault(each: Operation): string | null {
  switch (each.op) {
    case "write":
      return isCount(each.offset, U32_MAX) ? null : `${each.offset} is not a valid offset`;
    case "truncate":
      return isCount(each.size, U32_MAX) ? null : `${each.size} is not a valid size`;
    case "utime":
      return isCount(each.mtime) ? null : `${each.mtime} is not a valid time`;
    default:
      return null;
  }
}

/** Why a change of the cluster spec cannot be requested; null if it can. */
export function changeFault(change: SpecChange): string | null {
  switch (change.change) {
    case "add-learner":
      return nameFault(change.name) ?? addressesFault(change);
    case "rename":
      return nodeFault(change.node) ?? nameFault(change.name);
    case "readdress":
      return nodeFault(change.node) ?? addressesFault(change);
    case "promote":
    case "remove":
      return nodeFault(change.node);
    case "witness":
      return change.disk === null || /^[0-9a-f]{32}$/.test(change.disk)
        ? null
        : "the uuid of a disk must be 32 hex digits";
    case "profile":
      return null;
  }
}

function nameFault(name: string): string | null {
  return name.length > 63 ? "the node name is longer than 63 characters" : null;
}

function nodeFault(node: number): string | null {
  return isCount(node, 0xffff) ? null : `${node} is not a node id`;
}

function addressesFault(
  { links, peer }: { readonly links: readonly string[]; readonly peer: string },
): string | null {
  if (links.length > LINKS_MAX) return `the node has more than ${LINKS_MAX} links`;
  const long = [...links, peer].some((each) => textLength(each) > ADDRESS_BYTES_MAX);
  return long ? `an address is longer than ${ADDRESS_BYTES_MAX} bytes` : null;
}

/** What is wrong with a request, regardless of which node is the leader; null if nothing is. */
export function wantFault(want: ClientRequest): Problem | null {
  if (want.want === "barrier" || want.want === "transfer") return null;
  if (want.want === "propose") {
    const fault = transactionFault(want.transaction);
    return fault === null ? null : problem("config.too-large", fault);
  }
  const fault = changeFault(want.change);
  return fault === null ? null : problem("join.refused", fault);
}

/** Why a decoded message is not accepted; null if it is. */
export function messageFault(message: Message): string | null {
  let highestTerm = "term" in message ? message.term : 0;
  if (message.kind === "append") {
    highestTerm = Math.max(highestTerm, message.prevTerm);
    for (const { term } of message.entries) highestTerm = Math.max(highestTerm, term);
    // Every stored entry is applied later, so an invalid one must not get into the log.
    if (message.entries.some(({ body }) => entryFault(body) !== null)) return "an entry is invalid";
  }
  if (message.kind === "locks") return locksFault(message);
  if (message.kind === "log") {
    const odd = message.entries.some(({ node, uid, pri }) =>
      !isNodeName(node) || uid > INDEX_MAX || pri > 7
    );
    return odd ? "an entry of the cluster log is invalid" : null;
  }
  if (message.kind === "snapshot") {
    highestTerm = Math.max(highestTerm, message.lastTerm);
    if (message.index < 1 || message.index > INDEX_MAX) return "the index is out of bounds";
  }
  return highestTerm > TERM_MAX ? "a term is out of bounds" : null;
}

function entryFault(body: Uint8Array): string | null {
  const entry = decodeEntry(body);
  if (entry === null) return "the entry is malformed";
  if (entry.kind === "locks") return locksFault(entry);
  if (entry.kind === "forced") {
    const odd = entry.out.some(({ id, name }) => id < 1 || !isNodeName(name));
    if (odd) return "the id or name of a removed node is invalid";
  }
  return entry.kind === "spec" || entry.kind === "forced" ? specFault(entry.spec) : null;
}

function isCount(value: number, max = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value <= max;
}
