/** Where the daemon of release 0.1.0 decides otherwise about a database. @module */
import {
  DURABLE,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import { describeRecordHost, type NodeRuntime } from "../../runtime/mod.ts";
import {
  type Claim,
  type Claimant,
  type MajorityRequests,
  OWNABLE_DATABASE,
  RecordStore,
} from "../../storage/mod.ts";

/** The release knows no other fields, and drops them when it rewrites the record. */
function recordOfRelease(database: ReplicatedDatabase): ReplicatedDatabase {
  const { writer, current, generation, at, rejected, checks } = database;
  return { writer, current, generation, at, rejected, checks };
}

/** Opens the records as the release sees them. It never asks to be a sole owner. */
export function openRecordsOfRelease(
  runtime: NodeRuntime,
  requests: MajorityRequests,
): RecordStore<ReplicatedDatabase> {
  const parse = (bytes: Uint8Array) => {
    const database = parseDatabase(bytes);
    return database && recordOfRelease(database);
  };
  const print = (database: ReplicatedDatabase) => printDatabase(recordOfRelease(database));
  const host = describeRecordHost(runtime, () => false);
  return new RecordStore({ ...OWNABLE_DATABASE, parse, print }, host, requests);
}

/** A claimant becomes the only current instance at once, before its promotion. */
export function claimOfRelease(
  database: ReplicatedDatabase,
  { self }: Claimant,
): Extract<Claim, { verdict: "refuse" }> | { verdict: "grant"; next: ReplicatedDatabase } {
  if (!(self in database.current)) return { verdict: "refuse", why: `${self} is old` };
  const generation = database.generation + 1;
  const next = { ...database, writer: self, current: { [self]: DURABLE }, generation };
  return { verdict: "grant", next };
}

/** A writer that hands over does not check that it is still the writer. */
export function sentOfRelease(
  database: ReplicatedDatabase,
  { self, sent }: { readonly self: string; readonly sent: readonly string[] },
): ReplicatedDatabase {
  const left = Object.entries(database.current)
    .filter(([node]) => node === self || sent.includes(node));
  return { ...database, current: Object.fromEntries(left) };
}
