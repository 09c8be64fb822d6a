/** The entries that hold data. A file creates them, but never removes one or moves its data. Pure. @module */
import { readVolume } from "../volumes/stored.ts";
import type { Asking } from "../calls.ts";
import type { Cluster, Ground } from "../operation.ts";
import { DATABASES } from "./databases.ts";
import { DISKS, SCHEDULED_COPIES } from "./disks.ts";
import type { Entry, Item } from "./entries.ts";
import type { GivenFile } from "./given.ts";
import type { Plan } from "./plan.ts";
import type { StorageKind } from "./storage_kind.ts";

export const STORAGE_KINDS: readonly StorageKind[] = [DISKS, SCHEDULED_COPIES, DATABASES];

/** An entry that an operation is creating. */
export interface NewStorage extends Item {
  readonly state: unknown;
}

/** The entries of one kind by their names; a text says why one cannot be described. */
export function storedIn(ground: Ground, kind: StorageKind): ReadonlyMap<string, Entry | string> {
  const { files } = ground;
  return new Map(
    files.list(kind.record.folder).flatMap(({ path }) => {
      const name = kind.record.nameAt(path);
      // Proxmox VE creates and deletes the disks of its volumes.
      if (name === null || readVolume(files, name) !== null) return [];
      const isReadable = kind.record.parse(files.read(path) ?? new Uint8Array()) !== null;
      return [[name, isReadable ? kind.describe(ground, name) : `the file ${path} cannot be read`]];
    }),
  );
}

/** Writes the records that the file has and the cluster lacks. */
export function* beginStorage(file: GivenFile, plan: Plan): Asking<NewStorage[]> {
  const { cluster, complaints } = plan;
  const created: NewStorage[] = [];
  for (const kind of STORAGE_KINDS) {
    const { section } = kind;
    const stored = storedIn(cluster, kind);
    for (const [name, given] of file[section]) {
      if (stored.has(name) || given === false) continue;
      const entry = plan.reveal({ section, name }, given, undefined);
      try {
        created.push({
          section,
          name,
          state: yield* kind.begin(about(name, cluster), name, entry),
        });
      } catch (error) {
        complaints.addError([section, name], error);
      }
    }
  }
  return created;
}

/** A note about a disk or a database does not name it, and a file may have several. */
export function about(name: string, cluster: Cluster): Cluster {
  return { ...cluster, note: (text) => cluster.note(`${name}: ${text}`) };
}

export function kindOfStorage({ section }: Item): StorageKind {
  const kind = STORAGE_KINDS.find((each) => each.section === section);
  if (kind === undefined) throw new Error(`Nothing in "${section}" holds data`);
  return kind;
}

/** Compares the entries with their records, and notes the resources and rules that go with them. */
export function planStorage(file: GivenFile, plan: Plan): void {
  for (const kind of STORAGE_KINDS) {
    const { section } = kind;
    const stored = storedIn(plan.cluster, kind);
    for (const [name, given] of file[section]) {
      if (given === false) continue;
      const item = { section, name };
      const found = stored.get(name);
      const before = typeof found === "string" ? undefined : found;
      const entry = plan.reveal(item, given, before);
      const made = plan.complaints.check(
        [section, name],
        () => kind.madeFor(plan.cluster, name, entry),
      );
      if (made === undefined) continue;
      plan.addParts(item, made);
      if (plan.isNew(item)) plan.record(item, undefined, entry);
      else changeStorage(item, { before, entry }, plan);
    }
    for (const name of stored.keys()) {
      if (file[section].has(name) || !plan.mayRemove({ section, name })) continue;
      const { noun } = kind.record;
      plan.complaints.addRisk(
        [],
        `the file lacks the ${noun} ${name}, and --prune removes nothing that holds data; add it ` +
          `to the file, or run pentad ${noun} remove ${name}`,
      );
    }
  }
}

function changeStorage(
  item: Item,
  { before, entry }: { readonly before: Entry | undefined; readonly entry: Entry },
  plan: Plan,
): void {
  const { cluster, complaints } = plan;
  const kind = kindOfStorage(item);
  const at = [item.section, item.name];
  for (
    const { key, why } of complaints.check(at, () => kind.change(cluster, item.name, entry)) ?? []
  ) {
    complaints.addRisk([...at, key], why);
  }
  if (before === undefined) return;
  const after = kind.describe(cluster, item.name);
  if (typeof after !== "string") plan.record(item, before, after);
}
