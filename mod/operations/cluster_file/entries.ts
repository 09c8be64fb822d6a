/** The entries of a cluster file in their canonical form, in which they are compared. Pure. @module */
import { shellWord } from "../../base/text/shell_word.ts";
import { splitWords } from "../../base/text/words.ts";

/** In the order in which they are exported, and their changes are listed. */
export const SECTIONS = [
  "services",
  "disks",
  "scheduled_copies",
  "databases",
  "resources",
  "groups",
  "rules",
  "checks",
  "fence_devices",
  "notifications",
  "drills",
  "heartbeat",
] as const;
export type SectionName = typeof SECTIONS[number];

/** The keys whose values are mappings of parameters, any of which may be a secret. */
export const PAIR_KEYS: readonly string[] = ["params", "env"];

export type Pairs = Readonly<Record<string, string>>;
export type Value = string | number | boolean | readonly string[] | Pairs;
/** One definition, with its secrets in the clear. */
export type Entry = Readonly<Record<string, Value>>;
export type Entries = ReadonlyMap<string, Entry>;
/** Properties as a section file has them; null removes one. */
export type Texts = Readonly<Record<string, string | null>>;

/** Identifies an entry. */
export interface Item {
  readonly section: SectionName;
  readonly name: string;
}

export function keyOf({ section, name }: Item): string {
  return `${section}/${name}`;
}

export function isPairs(value: unknown): value is Pairs {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the list at `key`; empty if there is none. */
export function listAt(entry: Entry, key: string): readonly string[] {
  const value = entry[key];
  return Array.isArray(value) ? value : [];
}

export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  if (typeof a !== "object" || typeof b !== "object") return a === b;
  const textOf = (value: object) => JSON.stringify(isPairs(value) ? sorted(value) : value);
  return textOf(a) === textOf(b);
}

/** The keys at which two entries differ. */
export function differingKeys(before: Entry, after: Entry): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => !isSame(before[key], after[key]));
}

/** Leaves out what has no value. */
export function entryOf(fields: Readonly<Record<string, Value | undefined>>): Entry {
  const hasValue = (value: Value | undefined) =>
    typeof value === "object" ? Object.keys(value).length > 0 : (value ?? "") !== "";
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => hasValue(value))) as Entry;
}

/** The part of `entry` that differs from `defaults`. */
export function beyond(defaults: Entry, entry: Entry): Entry {
  return Object.fromEntries(
    Object.entries(entry).filter(([key, value]) => !isSame(defaults[key], value)),
  );
}

export function sorted<Each>(record: Readonly<Record<string, Each>>): Record<string, Each> {
  return Object.fromEntries(Object.entries(record).sort(([a], [b]) => a < b ? -1 : 1));
}

/** Reads NAME=VALUE words that are quoted as in a shell. */
export function pairsIn(text: string | undefined): Pairs {
  const words = splitWords(text ?? "") ?? [];
  return sorted(Object.fromEntries(words.map((word) => {
    const [name = ""] = word.split("=", 1);
    return [name, word.slice(name.length + 1)];
  })));
}

/** Writes a value as the text of a property; null if it is empty. */
export function textOf(value: Value | undefined): string | null {
  if (typeof value !== "object") return String(value ?? "") || null;
  const words = isPairs(value) ? Object.entries(value).map((pair) => pair.join("=")) : value;
  return words.map(shellWord).join(" ") || null;
}
