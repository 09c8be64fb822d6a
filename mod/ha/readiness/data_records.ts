/**
 * What the records of disks, scheduled copies and databases say about a node's data. Every node has
 * them in its tree, so nothing needs to be probed or sent, and released members are covered too.
 *
 * @module
 */
import { notesOf } from "../../base/cluster/database_lineage.ts";
import {
  databaseAt,
  databaseResource,
  trustedNodes,
} from "../../base/cluster/replicated_database.ts";
import { parseDatabase, type ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { diskAt, isGrowthFault, parseDisk } from "../../base/cluster/replicated_disk.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { parseScheduled, scheduledAt } from "../../base/cluster/scheduled_copy.ts";
import type { ScheduledCopy } from "../../base/cluster/scheduled_copy.ts";
import type { ResourceId } from "../../base/id.ts";
import {
  isSkewRecordPath,
  parseSkewRecord,
  type SkewRecord,
} from "../../base/updates/skew_record.ts";
import type { Obstacle } from "./obstacle.ts";
import { volumeAt } from "../../base/volumes/volume.ts";

export function isDataRecordPath(path: string): boolean {
  return (diskAt(path) ?? scheduledAt(path) ?? databaseAt(path) ?? volumeAt(path)) !== null ||
    isSkewRecordPath(path);
}

export class DataRecords {
  readonly #disks = new Map<string, ReplicatedDisk>();
  readonly #scheduled = new Map<string, ScheduledCopy>();
  readonly #databases = new Map<string, ReplicatedDatabase>();
  readonly #skews = new Map<string, SkewRecord>();

  clear(): void {
    this.#skews.clear();
    for (const records of [this.#disks, this.#scheduled, this.#databases]) records.clear();
  }

  /** Called for a path that passes {@link isDataRecordPath}; `bytes` is null if it was removed. */
  note(path: string, bytes: Uint8Array | null): void {
    const [disk, copy, database] = [diskAt(path), scheduledAt(path), databaseAt(path)];
    if (isSkewRecordPath(path)) {
      // Only its removal ends a bar. While its file is damaged, the last valid version holds.
      keep(this.#skews, path, bytes && (parseSkewRecord(bytes) ?? this.#skews.get(path) ?? null));
    }
    if (disk !== null) keep(this.#disks, disk, bytes && parseDisk(bytes));
    if (copy !== null) keep(this.#scheduled, copy, bytes && parseScheduled(bytes));
    if (database !== null) {
      keep(this.#databases, databaseResource(database), bytes && parseDatabase(bytes));
    }
  }

  get isEmpty(): boolean {
    return this.#disks.size + this.#scheduled.size + this.#databases.size + this.#skews.size === 0;
  }

  /** A text that changes if {@link isMirrored} or {@link pathOf} does. */
  get layout(): string {
    const paths = [...this.#scheduled].map(([name, { path }]) => `${name}=${path}`);
    return [...this.#disks.keys(), ...paths].join();
  }

  isMirrored(disk: string): boolean {
    return this.#disks.has(disk);
  }

  mirror(disk: string): ReplicatedDisk | undefined {
    return this.#disks.get(disk);
  }

  database(id: ResourceId): ReplicatedDatabase | undefined {
    return this.#databases.get(id);
  }

  /** The resources of the disks and databases of which only this node has a current copy. */
  listSoleCopies(node: string): readonly string[] {
    const isSole = (current: readonly string[]) => current.length === 1 && current[0] === node;
    const disks = [...this.#disks].filter(([, { current }]) => isSole(current));
    const databases = [...this.#databases].filter(([, each]) => isSole(trustedNodes(each)));
    return [...disks.map(([name]) => `disk:${name}`), ...databases.map(([id]) => id)];
  }

  /** Where the data of a scheduled copy appears; null for another disk. */
  pathOf(disk: string): string | null {
    return this.#scheduled.get(disk)?.path ?? null;
  }

  /** Returns why the node named `node` must not use its copy of a disk. */
  ofDisk(name: string, node: string, shownName = name): Obstacle | null {
    const [disk, copy] = [this.#disks.get(name), this.#scheduled.get(name)];
    if (disk !== undefined) return ofMirror(shownName, disk, node);
    return copy === undefined ? null : ofScheduled(name, copy, node);
  }

  /** Returns why a node must not run a resource whose data an update may have converted. */
  ofVersion(id: ResourceId, node: string): Obstacle | null {
    for (const [path, skew] of this.#skews) {
      if (!skew.barred.includes(node) || !skew.resources.includes(id)) continue;
      return {
        cause: "old-version",
        what: `the update that its data has had on ${skew.node} is not complete`,
        remedy: `run pentad update, which ends this once ${node} has the same package versions; ` +
          `if ${skew.node} is lost, install those by hand, and run pentad config rm ${path}`,
        isBinding: true,
      };
    }
    return null;
  }

  /** Returns why a node's instance must not become the writer; null also for other resources. */
  ofDatabase(id: ResourceId, node: string): Obstacle | null {
    const database = this.#databases.get(id);
    return database === undefined ? null : ofInstance(id.slice("ocf:".length), database, node);
  }
}

function keep<T>(records: Map<string, T>, name: string, record: T | null): void {
  if (record === null) records.delete(name);
  else records.set(name, record);
}

function noCopy(name: string): Obstacle {
  const remedy = `see which nodes have one with pentad disk show ${name}`;
  return { cause: "no-copy", what: `there is no copy of disk ${name}`, remedy };
}

function ofMirror(name: string, disk: ReplicatedDisk, node: string): Obstacle | null {
  if (!disk.nodes.includes(node)) return noCopy(name);
  const show = `pentad disk show ${name}`;
  const fault = disk.faults[node];
  if (fault !== undefined && !isGrowthFault(fault)) {
    const what = `the copy of disk ${name} cannot be set up`;
    return { cause: "copy-fault", what, remedy: `fix this: ${fault}` };
  }
  if (disk.rejected.includes(node)) {
    const what = `the copy of disk ${name} is set aside`;
    return { cause: "copy-refused", what, remedy: `see the choices with ${show}` };
  }
  if (disk.current.includes(node)) return ofPool(name, disk, node);
  const what = `the copy of disk ${name} is not current`;
  return { cause: "copy-old", what, remedy: `wait for the resync, which ${show} shows` };
}

function ofPool(name: string, disk: ReplicatedDisk, node: string): Obstacle | null {
  const lack = disk.hasPool && disk.identities[node]?.poolObstacle;
  if (!lack) return null;
  const remedy = "install dmsetup, thin-provisioning-tools, and a kernel with dm-thin-pool";
  return { cause: "thin-pool", what: `disk ${name} has snapshots, but ${lack}`, remedy };
}

function ofScheduled(name: string, copy: ScheduledCopy, node: string): Obstacle | null {
  if (!Object.hasOwn(copy.snapshots, node)) return noCopy(name);
  const show = `pentad disk show ${name}`;
  if (copy.doubt !== undefined && copy.chosen !== node) {
    const what = `the copy of disk ${name} is not known to be current`;
    return { cause: "copy-refused", what, remedy: `see the choices with ${show}` };
  }
  if (copy.source === node || copy.snapshots[node] !== null) return null;
  const what = `the copy of disk ${name} is not complete`;
  return { cause: "copy-old", what, remedy: `wait for the transfer, which ${show} shows` };
}

function ofInstance(name: string, database: ReplicatedDatabase, node: string): Obstacle | null {
  const { checks, current, rejected, basis } = database;
  const advice = "see the choices with pentad status";
  if (!Object.hasOwn(checks, node)) {
    const remedy = "see which nodes have one with pentad database list";
    return { cause: "no-copy", what: `there is no instance of database ${name}`, remedy };
  }
  const fault = checks[node];
  if (fault) {
    const what = `the instance of database ${name} cannot run`;
    return { cause: "copy-fault", what, remedy: `fix this: ${fault}` };
  }
  const { refusal, isPartial } = notesOf(database, node);
  if (rejected.includes(node) || refusal !== undefined) {
    return {
      cause: "copy-refused",
      what: `the data of database ${name} is refused`,
      remedy: advice,
    };
  }
  // After a restore, the instances compare their data when one of them claims to be the writer.
  if (!isPartial && (Object.hasOwn(current, node) || basis === "restored")) return null;
  const what = `the instance of database ${name} has not caught up`;
  return { cause: "copy-old", what, remedy: "wait until pentad database list shows it as current" };
}
