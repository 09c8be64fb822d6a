/**
 * Builds the single executable from this tree, or from the same tree with another version number.
 */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import { buildFile, UNPACKING } from "../../scripts/build/build_file.ts";

const ROOT = new URL("../..", import.meta.url).pathname.replace(/\/$/, "");

export async function build(file: string, root = ROOT): Promise<string> {
  return await buildFile(file, { root, flags: UNPACKING });
}

/** Builds the same program with another version number; `folder`: where to build it. */
export async function nextVersion(folder: string, version: string): Promise<string> {
  const copy = `${folder}/copy`;
  Deno.mkdirSync(copy);
  for (const part of ["main.ts", "mod", "scripts", "deno.json", "deno.lock", "LICENSE"]) {
    const args = ["-R", `${ROOT}/${part}`, `${copy}/`];
    assert.ok((await new Deno.Command("cp", { args }).output()).success);
  }
  Deno.writeTextFileSync(`${copy}/deno.json`, JSON.stringify({ ...manifest, version }));
  return await build(`${folder}/next/pentad`, copy);
}

/** The commit of the released version, whose clusters must be able to upgrade. */
const RELEASED = "dbb31b9";

/**
 * Builds the released version from its commit, with its own scripts; returns null, and prints a
 * notice, if the repository does not contain that commit.
 */
export async function releasedVersion(folder: string): Promise<string | null> {
  const tree = `${folder}/released`;
  Deno.mkdirSync(tree);
  const script = 'git -C "$1" archive "$2" | tar -x -C "$3"';
  const args = ["-c", `set -o pipefail; ${script}`, "bash", ROOT, RELEASED, tree];
  if (!(await new Deno.Command("bash", { args, stderr: "null" }).output()).success) {
    console.log(`the released version cannot be built: the repository lacks commit ${RELEASED}`);
    return null;
  }
  const made = await new Deno.Command(Deno.execPath(), {
    ...{ args: ["run", "-A", "--no-check", "scripts/build.ts"], cwd: tree, stdin: "null" },
  }).output();
  assert.ok(made.success, new TextDecoder().decode(made.stderr));
  return `${tree}/dist/pentad`;
}
