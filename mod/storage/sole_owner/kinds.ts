/**
 * Says which parts of a record a sole owner may change without a majority. None of them gives another
 * node anything: the list of current copies can only shrink, and the rest describes the owner's data.
 *
 * @module
 */
import { type InstanceNotes, notesOf, withNotes } from "../../base/cluster/database_lineage.ts";
import {
  DATABASES_FOLDER,
  distrustOtherInstances,
  DURABLE,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import {
  DISKS_FOLDER,
  distrustOtherCopy,
  parseDisk,
  printDisk,
  type ReplicatedDisk,
} from "../../base/cluster/replicated_disk.ts";

/** What differs between the records of disks and those of databases. */
export interface OwnableKind<R> {
  readonly noun: string;
  readonly folder: string;
  parse(bytes: Uint8Array): R | null;
  print(record: R): Uint8Array;
  countCurrent(record: R): number;
  /** True if the record allows `node` to be the sole owner. */
  isEligible(record: R, node: string): boolean;
  /** Returns `stored` with those parts of `local` that the owner may change alone. */
  merge(stored: R, local: R, owner: string): R;
  /** Returns a record that is true whatever the owner may have changed alone. */
  assumeChanged(stored: R, owner: string): R;
}

/** The owner of a disk may strike the other copy from the list, and then note its own generation. */
export const OWNABLE_DISK: OwnableKind<ReplicatedDisk> = {
  noun: "disk",
  folder: DISKS_FOLDER,
  parse: parseDisk,
  print: printDisk,
  countCurrent: ({ current }) => current.length,
  isEligible: ({ current, isNew }, node) => !isNew && current.includes(node),
  merge: mergeDisk,
  assumeChanged: distrustOtherCopy,
};

/** The owner of a database may also restart its server, which begins an epoch. */
export const OWNABLE_DATABASE: OwnableKind<ReplicatedDatabase> = {
  noun: "database",
  folder: DATABASES_FOLDER,
  parse: parseDatabase,
  print: printDatabase,
  countCurrent: ({ current }) => Object.keys(current).length,
  // A reboot takes data in memory along with the boot note, so no instance would be left to use.
  isEligible: ({ writer, current }, node) => writer === node && current[node] === DURABLE,
  merge: mergeDatabase,
  assumeChanged: (stored, owner) =>
    withNotes(distrustOtherInstances(stored, owner), owner, { mayBeAhead: true }),
};

function mergeDisk(stored: ReplicatedDisk, local: ReplicatedDisk, owner: string): ReplicatedDisk {
  if (local.current.join() !== owner) return stored;
  const alone = distrustOtherCopy(stored, owner);
  const merged = alone === stored ? stored : { ...alone, at: local.at };

  const generation = local.generations[owner];
  if (generation === undefined || merged.current.join() !== owner) return merged;
  return { ...merged, generations: { ...merged.generations, [owner]: generation } };
}

function mergeDatabase(
  stored: ReplicatedDatabase,
  local: ReplicatedDatabase,
  owner: string,
): ReplicatedDatabase {
  // An administrator has chosen an instance in the meantime, and set the others aside.
  if (stored.writer !== owner) return stored;

  const { generation, at, lineage, claim, epoch } = local;
  const current = Object.entries(local.current)
    .filter(([node, held]) => stored.current[node] === held);
  const merged: ReplicatedDatabase = {
    ...stored,
    generation,
    at,
    lineage,
    claim,
    epoch,
    current: Object.fromEntries(current),
    checks: { ...stored.checks, [owner]: local.checks[owner] ?? null },
    survey: local.survey === undefined ? undefined : stored.survey,
  };

  return Object.keys(stored.instances ?? {}).reduce((record, node) => {
    const notes = notesOf(local, node);
    const { run, proven, report, refusal, isLeaving, mayBeAhead } = notes;
    const own = { run, proven, report, refusal, isLeaving, mayBeAhead };
    return withNotes(record, node, node === owner ? own : keepShared(stored, node, notes));
  }, merged);
}

/** The writer can only clear these notes about a follower, which then announces itself again. */
function keepShared(stored: ReplicatedDatabase, node: string, local: InstanceNotes): InstanceNotes {
  const { run, proven, report, refusal, isLeaving } = notesOf(stored, node);
  return {
    run: local.run && run,
    proven: local.proven && proven,
    report: local.report && report,
    isLeaving: local.isLeaving && isLeaving,
    refusal: stored.rejected.includes(node) ? refusal : local.refusal && refusal,
  };
}
