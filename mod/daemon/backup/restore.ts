/**
 * Restores a backup into an empty state directory and makes this host the only member of a new
 * cluster.
 *
 * @module
 */
import type { MissingPart } from "../../api/node/running_node.ts";
import { writeWhole } from "../../api/transact.ts";
import { concat, toHex } from "../../base/codec/bytes.ts";
import { type ClusterSpec, specFault } from "../../base/cluster/cluster.ts";
import { WITNESS_FILE } from "../../base/cluster/witness_home.ts";
import {
  BACKUPS_FOLDER,
  COMMANDS_FILE,
  CONSOLE_FILES,
  DEFERRED_FILE,
  JOBS_FOLDER,
  OPERATIONS_FOLDER,
  PENDING_FILE,
} from "../../base/tree_paths.ts";
import { clusterId, NODE_ID_MAX, nodeId, requestId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { KEY_BYTES } from "../../base/codec/seal.ts";
import { failureCode } from "../../host/database_failure.ts";
import { encodeEntry } from "../../config/mod.ts";
import { DISARM_FILE, printMode, STATUS_FILE } from "../../ha/mod.ts";
import { DATABASE_NAME } from "../../host/linux/database/port.ts";
import { beginAnew } from "../../host/linux/database/restore.ts";
import { AUTHORIZED_KEYS, KEY_FILE, withOnlyNodes } from "../../join/mod.ts";
import { afterRestore, type RecordTree } from "../../operations/records.ts";
import type { Operation } from "../../streams.ts";
import { FORMER_FILE, type FormerCluster, formerCluster, formerLine } from "./former_members.ts";
import { BACKUP_TABLE, type BackupContent, readBackup } from "./file.ts";
import { missingParts } from "./missing.ts";
import { syncDirectory } from "../../host/linux/fs/atomic_write.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import type { Identity } from "../lifecycle/identity.ts";
import { inText } from "../members/edit_tree_file.ts";

const COPY_BYTES = 1024 * 1024;
/** The header of every SQLite database: sqlite.org/fileformat2.html, section 1.3. */
const MAGIC = "SQLite format 3\0";

/** What to restore, and where. */
export interface RestoreInto {
  readonly file: string;
  readonly directory: string;
  /** This host, which becomes the only member. */
  readonly self: {
    readonly name: string;
    readonly links: readonly string[];
    readonly peer: string;
  };
  /** True if an administrator confirms that no other member of the former cluster is alive. */
  readonly alone: boolean;
  /** For a restore drill: HA is disarmed in the new cluster, so none of its resources start. */
  readonly disarmed?: boolean;
}

/**
 * The result of a restore. Everything is already in the state directory and synced to disk, except
 * the node's new `identity`, which the caller must store.
 */
export interface Restored {
  readonly identity: Identity;
  readonly applied: number;
  /** When the backup was made. */
  readonly at: string;
  /** The cluster that the backup came from. */
  readonly former: FormerCluster;
  readonly missing: readonly MissingPart[];
}

/**
 * Restores the backup as a new cluster. The cluster gets a new id, so that members of the old
 * cluster are never mistaken for its own, and its node gets a number that was never assigned
 * before. The cluster also gets a new key, because the old key may have leaked and been replaced
 * since the backup.
 */
export function restoreBackup(
  { file, directory, self, alone, disarmed = false }: RestoreInto,
): Restored {
  const copy = `${directory}/${DATABASE_NAME}.new`;
  try {
    // Work on a private copy of the backup, so that later changes to the original have no effect.
    copyFile(file, copy);
    const { entry, at, applied, tree, clusterKey: formerKey } = readBackup(copy, file);
    const others = entry.spec.members.filter(({ name }) => name !== self.name);
    // Other members of the former cluster may still run resources. Refuse unless an administrator
    // rules that out, or HA will be disarmed, so that no resource can run twice.
    if (others.length > 0 && !alone && !disarmed) {
      const why = `"${entry.spec.name}" had other members: ${
        others.map(({ name }) => name).join(", ")
      }`;
      throw new ProblemError("config.not-alone", why);
    }
    const node = entry.highest + 1;
    if (node > NODE_ID_MAX) throw new ProblemError("config.bad-backup", "no free node id is left");
    const spec: ClusterSpec = {
      id: clusterId(toHex(randomBytes(16))),
      name: entry.spec.name,
      profile: entry.spec.profile,
      members: [{ id: nodeId(node), role: "voter", votes: 1, ...self }],
      witness: null,
    };
    const fault = specFault(spec);
    if (fault !== null) throw new ProblemError("settings.invalid", fault);
    const body = encodeEntry({ kind: "spec", spec, highest: node });
    const former = formerCluster(entry.spec, formerKey);
    const operations = [
      ...outdated(tree),
      ...unconfirming(tree),
      ...(disarmed ? disarming(tree, former) : []),
    ];
    const entries = operations.length > 0
      ? [forgetting(operations, { node, name: self.name, applied, at })]
      : [];
    beginAnew(copy, { spec: body, entries, drop: [BACKUP_TABLE] });
    Deno.renameSync(copy, `${directory}/${DATABASE_NAME}`);
    syncDirectory(directory);
    const clusterKey = randomBytes(KEY_BYTES);
    const missing = missingParts(recordTree(tree), entry.spec, self.name);
    return { identity: { node: nodeId(node), clusterKey, spec }, applied, at, former, missing };
  } catch (error) {
    removeIfThere(copy);
    if (error instanceof ProblemError) throw error;
    const said = error instanceof Error ? error.message : String(error);
    // Distinguish a full or failing local disk from a damaged backup: the backup may be intact even
    // though it could not be copied here.
    const code = failureCode(said);
    const is = code === "node.database-failed" ? "config.bad-backup" : code;
    throw new ProblemError(is, `"${file}": ${said}`, { cause: error });
  }
}

/**
 * Files that are outdated in the new cluster. The old manager's decisions name nodes that are no
 * longer members, so their resources would wait forever for proof that those nodes are dead.
 * Commands that the old manager had not carried out yet were not meant for this cluster: one of
 * them may arm HA. The witness belongs to the old cluster, which may still use it. Any key renewal
 * in progress applies only to the old key, and any operation only to the old nodes. The console's
 * logins may have been revoked since the backup, and its key may have leaked.
 */
const OUTDATED: readonly string[] = [
  STATUS_FILE,
  COMMANDS_FILE,
  DEFERRED_FILE,
  WITNESS_FILE,
  KEY_FILE,
  ...CONSOLE_FILES,
];

/**
 * Returns operations that remove restored data that applies only to the old cluster. That includes
 * its members' SSH keys: since the backup, some of those members may have been removed, or their
 * disks may have changed hands.
 */
function outdated(tree: BackupContent["tree"]): readonly Operation[] {
  const gone = [...tree.keys()].filter((path) =>
    OUTDATED.includes(path) || path.startsWith(`${KEY_FILE}.`) ||
    path.startsWith(`${OPERATIONS_FOLDER}/`) || path === PENDING_FILE ||
    path.startsWith(`${JOBS_FOLDER}/`) || path.startsWith(`${BACKUPS_FOLDER}/`)
  );
  const operations: Operation[] = gone.map((path) => ({ op: "remove", path }));
  const path = AUTHORIZED_KEYS;
  const keep = inText((text) => withOnlyNodes(text, []));
  const keys = keep(tree.get(path)?.data ?? new Uint8Array(0));
  return keys === null ? operations : [...operations, ...writeWhole(path, keys, true)];
}

/** Returns operations that withdraw what the backup says about which copies are current. */
function unconfirming(tree: BackupContent["tree"]): readonly Operation[] {
  return afterRestore(recordTree(tree)).flatMap(({ path, bytes }) => writeWhole(path, bytes, true));
}

function recordTree(tree: BackupContent["tree"]): RecordTree {
  const paths = [...tree.keys()];
  return {
    list: (folder) => paths.filter((path) => path.startsWith(folder)).map((path) => ({ path })),
    read: (path) => tree.get(path)?.data ?? null,
  };
}

/**
 * Returns operations that disarm HA and record the former cluster's members, so that HA cannot be
 * armed while any of them responds.
 */
function disarming(tree: BackupContent["tree"], former: FormerCluster): readonly Operation[] {
  const word = printMode("disarmed") ?? new Uint8Array(0);
  // Append to the list of former clusters: if the backup comes from a cluster that was itself
  // restored and never armed, it already lists earlier clusters.
  const known = tree.get(FORMER_FILE)?.data ?? new Uint8Array(0);
  const files = [[DISARM_FILE, word], [FORMER_FILE, concat(known, formerLine(former))]] as const;
  return files.flatMap(([path, data]) => {
    const folder = path.slice(0, path.indexOf("/"));
    return [
      ...(tree.has(folder) ? [] : [{ op: "mkdir", path: folder } as const]),
      ...writeWhole(path, data, tree.has(path)),
    ];
  });
}

/** Encodes `operations` as the first transaction in the restored cluster's log. */
function forgetting(
  operations: readonly Operation[],
  { node, name, applied, at }: { node: number; name: string; applied: number; at: string },
): Uint8Array {
  return encodeEntry({
    kind: "transaction",
    writer: node,
    transaction: {
      request: requestId(toHex(randomBytes(8))),
      base: applied,
      expect: [],
      operations,
      author: `root@${name}`,
      reason: `restored the backup from ${at}`,
      time: Math.floor(Date.now() / 1000),
    },
  });
}

function bad(file: string, why: string): ProblemError {
  return new ProblemError("config.bad-backup", `"${file}": ${why}`);
}

function copyFile(from: string, to: string): void {
  removeIfThere(to);
  // Reading from anything other than a regular file may block forever.
  if (!Deno.statSync(from).isFile) throw bad(from, "the path is not a regular file");
  const source = Deno.openSync(from, { read: true });
  try {
    const head = new Uint8Array(MAGIC.length);
    const count = source.readSync(head) ?? 0;
    if (new TextDecoder().decode(head.subarray(0, count)) !== MAGIC) {
      throw bad(from, "the file is not a database");
    }
    source.seekSync(0, Deno.SeekMode.Start);
    const target = Deno.openSync(to, { write: true, createNew: true, mode: 0o600 });
    try {
      const buffer = new Uint8Array(COPY_BYTES);
      for (let count = source.readSync(buffer); count !== null; count = source.readSync(buffer)) {
        for (let at = 0; at < count;) at += target.writeSync(buffer.subarray(at, count));
      }
      target.syncSync();
    } finally {
      target.close();
    }
  } finally {
    source.close();
  }
}

function removeIfThere(path: string): void {
  try {
    Deno.removeSync(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
