/** Reads the secrets that a cluster file refers to, because the daemon reads no files for a client. @module */
import { dirname, resolve } from "node:path";
import { PAIR_KEYS } from "../../api/cluster_file/format.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type Io, unreadable } from "../io.ts";
import type { YamlFile } from "./read_yaml.ts";
import { isObject } from "../../base/codec/json.ts";

const SECRET_BYTES_MAX = 4096;
const FAULTS_MAX = 20;

type Mapping = Record<string, unknown>;

/** Returns the file as the API takes it. `path` is where it was read from; null for standard input. */
export async function withSecrets(io: Io, file: YamlFile, path: string | null): Promise<unknown> {
  if (!isObject(file.value)) return file.value;
  const sections = Object.entries(file.value).filter(([key]) => !key.startsWith("x-"));
  const sent = Object.fromEntries(sections);
  const faults: string[] = [];
  for (const [at, reference] of referencesIn(sent, [])) {
    const [[key, name] = []] = Object.entries(reference);
    const secret = await secretOf(io, { key, name: String(name), folder: dirname(path ?? ".") });
    if (secret === null) continue;
    if ("why" in secret) faults.push(`${file.placeOf(at)}: ${secret.why}`);
    else {
      delete reference[key ?? ""];
      reference.value = secret.value;
    }
    if (faults.length === FAULTS_MAX) break;
  }
  if (faults.length > 0) throw new ProblemError("apply.invalid", faults.join("\n"));
  return sent;
}

/** A reference is the value of a property or of a parameter, never the list of parameters itself. */
function* referencesIn(value: unknown, at: string[]): Generator<[string[], Mapping]> {
  if (!isObject(value)) return;
  const isPlace = at.length === (PAIR_KEYS.includes(at[2] ?? "") ? 4 : 3);
  if (!isPlace) {
    for (const [key, each] of Object.entries(value)) yield* referencesIn(each, [...at, key]);
  } else if (Object.keys(value).length === 1) yield [at, value];
}

/** Returns null for a mapping that the daemon has to judge. */
async function secretOf(
  io: Io,
  { key, name, folder }: { key: string | undefined; name: string; folder: string },
): Promise<{ readonly value: string } | { readonly why: string } | null> {
  if (key === "value") {
    return {
      why: "a secret does not belong in the file; write {from_file: PATH} or {from_env: NAME}",
    };
  }
  if (key === "from_env") {
    const value = /^\w+$/.test(name) ? io.env(name) : undefined;
    return value ? { value } : { why: `the environment variable ${name} is not set` };
  }
  if (key !== "from_file") return null;
  const path = resolve(folder, name);
  try {
    const bytes = io.isSpecial(path) ? null : await io.readFile(path, SECRET_BYTES_MAX);
    const text = bytes === null ? null : decodeText(bytes);
    if (text === null) return { why: `"${path}" is not a file with one line of text` };
    return { value: text.replace(/^\ufeff/, "").replace(/[\r\n]+$/, "") };
  } catch (error) {
    return { why: `"${path}" ${unreadable(error)}` };
  }
}
