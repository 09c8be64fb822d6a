/**
 * Finds the files that depend on what has changed since the main branch, so that `deno task ok` runs
 * only the tests that can fail because of it.
 *
 * A file depends on everything that it imports, and on the files and directories that it names:
 * with `new URL()`, or by their path from the root.
 *
 * @module
 */
import type { Source } from "./tidy.ts";

const RELATIVE = [
  /\b(?:from|import)\s*\(?\s*["'](\.[^"']+)["']/g,
  // A path that ends with an expression stands for the whole directory.
  /new URL\(\s*["'`](\.[^"'`$]*)[^"'`]*["'`],\s*import\.meta\.url/g,
];
const FROM_ROOT = /"((?:mod|tests|scripts|docs)\/[^"\s]*)"/g;
/** All code depends on these files. */
const EVERYWHERE = ["deno.json", "deno.lock"];

/** Returns the paths that a file names, from the root, without a trailing slash. */
export function referencesOf({ path, text }: Source): string[] {
  const relative = RELATIVE.flatMap((pattern) => [...text.matchAll(pattern)])
    .map(([, target = ""]) => new URL(target, `file:///${path}`).pathname.slice(1));
  const whole = [...text.matchAll(FROM_ROOT)].map(([, target = ""]) => target);
  return [...relative, ...whole].map((target) => target.replace(/\/$/, ""));
}

/** Returns the changed paths, and those of all sources that depend on them. */
export function relatedTo(
  changed: readonly string[],
  sources: readonly Source[],
): ReadonlySet<string> {
  if (changed.some((path) => EVERYWHERE.includes(path))) {
    return new Set(sources.map(({ path }) => path));
  }
  const users = new Map<string, string[]>();
  for (const source of sources) {
    for (const target of referencesOf(source)) {
      const known = users.get(target);
      if (known === undefined) users.set(target, [source.path]);
      else known.push(source.path);
    }
  }
  // Code that reads a directory depends on its files, but not on their imports.
  const readers = changed.flatMap(foldersOf).flatMap((folder) => users.get(folder) ?? []);
  const related = new Set([...changed, ...readers]);
  // Iterating over a set also yields the elements that are added during the iteration.
  for (const path of related) {
    for (const user of users.get(path) ?? []) related.add(user);
  }
  return related;
}

/** Returns the directories that contain a path, up to the root, which is "". */
function foldersOf(path: string): string[] {
  const parts = path.split("/").slice(0, -1);
  return [...parts.map((_, at) => parts.slice(0, at + 1).join("/")), ""];
}

/**
 * Returns the paths of all files that differ from the main branch at the merge base, committed or
 * not; null if git cannot determine them.
 */
export function changedFiles(): readonly string[] | null {
  const from = (branch: string) => git("merge-base", "HEAD", branch)?.[0];
  const base = from("origin/HEAD") ?? from("origin/main");
  if (base === undefined) return null;
  const known = git("diff", "--name-only", "--no-renames", base);
  const added = git("ls-files", "--others", "--exclude-standard");
  return known === null || added === null ? null : [...known, ...added];
}

function git(...args: readonly string[]): readonly string[] | null {
  try {
    const all = ["-c", "core.quotePath=false", ...args];
    const { success, stdout } = new Deno.Command("git", { args: all, stderr: "null" }).outputSync();
    return success ? new TextDecoder().decode(stdout).split("\n").filter(Boolean) : null;
  } catch {
    return null;
  }
}
