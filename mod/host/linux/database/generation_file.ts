/**
 * The seal: a small file beside the database that records the database's identity and progress, to
 * detect when the database has been lost or replaced by an older copy. The term, vote and cluster
 * spec in the seal are always current, because the seal is written before any other node learns of
 * a change to them. Its other values may be out of date.
 *
 * Once the seal exists, it is never removed. A database that does not match its seal is not used.
 *
 * @module
 */
import { fromHex, toHex } from "../../../base/codec/bytes.ts";
import { crc32, formatCrc } from "../../../base/codec/checksum.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import type { SealedSpec } from "../../ports.ts";
import { bytesDurable } from "../fs/atomic_write.ts";
import { folderOf, smallText } from "../fs/files.ts";

/** Suffix of the file that is used to detect a lost or rolled-back database: `config.db-seal`. */
export const SEAL_SUFFIX = "-seal";
/** Format version of `config.db-seal`, which is used to detect a rolled-back database. */
const FORMAT = STATE_FILES.databaseSeal.version;

/**
 * A database's identity and progress, kept in a separate file (the seal file) to detect when the
 * database has been lost or replaced by an older copy.
 */
export interface Seal {
  /** Random id of the database. A database that replaces a lost one has a new id. */
  readonly uuid: string;
  /** How many times the database has been opened. */
  readonly opens: number;
  readonly term: number;
  readonly vote: number;
  /**
   * True if `term` and `vote` are the newest ones that this node has ever stored. Otherwise the
   * node may have cast a vote that it has no record of.
   */
  readonly known: boolean;
  readonly applied: number;
  /** Index of the last log entry if the database was closed cleanly; otherwise null. */
  readonly closedAt: number | null;
  readonly sealed: SealedSpec | null;
}

/**
 * Reads the seal file, which is used to detect a rolled-back database. Returns null if there is
 * none, or an error message if it is damaged.
 */
export function readSeal(path: string): Seal | string | null {
  let text: string;
  try {
    text = smallText(`${path}${SEAL_SUFFIX}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    return `the seal file cannot be read: ${
      error instanceof Error ? error.message : String(error)
    }`;
  }
  const at = text.indexOf("\n");
  const body = text.slice(0, at);
  if (at < 0 || text.slice(at + 1).trim() !== crcOf(body)) {
    return "the seal file fails its CRC-32 check";
  }
  // The valid CRC-32 shows that pentad wrote this JSON, so its fields need no validation.
  const { format, sealed, ...rest } = JSON.parse(body);
  if (format !== FORMAT) {
    return `the seal file has format ${String(format)}, but this version reads ${FORMAT}`;
  }
  if (sealed === null) return { ...rest, sealed: null };
  const { index, body: spec, settled, alone } = sealed;
  const decoded = spec === null ? null : fromHex(spec);
  return { ...rest, sealed: { spec: decoded && { index, body: decoded }, settled, alone } };
}

/**
 * Replaces the seal file, which is used to detect a rolled-back database. The new file is durable
 * by the time this function returns.
 */
export function writeSeal(path: string, seal: Seal): void {
  const { sealed, ...rest } = seal;
  const spec = sealed?.spec ?? null;
  const plain = sealed && {
    index: spec?.index ?? 0,
    body: spec && toHex(spec.body),
    settled: sealed.settled,
    alone: sealed.alone,
  };
  const body = JSON.stringify({ format: FORMAT, ...rest, sealed: plain });
  const bytes = new TextEncoder().encode(`${body}\n${crcOf(body)}\n`);
  bytesDurable(`${path}${SEAL_SUFFIX}`, bytes, folderOf(path));
}

/**
 * Values in a database that are also recorded in a separate file (the seal file). Comparing the two
 * reveals whether the database has been replaced by an older copy.
 */
export interface SealedState {
  readonly uuid: string;
  readonly opens: number;
  readonly term: number;
  readonly vote: number;
  readonly applied: number;
  readonly last: number;
}

/**
 * Compares a database with `seal`, the separately stored record of its identity and progress.
 * Returns null if they match, and otherwise the reason: it is a different database, or an older
 * copy.
 */
export function staleness(seal: Seal, found: SealedState): string | null {
  const { uuid, opens, term, vote, applied, last } = found;
  const older = (what: string) => `the database is older than its seal file: ${what}`;
  if (uuid !== seal.uuid) return "the seal file belongs to another database";
  if (opens < seal.opens) {
    return older(`it was opened ${opens} times, but the seal file records ${seal.opens}`);
  }
  if (term < seal.term) return older(`its term is ${term}, but the seal file records ${seal.term}`);
  if (term === seal.term && seal.vote !== 0 && vote !== seal.vote) {
    return older(`its vote in term ${term} is ${vote}, but the seal file records ${seal.vote}`);
  }
  if (applied < seal.applied) {
    return older(`its applied index is ${applied}, but the seal file records ${seal.applied}`);
  }
  const sameOpen = opens === seal.opens && seal.closedAt !== null;
  if (sameOpen && last !== seal.closedAt) {
    return older(`its log ends at ${last}, but the seal file records ${seal.closedAt}`);
  }
  return null;
}

function crcOf(body: string): string {
  return formatCrc(crc32(new TextEncoder().encode(body)));
}
