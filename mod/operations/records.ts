/**
 * The table of record kinds, and what follows from it for every record in a tree: which members
 * must stay, what a restore changes, and which records `pentad status` warns about. Pure.
 *
 * @module
 */
import { equalBytes } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";
import {
  parseRequirements,
  printRequirements,
  REQUIREMENTS_FOLDER,
} from "../base/requirements/record.ts";
import type { RecordFaultStatus } from "../node/view.ts";
import { DATABASE_KIND } from "./databases/kind.ts";
import { DISK_KIND } from "./disks/kind.ts";
import type { Departure, RecordKind, Succession } from "./record_kind.ts";
import { SCHEDULED_KIND } from "./scheduled/kind.ts";
import { VOLUME_KIND } from "./volumes/stored.ts";

export type { RecordKind } from "./record_kind.ts";

/** One kind for each of `RECORD_FOLDERS`. */
export const RECORD_KINDS: readonly RecordKind<unknown>[] = [
  DISK_KIND,
  SCHEDULED_KIND,
  DATABASE_KIND,
  VOLUME_KIND,
];

/** The read access to a tree that this module needs. */
export interface RecordTree {
  list(folder: string): readonly { readonly path: string }[] | null;
  read(path: string): Uint8Array | null;
}

/** A record in a tree. */
export interface StoredRecord {
  readonly kind: RecordKind<unknown>;
  readonly name: string;
  readonly path: string;
  /** Null if the file does not parse. */
  readonly record: unknown;
}

/** New content for a record's file. */
export interface RecordChange {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** Returns the kind and the name of the record at `path`; null for other files. */
export function recordAt(path: string): Pick<StoredRecord, "kind" | "name"> | null {
  for (const kind of RECORD_KINDS) {
    const name = kind.nameAt(path);
    if (name !== null) return { kind, name };
  }
  return null;
}

export function recordsIn(tree: RecordTree): readonly StoredRecord[] {
  return RECORD_KINDS.flatMap((kind) =>
    (tree.list(kind.folder) ?? []).flatMap(({ path }) => {
      const name = kind.nameAt(path);
      if (name === null) return [];
      const bytes = tree.read(path);
      return [{ kind, name, path, record: bytes === null ? null : kind.parse(bytes) }];
    })
  );
}

/** Says why `node` must stay a member; null if no record needs it. */
export function whyNeeded(tree: RecordTree, node: string): string | null {
  for (const { kind, name, path, record } of recordsIn(tree)) {
    const why = record === null ? unreadable(path, node) : kind.whyNeeded(record, name, node);
    if (why !== null) return why;
  }
  return null;
}

/** Says why `node` must keep its name; null if no record contains the name. */
export function whyNamed(tree: RecordTree, node: string): string | null {
  for (const { kind, name, path, record } of recordsIn(tree)) {
    if (record === null) return unreadable(path, node);
    if (!kind.nodes(record).includes(node)) continue;
    return `the ${kind.noun} ${name} has a copy on "${node}": move that copy, or remove the ` +
      kind.noun;
  }
  return null;
}

function unreadable(path: string, node: string): string {
  return `"${path}" cannot be read, and may name "${node}": repair or remove that file first`;
}

/** Returns the changes after which no record counts on a node for which `isGone` is true. */
export function withoutNodes(
  tree: RecordTree,
  isGone: (node: string) => boolean,
  now: Departure["now"],
): readonly RecordChange[] {
  return rewritten(tree, (kind, record) => {
    const gone = kind.nodes(record).filter(isGone);
    return gone.reduce((left, node) => kind.withoutNode(left, { node, now }), record);
  }).concat(forgetInspections(tree, isGone));
}

/**
 * Returns the changes after which a new host gets an empty copy of everything that a dead node had.
 * Throws a ProblemError if that could give up data.
 */
export function withSuccessor(tree: RecordTree, succession: Succession): readonly RecordChange[] {
  const { node } = succession;
  const damaged = recordsIn(tree).find(({ record }) => record === null);
  if (damaged !== undefined) {
    throw new ProblemError("config.irreplaceable", unreadable(damaged.path, node));
  }
  return rewritten(
    tree,
    (kind, record, name) =>
      kind.nodes(record).includes(node) ? kind.withSuccessor(record, name, succession) : record,
  ).concat(forgetInspections(tree, (each) => each === node));
}

/** Returns the changes that the records of a backup need before a cluster acts on them. */
export function afterRestore(tree: RecordTree): readonly RecordChange[] {
  return rewritten(tree, (kind, record) => kind.afterRestore(record));
}

/** Another machine with a node's name has to show for itself that it could run a service. */
function forgetInspections(
  tree: RecordTree,
  isGone: (node: string) => boolean,
): readonly RecordChange[] {
  return (tree.list(REQUIREMENTS_FOLDER) ?? []).flatMap(({ path }) => {
    const record = parseRequirements(tree.read(path));
    if (!record?.footprint?.inspectors.some(isGone)) return [];
    const inspectors = record.footprint.inspectors.filter((node) => !isGone(node));
    const hosts = Object.fromEntries(
      Object.entries(record.hosts).filter(([node]) => !isGone(node)),
    );
    return [{
      path,
      bytes: printRequirements({
        ...record,
        hosts,
        footprint: { ...record.footprint, inspectors },
      }),
    }];
  });
}

function rewritten(
  tree: RecordTree,
  edit: (kind: RecordKind<unknown>, record: unknown, name: string) => unknown,
): readonly RecordChange[] {
  return recordsIn(tree).flatMap(({ kind, name, path, record }) => {
    if (record === null) return [];
    const bytes = kind.print(edit(kind, record, name));
    return equalBytes(bytes, kind.print(record)) ? [] : [{ path, bytes }];
  });
}

/** Returns the records that let no node use its copy. */
export function recordFaults(tree: RecordTree): readonly RecordFaultStatus[] {
  return recordsIn(tree).flatMap(({ kind, name, path, record }): RecordFaultStatus[] => {
    if (record !== null && kind.current(record).length > 0) return [];
    if (record !== null && kind === VOLUME_KIND) return [];
    const fault = record === null ? "unreadable" : "unconfirmed";
    const why = record === null ? null : kind.whyNoneCurrent?.(record) ?? null;
    return [{ kind: kind.noun, name, path, fault, ...(why !== null && { why }) }];
  });
}
