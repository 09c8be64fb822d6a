/**
 * Builds the single executable from this tree, from the same tree with another version number, or
 * from the commit of a release.
 */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import { buildName, type Release } from "../../mod/base/build/build.ts";
import { infoAt } from "../../mod/host/linux/fs/files.ts";
import { must } from "../../scripts/lab/shell.ts";
import { buildFile, UNPACKING } from "../../scripts/build/build_file.ts";
import { COMMIT_VARIABLE } from "../../scripts/build/sources.ts";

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
  return await buildFile(`${folder}/next/pentad`, { root: copy, flags: [...UNPACKING, "--quick"] });
}

/** Why a release cannot be built here; null if it can. A shallow clone lacks its commit. */
export function releaseMissing({ build: commit }: Release): string | null {
  const args = ["-C", ROOT, "cat-file", "-e", `${commit}^{commit}`];
  try {
    if (new Deno.Command("git", { args }).outputSync().success) return null;
    return `the repository lacks commit ${commit} (git fetch --unshallow)`;
  } catch {
    return "git is not installed";
  }
}

/**
 * Returns the executable of a release, built from its commit with its own scripts. It is kept in
 * the user's cache directory, because a release never changes; callers must not modify it.
 */
export async function builtRelease({ build: commit }: Release): Promise<string> {
  const cache = Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME")}/.cache`;
  const folder = `${cache}/pentad-releases/${commit}-deno-${Deno.version.deno}`;
  Deno.mkdirSync(folder, { recursive: true });
  // Tests that run side by side wait for one build.
  using lock = Deno.openSync(`${folder}/lock`, { create: true, write: true });
  await lock.lock(true);
  const file = `${folder}/pentad`;
  if (infoAt(file) !== null) return file;
  const tree = Deno.makeTempDirSync({ dir: folder });
  try {
    const script = 'set -o pipefail; git -C "$1" archive "$2" | tar -x -C "$3"';
    await must("bash", "-c", script, "bash", ROOT, commit, tree);
    // An archive has no repository from which the build could learn its commit.
    const options = { root: tree, flags: UNPACKING, env: { [COMMIT_VARIABLE]: commit } };
    Deno.renameSync(await buildFile(`${tree}/dist/pentad`, options), file);
    return file;
  } finally {
    Deno.removeSync(tree, { recursive: true });
  }
}

/** The name by which an executable of this version calls its build, such as `0.2.0+1a2b3c4d`. */
export async function buildNameOf(file: string): Promise<string> {
  const cache = Deno.makeTempDirSync({ prefix: "pentad-cache-" });
  try {
    const said = await must("env", `PENTAD_CACHE=${cache}`, file, "version", "--json");
    return buildName(JSON.parse(said));
  } finally {
    Deno.removeSync(cache, { recursive: true });
  }
}
