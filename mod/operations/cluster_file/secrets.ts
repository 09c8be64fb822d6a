/**
 * Secrets enter a cluster file only as references, and never leave the cluster. Most are recognized
 * by their names or their look, as in a support bundle. A value that was once given as a reference
 * is a secret too, whatever it looks like, so its place is remembered. Pure.
 *
 * @module
 */
import type { JsonPath } from "../../base/text/pointer.ts";
import { maskSecrets, secretsOfProgram } from "../../base/text/secrets.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Draft } from "../draft.ts";
import { OPEN_PARAMETERS } from "../files/fence_checks.ts";
import { isOpenVariable } from "../files/open_variables.ts";
import type { Complaints } from "./complaints.ts";
import {
  type Entry,
  isPairs,
  type Item,
  keyOf,
  PAIR_KEYS,
  type SectionName,
  type Value,
} from "./entries.ts";
import type { GivenEntry } from "./given.ts";

/** Lists the places of the secrets that would not be recognized, one on each line. */
export const MARKS_FILE = TREE_FILES.secretPlaces.path;

/** A name that leaves no doubt, unlike `token_lifetime`. */
const CERTAIN = /(passw(or)?d|secret|token)$/i;
/** A key that is given as a value rather than as a path, also within a command. */
const KEY_ASSIGNMENT = /(?:key|pw|salt|pepper)=["']?[^\s"'/]/i;
/** A chat webhook often has its secret in the path or the query. */
const BARE_URL = /^https?:\/\/[^/?#@]+\/?$/;
/** The sections whose values may be references. */
const GUARDED: readonly SectionName[] = [
  "services",
  "databases",
  "resources",
  "checks",
  "fence_devices",
  "notifications",
];
const HOW = "write {from_file: PATH} or {from_env: NAME}";

/** A key of an entry, and the name of a parameter if that key has a mapping of them. */
export type Field = readonly [key: string, name?: string];

interface Reference {
  readonly keep?: true;
  readonly value?: string;
}

export class Secrets {
  readonly #before: ReadonlySet<string>;
  readonly #after: Set<string>;

  constructor(files: Draft) {
    this.#before = new Set(files.text(MARKS_FILE).split("\n").filter((line) => line !== ""));
    this.#after = new Set(this.#before);
  }

  isSecret(item: Item, field: Field, value: unknown): boolean {
    if (typeof value !== "string" || !GUARDED.includes(item.section)) return false;
    // Each client program takes its password in another way.
    if (field[0] === "check") return true;
    if (item.section === "services" && field[0] !== "provider") return false;
    if (mayBeSecret(field, value)) return true;
    const place = placeOf(item, field);
    return this.#before.has(place) || this.#after.has(place) || isRecognized(item, field, value);
  }

  /** Replaces each secret by a reference to the one that the cluster has. */
  conceal(item: Item, entry: Entry): GivenEntry {
    return mapFields(
      entry,
      (field, value) => this.isSecret(item, field, value) ? { keep: true } : value,
    );
  }

  /** Replaces each reference by its secret. `stored` is the entry that the cluster has. */
  reveal(
    item: Item,
    { given, stored }: { readonly given: GivenEntry; readonly stored: Entry | undefined },
    complaints: Complaints,
  ): Entry {
    if (!GUARDED.includes(item.section)) return given as Entry;
    return mapFields(given, (field, value) => {
      const at = [item.section, item.name, ...field] as JsonPath;
      const name = field[1] ?? field[0];
      if (!isPairs(value)) {
        this.#after.delete(placeOf(item, field));
        if (CERTAIN.test(name) && value !== "") {
          complaints.add(at, `"${name}" is a secret, which does not belong in the file; ${HOW}`);
        }
        return value;
      }
      const { keep, value: sent }: Reference = value;
      const secret = keep === true ? valueAt(stored, field) : sent;
      const fault = typeof secret === "string" ? secretFault(secret) : absence(value);
      if (fault !== null) complaints.add(at, `"${name}" ${fault}`);
      if (fault !== null || typeof secret !== "string") return "";
      complaints.secrets.push(secret);
      if (sent !== undefined && !isRecognized(item, field, sent)) {
        this.#after.add(placeOf(item, field));
      }
      return secret;
    }) as Entry;
  }

  /** Stores the places, without those of the entries that are gone. Returns true if one is new. */
  save(files: Draft, removed: ReadonlySet<string>): boolean {
    const places = [...this.#after].filter((place) => !removed.has(place.split("/", 2).join("/")));
    const isNew = places.some((place) => !this.#before.has(place));
    if (!isNew && places.length === this.#before.size) return false;
    files.write(MARKS_FILE, places.sort().map((place) => `${place}\n`).join(""));
    return isNew;
  }
}

/** The value of a field; undefined if the entry has none. */
export function valueAt(entry: Entry | undefined, [key, name]: Field): Value | undefined {
  const value = entry?.[key];
  if (name === undefined) return value;
  return isPairs(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** The fields of an entry, with each parameter on its own. */
export function fieldsOf(entry: Entry): Field[] {
  return Object.entries(entry).flatMap(([key, value]): Field[] =>
    isPairs(value) ? Object.keys(value).map((name) => [key, name]) : [[key]]
  );
}

function mapFields(
  entry: GivenEntry,
  change: (field: Field, value: unknown) => unknown,
): GivenEntry {
  return Object.fromEntries(
    Object.entries(entry).map(([key, value]) => {
      if (!PAIR_KEYS.includes(key) || !isPairs(value)) return [key, change([key], value)];
      const pairs = Object.entries(value).map(([name, each]) => [name, change([key, name], each)]);
      return [key, Object.fromEntries(pairs)];
    }),
  );
}

/** The parameters of a database are stored in its resource, and the provider of a service in its address. */
function placeOf({ section, name }: Item, field: Field): string {
  if (section === "services" && field[0] === "provider") return `resources/ip:${name}/provider`;
  const owner = section === "databases" ? `resources/ocf:${name}` : keyOf({ section, name });
  return [owner, ...field].join("/");
}

function isRecognized({ section }: Item, [key, name]: Field, value: string): boolean {
  if (value === "") return false;
  if (CERTAIN.test(name ?? key) || key === "check") return true;
  if (name === undefined) {
    // The path of a health check is no secret, unlike that of a webhook.
    if (section === "checks" && key === "url") return /[@?]/.test(value);
    return key === "url" ? !BARE_URL.test(value) : maskSecrets(value) !== value;
  }
  if (section === "fence_devices") return !OPEN_PARAMETERS.has(name);
  return secretsOfProgram({ command: [], environment: { [name]: value } }).length > 0;
}

/** True for a value that is hidden as a precaution, although nothing marks it as a secret. */
function mayBeSecret([key, name]: Field, value: string): boolean {
  if (name === undefined) return KEY_ASSIGNMENT.test(value);
  return key === "env" ? !isOpenVariable(name, value) : KEY_ASSIGNMENT.test(`${name}=${value}`);
}

function absence({ keep }: Reference): string {
  return keep === true
    ? `is to be kept, but this cluster has none; ${HOW}`
    : "names a file or a variable, which only pentad apply reads; send the secret as its value";
}

function secretFault(secret: string): string | null {
  if (secret === "") return "is empty";
  return /\p{Cc}/u.test(secret) ? "must be one line of text" : null;
}
