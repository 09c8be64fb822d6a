/**
 * Checks what the linter does not: length of lines, size of folders, unused files, forbidden words.
 *
 * `deno run -A scripts/checks/tidy.ts [ROOT]`
 *
 * @module
 */
import {
  DAEMON_ENTRY,
  PAGE_ENTRY,
  STATUS_ENTRY,
  WITNESS_ENTRY,
  WORKER_ENTRIES,
} from "../build/entries.ts";
import { importsOf, listSources } from "./imports.ts";

/** Maximum number of columns in a line. */
export const LINE_COLUMNS_MAX = 120;

/** Maximum number of files in a folder of sources. */
const FOLDER_FILES_MAX = 25;

/** Files of `mod/` that nothing imports. */
const ENTRY_FILES = [...WORKER_ENTRIES, WITNESS_ENTRY, STATUS_ENTRY, DAEMON_ENTRY, PAGE_ENTRY]
  .map((path) => path.slice("mod/".length));

/**
 * The only files of `mod/` that may find others by their own place. The build follows imports, so
 * what any other file found in this way would be missing from the executable.
 */
const LOCATING_FILES: readonly string[] = [
  "mod/base/build/workers.ts",
  // These run only in the packed form,
  WITNESS_ENTRY,
  STATUS_ENTRY,
  DAEMON_ENTRY,
  // and these look only when pentad runs from source.
  "mod/console/bundle.ts",
  "mod/host/linux/data/worker_command.ts",
];

/** A source file: its path from the root, and its text. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** Returns each violation as a sentence. */
export function checkTidy(sources: readonly Source[]): string[] {
  return [...sources.flatMap(checkFile), ...crowdedFolders(sources), ...deadFiles(sources)];
}

function crowdedFolders(sources: readonly Source[]): string[] {
  const counts = new Map<string, number>();
  for (const { path } of sources) {
    const folder = path.slice(0, path.lastIndexOf("/"));
    counts.set(folder, (counts.get(folder) ?? 0) + 1);
  }
  return [...counts].filter(([, count]) => count > FOLDER_FILES_MAX)
    .map(([folder, count]) => `${folder}: ${count} files, more than ${FOLDER_FILES_MAX}`);
}

function checkFile({ path, text }: Source): string[] {
  const faults: string[] = [];
  const lines = text.split("\n");
  lines.forEach((line, at) => {
    const place = `${path}:${at + 1}`;
    // A line of one long word (an address, a test vector) cannot be broken.
    if ([...line].length > LINE_COLUMNS_MAX && /\S\s+\S{1,60}$/.test(line.trim())) {
      faults.push(`${place}: longer than ${LINE_COLUMNS_MAX} columns`);
    }
    if (
      new RegExp(["TO" + "DO", "FIX" + "ME", "XX" + "X"].map((w) => `\\b${w}\\b`).join("|")).test(
        line,
      )
    ) {
      faults.push(`${place}: open an issue for unfinished work, not a comment`);
    }
    if (/@ts-(ignore|expect-error|nocheck)/.test(line) && !path.includes("tidy")) {
      faults.push(`${place}: do not silence the type checker`);
    }
  });
  if (path.startsWith("mod/") && !/^\s*\/\*\*/.test(text)) {
    faults.push(`${path}: does not begin with a sentence that says what it is for`);
  }
  const locates = /\bimport\.meta\b|\bawait import\(\s*[^\s"]/.test(text);
  if (path.startsWith("mod/") && locates && !LOCATING_FILES.includes(path)) {
    faults.push(`${path}: import files by name, and list Workers in mod/base/build/workers.ts`);
  }
  return faults;
}

function deadFiles(sources: readonly Source[]): string[] {
  const reached = new Set<string>(ENTRY_FILES);
  for (const { path, text } of sources) {
    const depth = path.startsWith("mod/") ? path.slice("mod/".length) : `../${path}`;
    for (const target of importsOf(depth, text)) reached.add(target);
    // A relative import from outside mod/ contains the whole path from mod/ on.
    for (const match of text.matchAll(/["'](?:\.\.?\/)+(mod\/[^"']+\.ts)["']/g)) {
      reached.add((match[1] ?? "").slice("mod/".length));
    }
  }
  return sources
    .filter(({ path }) => path.startsWith("mod/") && !reached.has(path.slice("mod/".length)))
    .map(({ path }) => `${path}: nothing imports it`);
}

/** Reads all sources of a repository. */
export function readSources(root: string): Source[] {
  const paths = ["mod", "tests", "scripts"].flatMap((folder) => listSources(`${root}/${folder}`));
  return [...paths, `${root}/main.ts`].map((path) => ({
    path: path.slice(root.length + 1),
    text: Deno.readTextFileSync(path),
  }));
}

if (import.meta.main) {
  const faults = checkTidy(readSources(Deno.args[0] ?? "."));
  for (const fault of faults) console.error(fault);
  if (faults.length > 0) Deno.exit(1);
}
