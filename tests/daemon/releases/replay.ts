/**
 * Runs a sequence of commands against real daemons, and notes what a script could rely on. The
 * lines of a file in `sequences/`, where an indented line continues the one before:
 *
 * - `COMMAND` runs in a shell on nodeA. Its exit code, error code and JSON fields are noted.
 *   `$txn_id` is the last one that a command printed, and `$here` the working directory.
 * - `COMMAND => PATH …` also notes the values of these fields; `.` stands for the whole output.
 * - `await ID STATE [NODE]` notes whether the resource gets there.
 * - `since COMMIT` ends the sequence for the releases before this one.
 *
 * @module
 */
import { type Release, RELEASES } from "../../../mod/base/build/build.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";

/** The nodes of each sequence. */
export const SEQUENCES = { single: ["nodeA"], pair: ["nodeA", "nodeB"] } as const;
export type Sequence = keyof typeof SEQUENCES;

export interface Outcome {
  readonly step: string;
  /** The exit code, the error code and the values, by name. */
  readonly results: Readonly<Record<string, string>>;
  /** Each field as `PATH:TYPE`, separated by spaces. */
  readonly fields: string;
}

const PATIENCE_MS = 60_000;

export function locateOutcomes(sequence: Sequence, { build }: Release): URL {
  return new URL(`./outcomes/${sequence}-${build}.jsonl`, import.meta.url);
}

/** Returns the steps that a release knows; without one, all steps. */
export function readSteps(sequence: Sequence, release?: Release): string[] {
  const text = Deno.readTextFileSync(new URL(`./sequences/${sequence}.txt`, import.meta.url));
  const lines = text.replaceAll(/\n +/g, " ").split("\n");
  const later = release === undefined ? [] : RELEASES.slice(RELEASES.indexOf(release) + 1);
  const end = lines.findIndex((line) => later.some(({ build }) => line === `since ${build}`));
  return lines.slice(0, end < 0 ? undefined : end).filter((line) => !/^(#|since |$)/.test(line));
}

/** Runs a sequence with the executable `file`, which is that of `release` if one is given. */
export async function replay(
  sequence: Sequence,
  file: string,
  release?: Release,
): Promise<Outcome[]> {
  const cluster = new LocalCluster({
    names: SEQUENCES[sequence],
    disk: false,
    watchdog: "process",
    direct: true,
    command: [file],
  });
  try {
    // The first run unpacks the executable, which may take longer than a daemon has to start.
    await cluster.node(0).run("version");
    await cluster.form("standard");
    const node = cluster.node(0);
    await node.until("it can write", ({ config }) => config.writable);
    const variables = { file, socket: node.socket, here: cluster.folder, txn_id: "" };
    const outcomes: Outcome[] = [];
    for (const step of readSteps(sequence, release)) {
      outcomes.push(
        await (step.startsWith("await ") ? awaitState(node, step) : run(step, variables)),
      );
    }
    return outcomes;
  } finally {
    await cluster.close();
  }
}

async function awaitState(node: LocalNode, step: string): Promise<Outcome> {
  const [, id, state, at] = step.split(" ");
  const reached = await node.until(step, ({ resources }) => {
    const found = resources.find((each) => each.id === id);
    return (found?.state ?? "gone") === state && (at === undefined || found?.node === at);
  }, PATIENCE_MS).then(() => "yes", () => "no");
  return { step, results: { reached }, fields: "" };
}

async function run(step: string, variables: { here: string; txn_id: string }): Promise<Outcome> {
  const [command, paths] = step.split(" => ");
  const { code, stdout, stderr } = await new Deno.Command("bash", {
    args: ["-c", `pentad() { "$file" --socket "$socket" "$@"; }\n${command}`],
    cwd: variables.here,
    env: variables,
    stdin: "null",
  }).output();
  const [out = "", err = ""] = [stdout, stderr]
    .map((bytes) => new TextDecoder().decode(bytes).replaceAll(variables.here, "$here"));
  const document = parseDocument(out);
  if (typeof document?.txn_id === "string") variables.txn_id = document.txn_id;
  const results: Record<string, string> = { exit: String(code) };
  const problem = (parseDocument(err) ?? document)?.code ?? /^ {2}code +(\S+)$/m.exec(err)?.[1];
  if (code !== 0 && problem !== undefined) results.code = String(problem);
  const leaves = document === null ? [] : listLeaves(document, "");
  for (const path of paths?.split(" ") ?? []) {
    const values = leaves.filter(([each]) => each === path).map(([, value]) => String(value));
    results[path] = path === "." ? out : values.join();
  }
  if (typeof document?.schema === "string") results.schema = document.schema;
  const fields = leaves.map(([path, value]) => `${path}:${value === null ? "null" : typeof value}`);
  return { step, results, fields: [...new Set(fields)].sort().join(" ") };
}

function parseDocument(text: string): Record<string, unknown> | null {
  try {
    return text.startsWith("{") ? JSON.parse(text) : null;
  } catch {
    // Its fields then count as missing.
    return null;
  }
}

/** The items of a list share one path. An empty list has one item, null. */
function listLeaves(value: unknown, path: string): (readonly [string, unknown])[] {
  if (typeof value !== "object" || value === null) return [[path, value]];
  if (Array.isArray(value)) {
    return (value.length === 0 ? [null] : value).flatMap((each) => listLeaves(each, `${path}[]`));
  }
  return Object.entries(value).flatMap(([key, each]) => listLeaves(each, `${path}.${key}`));
}
