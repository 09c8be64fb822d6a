/** What one comparison of a file with the cluster finds. Its edits go to a draft of its own. Pure. @module */
import type { FenceDevice } from "../../ha/mod.ts";
import { Draft } from "../draft.ts";
import type { NewContainer } from "../files/new_container.ts";
import type { Cluster } from "../operation.ts";
import { Complaints } from "./complaints.ts";
import { type Entry, isSame, type Item, keyOf, type Value } from "./entries.ts";
import type { GivenEntry } from "./given.ts";
import { type MadeFor, Parts } from "./parts.ts";
import { type Change, type Effect, HIDDEN } from "./result.ts";
import { fieldsOf, Secrets, valueAt } from "./secrets.ts";

export interface PlanOptions {
  /** What may be removed if the file lacks it: everything, or the entries with these keys. */
  readonly removable: "all" | ReadonlySet<string>;
  /** The disks and databases that this operation creates. */
  readonly created: readonly Item[];
  /** Images with their digests, by resource, as far as the node has looked them up. */
  readonly images: Readonly<Record<string, string>>;
}

export class Plan {
  /** Writes and notes stay here until {@link commit}. */
  readonly cluster: Cluster;
  readonly options: PlanOptions;
  readonly complaints = new Complaints();
  readonly secrets: Secrets;
  /** What the file's disks, databases and groups need. */
  readonly parts = new Parts();
  readonly changes: Change[] = [];
  readonly effects: Effect[] = [];
  readonly unlisted: Item[] = [];
  /** The keys of the entries that the file's protected services stand for. */
  readonly implied = new Set<string>();
  /** The keys of the entries that are removed. */
  readonly removed = new Set<string>();
  /** What only the node can check. That is slow, so it waits until the rest is valid. */
  readonly containers = new Map<string, NewContainer>();
  readonly devices: FenceDevice[] = [];
  readonly #base: Cluster;
  readonly #notes: string[] = [];
  readonly #recorded = new Set<string>();

  constructor(base: Cluster, options: PlanOptions) {
    this.#base = base;
    this.options = options;
    const files = new Draft({
      entry: (path) => base.files.read(path) === null ? null : { version: 1 },
      read: (path) => base.files.read(path),
      list: (folder) => base.files.list(folder).map(({ path }) => path),
    });
    this.cluster = { ...base, files, note: (text) => void this.#notes.push(text) };
    this.secrets = new Secrets(files);
  }

  /** Hands the writes and the notes to the step. */
  commit(): void {
    this.commitWrites();
    this.commitNotes();
  }

  commitWrites(): void {
    const { files } = this.cluster;
    for (const path of files.changed()) {
      const content = files.read(path);
      if (content === null) this.#base.files.remove(path);
      else this.#base.files.write(path, content);
    }
  }

  commitNotes(): void {
    for (const note of this.#notes) this.#base.note(note);
  }

  reveal(item: Item, given: GivenEntry, stored: Entry | undefined): Entry {
    return this.secrets.reveal(item, { given, stored }, this.complaints);
  }

  addParts(owner: Item, made: MadeFor): void {
    const taken = this.parts.add(owner, made);
    if (taken === null) return;
    const why = `it needs the name "${taken}", and so does another entry; rename one of them`;
    this.complaints.add([owner.section, owner.name], why);
  }

  isNew(item: Item): boolean {
    return this.options.created.some((each) => keyOf(each) === keyOf(item));
  }

  /** Decides about an entry that the file lacks. If it stays, it is reported as unlisted. */
  mayRemove(item: Item): boolean {
    if (this.implied.has(keyOf(item))) return false;
    const { removable } = this.options;
    const isPruned = removable === "all" || removable.has(keyOf(item));
    if (isPruned) this.removed.add(keyOf(item));
    else this.unlisted.push(item);
    return isPruned;
  }

  /** Adds an entry to the difference, unless it stays the same. */
  record(item: Item, before: Entry | undefined, after: Entry | undefined): void {
    const action = before === undefined ? "add" : after === undefined ? "remove" : "change";
    const fields = after === undefined ? [] : this.#differences(item, before ?? {}, after);
    if (action === "change" && fields.length === 0) return;
    this.changes.push({ section: item.section, name: item.name, action, fields });
    this.#recorded.add(keyOf(item));
  }

  isRecorded(item: Item): boolean {
    return this.#recorded.has(keyOf(item));
  }

  #differences(item: Item, before: Entry, after: Entry): Change["fields"] {
    const all = [...fieldsOf(after), ...fieldsOf(before)];
    return [...new Map(all.map((field) => [field.join("."), field]))].flatMap(([name, field]) => {
      const [was, is] = [valueAt(before, field), valueAt(after, field)];
      if (isSame(was, is)) return [];
      const isSecret = [was, is].some((value) => this.secrets.isSecret(item, field, value));
      const shown = (value: Value | undefined) =>
        value === undefined ? null : isSecret ? HIDDEN : [value].flat().join(", ");
      return [{ name, before: shown(was), after: shown(is) }];
    });
  }
}
