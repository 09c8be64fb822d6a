/** The records of replicated databases. Pure. @module */
import { liftsGrant } from "../../base/replication/sole_owner.ts";
import { notesOf, withAllNotes, withNotes } from "../../base/cluster/database_lineage.ts";
import {
  databaseAt,
  distrustOtherInstances,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
  skipOwnerEpochs,
  trustedNodes,
} from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { DATABASES_FOLDER } from "../../base/tree_paths.ts";
import type { RecordKind, Succession } from "../record_kind.ts";

export const DATABASE_KIND: RecordKind<ReplicatedDatabase> = {
  folder: DATABASES_FOLDER,
  noun: "database",
  nameAt: databaseAt,
  parse: parseDatabase,
  print: printDatabase,
  nodes: (database) => Object.keys(database.checks),
  current: (database) => Object.keys(database.current),
  whyNoneCurrent: ({ basis }) =>
    basis === "restored"
      ? "the configuration was restored; the newest copy is chosen once all its nodes have " +
        "joined with their data"
      : null,

  whyNeeded(database, name, node) {
    if (Object.keys(database.current).join() !== node) return null;
    return `only "${node}" has every transaction of the database ${name}: let another instance ` +
      `catch up, or run pentad database use ${name} --on NODE --accept-loss`;
  },

  // The instance may outlive the membership. Unless it is rejected, the writer finds it following
  // and records it as current again.
  withoutNode(before, { node, now }) {
    const database = withoutNotes(withoutOwner(before, node), node);
    if (!Object.hasOwn(database.current, node)) return database;
    const { [node]: _, ...current } = database.current;
    return {
      ...database,
      current,
      writer: database.writer === node ? null : database.writer,
      claim: database.writer === node ? undefined : database.claim,
      rejected: [...database.rejected, node].toSorted(),
      at: Object.keys(current).length > 0 ? now : database.at,
    };
  },

  withSuccessor(before, name, succession) {
    const { node } = succession;
    const why = whyIrreplaceable(withoutOwner(before, node), name, succession);
    if (why !== null) throw new ProblemError("config.irreplaceable", why);
    const database = DATABASE_KIND.withoutNode(before, succession);
    return {
      ...withNotes(database, node, { isNew: true }),
      rejected: database.rejected.filter((each) => each !== node),
      checks: { ...database.checks, [node]: null },
    };
  },

  // Any instance may have the newest transactions, so the next writer is found by comparing all.
  afterRestore(database) {
    const forgotten = { run: undefined, proven: undefined, report: undefined };
    return {
      ...withAllNotes(database, { ...forgotten, isDiscarded: undefined, isNew: undefined }),
      writer: null,
      current: {},
      generation: database.generation + 1,
      claim: undefined,
      survey: undefined,
      basis: "restored",
      sole: undefined,
    };
  },

  howToRefill: (_database, name, node) =>
    `stop ocf:${name}, set up a new server on ${node} like the first node of a new database, ` +
    `and restore your data into it; run pentad database use ${name} --on ${node} --accept-loss; ` +
    `then start ocf:${name}`,

  revived(before, after) {
    // An unmanaged instance is never promoted.
    const current = Object.keys(after.current).filter((node) => !notesOf(after, node).isUnmanaged);
    if (before === null) return after.generation === 0 ? [] : current;
    // Either basis lets an instance write that the lineage would refuse.
    if (after.basis !== undefined && after.basis !== before.basis) return Object.keys(after.checks);
    return current.filter((node) =>
      before.current[node] !== after.current[node] || liftsGrant(before, after, node)
    );
  },
};

/** A sole owner that is gone can no longer say whether its followers have kept up. */
function withoutOwner(database: ReplicatedDatabase, node: string): ReplicatedDatabase {
  if (database.sole?.node !== node) return database;
  return { ...distrustOtherInstances(database), epoch: skipOwnerEpochs(database), sole: undefined };
}

/**
 * A pending comparison stays: after a restore, every other node is a former member until it has
 * joined again. A new machine with its name has no data to compare, so nothing starts.
 */
function withoutNotes(database: ReplicatedDatabase, node: string): ReplicatedDatabase {
  if (database.instances === undefined) return database;
  const { [node]: _, ...instances } = database.instances;
  // This note is about the next host with that name.
  const kept = notesOf(database, node).isNew ? { [node]: { isNew: true } } : {};
  return { ...database, instances: { ...instances, ...kept } };
}

function whyIrreplaceable(
  database: ReplicatedDatabase,
  name: string,
  { node, survivors }: Succession,
): string | null {
  const { refusal } = notesOf(database, node);
  if (refusal !== undefined && database.rejected.includes(node)) {
    return `in the database ${name}, ${refusal}: to give that up, run pentad database overwrite ` +
      `${name} --on ${node} --accept-loss`;
  }
  const trusted = trustedNodes(database).filter((each) => each !== node);
  if (trusted.some((each) => survivors.includes(each))) return null;
  if (trusted.length > 0) {
    return `the database ${name} is current on ${trusted.join(" and ")}, but on no node that is up`;
  }
  const heir = survivors.find((each) => Object.hasOwn(database.checks, each)) ?? "NODE";
  return `no node other than "${node}" is known to have every transaction of the database ` +
    `${name}: to continue with the data on ${heir}, run pentad database use ${name} --on ${heir} ` +
    "--accept-loss";
}
