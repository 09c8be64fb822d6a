/**
 * The state directory, which holds the identity of this node. Every file in it has mode 0600,
 * because anyone who can read the cluster key can act as the cluster.
 *
 * `node.json` is written last when a node is created and renamed first when it leaves, each by an
 * atomic rename: a host is a member exactly when that file exists.
 *
 * @module
 */
import { toHex } from "../../base/codec/bytes.ts";
import { CLUSTER_SPEC, type ClusterSpec, specFault } from "../../base/cluster/cluster.ts";
import { fromHex } from "../../base/codec/bytes.ts";
import { NODE_ID_MAX, type NodeId, nodeId } from "../../base/id.ts";
import type { KeyRing } from "../../base/cluster/key_ring.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { failureCode } from "../../host/database_failure.ts";
import { type Machine, otherMachine, thisMachine } from "../../host/linux/system/machine_id.ts";
import { decode, encode } from "../../base/codec/schema.ts";
import { bytesDurable, syncDirectory } from "../../host/linux/fs/atomic_write.ts";
import { smallText } from "../../host/linux/fs/files.ts";
import { nullIfAbsent, offThread, replaceFile } from "../../host/linux/fs/off_thread.ts";
import { ownDirectory } from "../../host/linux/fs/private_directory.ts";
import { KEY_BYTES } from "../../base/codec/seal.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { withoutLease } from "../../host/linux/fs/lease_thread.ts";

const IDENTITY = STATE_FILES.identity.path;
/** Format version of node.json; a daemon refuses any other. */
const STATE_FORMAT = STATE_FILES.identity.version;

/** What makes this host a member: its node id, the keys, and a cluster spec. */
export interface Identity extends KeyRing {
  readonly node: NodeId;
  /**
   * The cluster spec as it was when this node was created; later versions are in the replicated
   * log.
   */
  readonly spec: ClusterSpec;
  /**
   * The host on which the node was created. If this is absent, {@link writeIdentity} stores a
   * description of the current host.
   */
  readonly machine?: Machine;
}

/**
 * Creates the private state directory. Throws `node.open-directory` if other users can change it.
 */
export function makeStateDirectory(directory: string): void {
  ownDirectory(directory, 0o700);
}

/**
 * Creates the directory for sockets and locks, which its group may read. Throws like {@link
 * makeStateDirectory}.
 */
export function makeRunDirectory(directory: string): void {
  ownDirectory(directory, 0o750);
}

/** Reads the identity in a state directory; null if this host is not a member. */
export function readIdentity(directory: string): Identity | null {
  let text: string;
  try {
    text = smallText(`${directory}/${IDENTITY}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    const said = error instanceof Error ? error.message : String(error);
    const why = `"${directory}/${IDENTITY}" cannot be read: ${said}`;
    throw new ProblemError("node.state-damaged", why, { cause: error });
  }
  return parseIdentity(directory, text);
}

function parseIdentity(directory: string, text: string): Identity {
  const fault = (why: string) =>
    new ProblemError("node.state-damaged", `"${directory}/${IDENTITY}" ${why}`);
  const parsed = parse(text);
  if (parsed === null) throw fault("is not JSON");
  if (parsed.format !== STATE_FORMAT) {
    const why = `has format ${
      JSON.stringify(parsed.format)
    }, but this version reads ${STATE_FORMAT}`;
    const isNewer = typeof parsed.format === "number" && parsed.format > STATE_FORMAT;
    if (isNewer) throw new ProblemError("node.database-newer", `"${directory}/${IDENTITY}" ${why}`);
    throw fault(why);
  }
  const { node, key, other = null, spec, machine = NO_MACHINE } = parsed;
  const clusterKey = typeof key === "string" ? fromHex(key) : null;
  const specBytes = typeof spec === "string" ? fromHex(spec) : null;
  const decoded = specBytes && decode(CLUSTER_SPEC, specBytes);
  if (typeof node !== "number" || !Number.isInteger(node) || node < 1 || node > NODE_ID_MAX) {
    throw fault("contains no valid node id");
  }
  if (clusterKey?.length !== KEY_BYTES) throw fault("contains no valid cluster key");
  const otherKey = typeof other === "string" ? fromHex(other) : null;
  if (other !== null && otherKey?.length !== KEY_BYTES) {
    throw fault("contains an invalid second key");
  }
  if (!decoded || specFault(decoded) !== null) throw fault("contains no valid cluster spec");
  if (!isMachine(machine)) throw fault("contains no valid description of the host");
  return { node: nodeId(node), clusterKey, otherKey, spec: decoded, machine };
}

/**
 * Makes sure that only one host uses an identity: two hosts would share one vote, and could cast it
 * for two different candidates. Throws `node.other-machine` if the directory was created on another
 * host, unless an administrator accepts this host as its replacement. Adds details about this host
 * that the identity file did not contain yet.
 */
export function claimMachine(
  directory: string,
  identity: Identity,
  { accepted, here = thisMachine() }: { readonly accepted: boolean; readonly here?: Machine },
): void {
  const { machine = NO_MACHINE } = identity;
  const why = otherMachine(machine, here);
  if (why !== null && !accepted) {
    throw new ProblemError("node.other-machine", `"${directory}/${IDENTITY}": ${why}`);
  }
  const next = why === null
    ? { id: machine.id ?? here.id, product: machine.product ?? here.product }
    : here;
  if (next.id === machine.id && next.product === machine.product) return;
  writeIdentity(directory, { ...identity, machine: next });
}

const NO_MACHINE: Machine = { id: null, product: null };

function isMachine(value: unknown): value is Machine {
  if (typeof value !== "object" || value === null) return false;
  const { id, product } = value as Record<string, unknown>;
  return [id, product].every((each) =>
    each === null || (typeof each === "string" && /^[0-9a-f]{32}$/.test(each))
  );
}

/**
 * Replaces the cluster keys in a state directory; the new keys are on disk when this resolves.
 * Rejects if the host is no longer a member.
 */
export function writeKeys(
  directory: string,
  { clusterKey, otherKey = null }: KeyRing,
): Promise<void> {
  return offThread(`${directory}/${IDENTITY}`, async (path) => {
    const text = await Deno.readTextFile(path).catch(nullIfAbsent);
    if (text === null) {
      throw new ProblemError("join.not-a-member", `"${directory}" contains no member identity`);
    }
    const identity = parseIdentity(directory, text);
    await replaceFile(path, printIdentity({ ...identity, clusterKey, otherKey }));
  });
}

/** Makes this host a member; the identity is on disk when this returns. */
export function writeIdentity(directory: string, identity: Identity): void {
  bytesDurable(`${directory}/${IDENTITY}`, printIdentity(identity));
}

function printIdentity(identity: Identity): Uint8Array<ArrayBuffer> {
  const text = JSON.stringify({
    format: STATE_FORMAT,
    node: identity.node,
    key: toHex(identity.clusterKey),
    ...(identity.otherKey ? { other: toHex(identity.otherKey) } : {}),
    spec: toHex(encode(CLUSTER_SPEC, identity.spec)),
    machine: identity.machine ?? thisMachine(),
  });
  return new TextEncoder().encode(text + "\n");
}

/**
 * Matches the names of the directories that hold the data of former memberships. Each contains the
 * time at which the membership ended, in milliseconds since 1970.
 */
const FORMER = /^left-(?:before-)?(\d{13})$/;
/** Common prefix of the names of all database files. */
const DATABASE = STATE_FILES.database.path;
/** Maximum number of directories to keep with data from this host's former cluster memberships. */
const FORMER_MAX = 2;

/**
 * Ends the membership: moves the old identity and database to a separate directory, in case an
 * administrator needs them; the daemon never reads them again. Does nothing if neither of them
 * exists.
 */
export function retireIdentity(directory: string, stamp: string): void {
  const entries = [...Deno.readDirSync(directory)].map((entry) => entry.name)
    .filter((name) => name === IDENTITY || name.startsWith(DATABASE))
    // Move the identity first: without it, the other files belong to no member.
    .sort((a, b) => Number(b === IDENTITY) - Number(a === IDENTITY));
  if (entries.length === 0) return;
  const grave = `${directory}/left-${stamp}`;
  Deno.mkdirSync(grave, { recursive: true, mode: 0o700 });
  for (const entry of entries) Deno.renameSync(`${directory}/${entry}`, `${grave}/${entry}`);
  dropOld(directory);
  syncDirectory(directory);
}

/**
 * Calls `make`, which creates a database and then writes the identity of its member. If there is no
 * identity afterwards, the database is deleted: otherwise the next attempt would archive it as the
 * data of a former membership, and could push a real archive out of the few that are kept.
 */
export async function withDatabase<T>(directory: string, make: () => Promise<T>): Promise<T> {
  try {
    return await make();
  } catch (error) {
    withoutLease(() => dropDatabase(directory));
    throw error;
  }
}

function dropDatabase(directory: string): void {
  try {
    const names = [...Deno.readDirSync(directory)].map(({ name }) => name);
    if (names.includes(IDENTITY)) return;
    for (const name of names) {
      if (name.startsWith(DATABASE)) Deno.removeSync(`${directory}/${name}`);
    }
  } catch {
    // Ignore a failed cleanup, so that it does not hide the error that made it necessary.
  }
}

/**
 * Deletes the directories of all but the newest former memberships, because each may take as much
 * space as the current one.
 */
function dropOld(directory: string): void {
  const former = [...Deno.readDirSync(directory)].flatMap(({ name, isDirectory }) => {
    const [, stamp] = FORMER.exec(name) ?? [];
    return isDirectory && stamp !== undefined ? [{ path: `${directory}/${name}`, stamp }] : [];
  });
  former.sort((a, b) => Number(b.stamp) - Number(a.stamp));
  for (const { path } of former.slice(FORMER_MAX)) {
    try {
      Deno.removeSync(path, { recursive: true });
    } catch {
      // A directory that cannot be deleted does no harm, apart from taking up space.
    }
  }
}

/**
 * Removes the local state of a node that the cluster has removed. Throws `join.files-left` if the
 * identity is still there afterwards. Other files that stay behind belong to no member; the next
 * init or join on this host moves them aside.
 */
export function endMembership(directory: string, stamp = String(Date.now())): void {
  try {
    retireIdentity(directory, stamp);
  } catch (error) {
    if (readIdentity(directory) === null) return;
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("join.files-left", why, { cause: error });
  }
}

/**
 * Runs a write to the state directory while the node is not running, and turns a disk error into the
 * matching problem.
 */
export function onDisk(write: () => void): void {
  try {
    withoutLease(write);
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError(failureCode(why), why, { cause: error });
  }
}

function parse(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value as Record<string, unknown> : null;
  } catch {
    return null;
  }
}
