/**
 * Copies the program's sources for a build, and writes into the copy what identifies them.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { DIGEST_PREFIX } from "../../mod/base/build/build.ts";
import { bundlePage } from "../../mod/console/bundle.ts";
import { listSources } from "../checks/imports.ts";

/** Environment variable that names the commit of sources that are not in a Git checkout. */
export const COMMIT_VARIABLE = "PENTAD_COMMIT";
const STAMP_FILE = "mod/base/build/stamp.ts";
const PAGE_FILE = "mod/console/built_page.ts";
/** The console's page also has style sheets, and compiler options of its own. */
const SOURCE_NAMES = /\.(tsx?|css)$|^deno\.json$/;
const TOP_FILES = ["main.ts", "deno.json", "deno.lock"];
/** These scripts shape the executable too. */
const BUILD_SCRIPTS = "scripts/build";
const ID_DIGITS = 8;

/** Copies the sources at `root` into the directory `copy`, with their build ID and bundled page. */
export async function copySources(root: string, copy: string): Promise<void> {
  for (const path of [...TOP_FILES, ...sourcesBelow(root, "mod")]) {
    const target = `${copy}/${path}`;
    await Deno.mkdir(target.slice(0, target.lastIndexOf("/")), { recursive: true });
    await Deno.copyFile(`${root}/${path}`, target);
  }
  const id = await buildIdOf(root, Deno.env.get(COMMIT_VARIABLE) || null);
  await Deno.writeTextFile(`${copy}/${STAMP_FILE}`, `export const BUILD_ID = "${id}";\n`);
  const page = JSON.stringify(await bundlePage());
  await Deno.writeTextFile(`${copy}/${PAGE_FILE}`, `export const BUILT_PAGE = ${page};\n`);
}

/**
 * Returns the build ID of the sources at `root`; `named` is their commit, if the user gave one.
 * Sources that differ from their commit get a digest instead: with the commit's ID, `upgrade --all`
 * would skip the nodes that run the unchanged program.
 */
export async function buildIdOf(root: string, named: string | null): Promise<string> {
  if (named !== null && !/^[0-9a-f]{8,64}$/i.test(named)) {
    throw new Error(`${COMMIT_VARIABLE} must be a commit's hash, with at least 8 hex digits`);
  }
  const commit = named?.toLowerCase() ?? await unchangedCommit(root);
  return commit?.slice(0, ID_DIGITS) ?? DIGEST_PREFIX + digestOf(root).slice(0, ID_DIGITS);
}

/** The commit that is checked out at `root`; null if there is none, or the sources differ from it. */
async function unchangedCommit(root: string): Promise<string | null> {
  // A prefix means that the sources merely lie somewhere in another project's checkout.
  if (await git(root, ["rev-parse", "--show-prefix"]) !== "") return null;
  const paths = [...TOP_FILES, "mod", BUILD_SCRIPTS, `${BUILD_SCRIPTS}.ts`];
  const changes = await git(root, ["status", "--porcelain", "--untracked-files=all", ...paths]);
  return changes === "" ? await git(root, ["rev-parse", "HEAD"]) : null;
}

/** Git's output; null if it fails or is not installed. */
async function git(root: string, words: readonly string[]): Promise<string | null> {
  try {
    const { success, stdout } = await new Deno.Command("git", {
      args: ["--no-optional-locks", "-C", root, ...words],
      stdin: "null",
      stderr: "null",
    }).output();
    return success ? new TextDecoder().decode(stdout).trim() : null;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

function digestOf(root: string): string {
  const hash = createHash("sha256");
  const sources = ["mod", BUILD_SCRIPTS].flatMap((folder) => sourcesBelow(root, folder));
  for (const path of [...TOP_FILES, `${BUILD_SCRIPTS}.ts`, ...sources.sort()]) {
    const bytes = Deno.readFileSync(`${root}/${path}`);
    hash.update(`${path} ${bytes.length}\n`).update(bytes);
  }
  return hash.digest("hex");
}

/** The source files below a directory, as paths from `root`. */
function sourcesBelow(root: string, folder: string): string[] {
  return listSources(`${root}/${folder}`, SOURCE_NAMES).map((path) => path.slice(root.length + 1));
}
