/**
 * `ha/databases/NAME`: the instances of the database `ocf:NAME`. One instance is the writer and the
 * others replicate from it. The file records which instances have every confirmed transaction and
 * may therefore become the writer. Each change needs a majority. Older pentad versions ignore the
 * file and never start such a resource.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { isNodeName, isResourceId, type ResourceId } from "../id.ts";
import { isSoleGrant, type OwnableRecord } from "../replication/sole_owner.ts";
import { DATABASES_FOLDER } from "../tree_paths.ts";
import { parseIp } from "../ip.ts";
import {
  type DataRecord,
  dataRecordOf,
  EPOCHS_MAX,
  notesOf,
  withAllNotes,
  withNotes,
} from "./database_lineage.ts";
import { isBetween } from "./replicated_disk.ts";
import { isObject, parseJson } from "../codec/json.ts";
import { locateFile } from "../stored/stored_file.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export { DATABASES_FOLDER };

/** The built-in command with which pentad's database resource driver queries the daemon. */
export const DATABASE_COMMAND = "pentad-database";

/** Maximum number of nodes that can have an instance. */
export const INSTANCES_MAX = 8;

/**
 * The value in a database's record for a current instance whose data is safely on disk. For an
 * instance that holds its data only in memory, the record has its server's run ID instead.
 */
export const DURABLE = "durable";

/** The key of the finding that `database compare` leaves if the copies differ. */
export const DIFFERENCE_KEY = "copies-differ";

/** Maximum file size to read; a valid file is smaller. */
const BYTES_MAX = 8192;
/** Maximum length of a text in the record. */
const TEXT_MAX = 300;
const RUN = /^[\w-]{1,64}$/;

export interface ReplicatedDatabase extends DataRecord, OwnableRecord {
  /** The node that a majority last recorded as the writer; null until the resource has run. */
  readonly writer: string | null;
  /**
   * The nodes whose instances have every confirmed transaction. The value is {@link DURABLE}, or
   * the run ID of a server process that holds them only in memory; once that process exits, the
   * instance is no longer current.
   */
  readonly current: Readonly<Record<string, string>>;
  /** Incremented whenever a node becomes the writer. */
  readonly generation: number;
  /** When the set of current instances last changed, in milliseconds since 1970. */
  readonly at: number;
  /**
   * The nodes whose instances may have confirmed transactions that the writer lacks. These
   * instances are left untouched until an administrator decides to overwrite them.
   */
  readonly rejected: readonly string[];
  /**
   * For each node with an instance, the problem that prevents it from running; empty if there is
   * none, null if not yet known.
   */
  readonly checks: Readonly<Record<string, string | null>>;
  /** IP addresses for replication, by node; a node that is not listed uses its peer address. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
}

export function databasePath(name: string): string {
  return `${DATABASES_FOLDER}/${name}`;
}

/** Returns the file that holds the configuration which the nodes of a database share. */
export function sharedConfigPath(name: string): string {
  return locateFile(TREE_FILES.databaseConfig, name);
}

/** Returns the resource ID of a database. */
export function databaseResource(name: string): ResourceId {
  return `ocf:${name}` as ResourceId;
}

/** Returns the name of the database described by the file at `path`; null for other files. */
export function databaseAt(path: string): string | null {
  if (!path.startsWith(`${DATABASES_FOLDER}/`)) return null;
  const name = path.slice(DATABASES_FOLDER.length + 1);
  return isResourceId(databaseResource(name)) ? name : null;
}

/**
 * Returns the record for a new database with an instance on each of `nodes`; only the first node
 * has the data.
 */
export function newDatabase(nodes: readonly string[], now: number): ReplicatedDatabase {
  const [first = ""] = nodes;
  return {
    ...{ writer: null, current: { [first]: DURABLE }, generation: 0, at: now, rejected: [] },
    checks: Object.fromEntries(nodes.map((node) => [node, null])),
  };
}

/**
 * Parses a database's record; null if it is invalid, in which case no instance may become the
 * writer.
 */
export function parseDatabase(bytes: Uint8Array): ReplicatedDatabase | null {
  const text = bytes.length > BYTES_MAX ? null : decodeText(bytes);
  const value = parseJson(text ?? "") ?? null;
  const { writer, current, generation, at, rejected, checks, addresses, sole } = Object(value);
  if (sole !== undefined && !isSoleGrant(sole)) return null;
  if (addresses !== undefined && !areAddresses(addresses)) return null;
  if (!isObject(current) || !isObject(checks) || !Array.isArray(rejected)) return null;
  const nodes = Object.keys(checks);
  const isPart = (names: readonly unknown[]) =>
    names.every((name) => typeof name === "string" && nodes.includes(name));
  const isWhole = nodes.length > 0 && nodes.length <= INSTANCES_MAX && nodes.every(isNodeName) &&
    isPart(rejected) && isPart(Object.keys(current)) &&
    !Object.keys(current).some((name) => rejected.includes(name)) &&
    Object.values(current).every((run) => typeof run === "string" && RUN.test(run)) &&
    Object.values(checks).every((why) => why === null || typeof why === "string") &&
    (writer === null || isPart([writer])) && isBetween(generation, 0) && isBetween(at, 0);
  const data = dataRecordOf(Object(value));
  return isWhole && data !== null
    ? {
      writer,
      current,
      generation,
      at,
      rejected,
      checks,
      ...data,
      ...addresses && { addresses },
      ...sole && { sole },
    } as ReplicatedDatabase
    : null;
}

function areAddresses(value: unknown): boolean {
  return isObject(value) &&
    Object.values(value).every((text) => typeof text === "string" && parseIp(text) !== null);
}

/** Serializes a database's record for the file `ha/databases/NAME`. */
export function printDatabase({ addresses = {}, ...rest }: ReplicatedDatabase): Uint8Array {
  const database = Object.keys(addresses).length === 0 ? rest : { ...rest, addresses };
  // Texts are the only parts without a bound, so they give way until the record fits.
  for (let length = TEXT_MAX;; length >>= 1) {
    const bytes = encodeText(`${JSON.stringify(withTextsCut(database, length))}\n`);
    if (bytes.length <= BYTES_MAX || length === 1) return bytes;
  }
}

function withTextsCut(database: ReplicatedDatabase, length: number): ReplicatedDatabase {
  const checks = Object.fromEntries(
    Object.entries(database.checks).map(([node, why]) => [node, why?.slice(0, length) ?? null]),
  );
  return Object.entries(database.instances ?? {}).reduce(
    (cut, [node, { refusal }]) => withNotes(cut, node, { refusal: refusal?.slice(0, length) }),
    { ...database, checks },
  );
}

/**
 * Makes `node` the only current instance, after an administrator has accepted the loss of all
 * transactions that exist only on other nodes. The previously current instances are marked as
 * rejected, so that their data is preserved but not used. If none was known to be current, all are.
 */
export function withLoss(
  database: ReplicatedDatabase,
  { node, now }: { readonly node: string; readonly now: number },
): ReplicatedDatabase {
  const current = Object.keys(database.current);
  const newer = current.length > 0 ? current : Object.keys(database.checks);
  const rejected = [...database.rejected, ...newer].filter((each) => each !== node);
  const others = withAllNotes(database, { run: undefined, proven: undefined, report: undefined });
  return {
    ...withNotes(others, node, { refusal: undefined, isDiscarded: undefined, isNew: undefined }),
    writer: null,
    current: { [node]: DURABLE },
    generation: database.generation + 1,
    at: now,
    rejected: [...new Set(rejected)].toSorted(),
    claim: undefined,
    survey: undefined,
    basis: "accepted",
    epoch: skipOwnerEpochs(database),
  };
}

/**
 * Returns the record's highest epoch number, raised past those that a sole owner may have used without
 * recording them. Two histories that share an epoch and its origin could not be told apart.
 */
export function skipOwnerEpochs({ sole, epoch }: ReplicatedDatabase): number | undefined {
  return sole === undefined ? epoch : (epoch ?? 0) + EPOCHS_MAX;
}

/**
 * Returns the record as it would be if the sole owner had gone on without its followers. An accepted
 * loss of the owner's data stays in force.
 */
export function distrustOtherInstances(
  database: ReplicatedDatabase,
  owner = database.sole?.node,
): ReplicatedDatabase {
  if (owner === undefined || database.rejected.includes(owner)) return database;
  const own = Object.entries(database.current).filter(([node]) => node === owner);
  return Object.keys(database.instances ?? {}).filter((node) => node !== owner).reduce(
    (record, node) => withNotes(record, node, { proven: undefined }),
    { ...database, current: Object.fromEntries(own) },
  );
}

/** Lets the writer's data replace whatever the instance on `node` has. */
export function withDiscarded(database: ReplicatedDatabase, node: string): ReplicatedDatabase {
  const rejected = database.rejected.filter((each) => each !== node);
  // A node without notes runs a version that overwrites any instance that is not rejected.
  if (!Object.hasOwn(database.instances ?? {}, node)) return { ...database, rejected };
  const notes = { isDiscarded: true, refusal: undefined, isNew: undefined };
  return { ...withNotes(database, node, notes), rejected };
}

/** Returns the current nodes, without those whose data has been refused. */
export function trustedNodes(database: ReplicatedDatabase): string[] {
  return Object.keys(database.current).toSorted()
    .filter((node) => notesOf(database, node).refusal === undefined);
}

/** Returns the record with the list from a node's status, which knows what a sole owner may have done. */
export function withShownInstances(
  database: ReplicatedDatabase,
  shown: { readonly current: readonly string[] } | undefined,
): ReplicatedDatabase {
  if (database.sole === undefined || shown === undefined) return database;
  const current = Object.entries(database.current).filter(([node]) => shown.current.includes(node));
  return { ...database, current: Object.fromEntries(current) };
}
