/**
 * Checks what the linter does not: length of lines, size of folders, forbidden words, and
 * that `mod/` holds only what the product reaches.
 *
 * `deno run -A scripts/checks/tidy.ts [ROOT]`
 *
 * @module
 */
import { STYLE_SHEETS } from "../../mod/console/bundle.ts";
import {
  DAEMON_ENTRY,
  PAGE_ENTRY,
  STATUS_ENTRY,
  WITNESS_ENTRY,
  WORKER_ENTRIES,
} from "../build/entries.ts";
import { listSources } from "./imports.ts";

/** Maximum number of columns in a line. */
export const LINE_COLUMNS_MAX = 120;

/** Maximum number of files in a folder of sources. */
const FOLDER_FILES_MAX = 25;

/** The product's files that nothing imports. Helper processes are imported by `main.ts`. */
const ENTRY_FILES: readonly string[] = [
  ...["main.ts", WITNESS_ENTRY, STATUS_ENTRY, DAEMON_ENTRY, PAGE_ENTRY],
  ...WORKER_ENTRIES,
  ...STYLE_SHEETS.map((path) => `mod/console/browser/${path}`),
];

/** Matches an import or a re-export of a relative path, also a dynamic one and one of types. */
const IMPORT = /^(?:import|export)\b(?:[^;"]*?\bfrom)?\s*"(\.[^"]+)"|\bimport\(\s*"(\.[^"]+)"/gm;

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
  return [...sources.flatMap(checkFile), ...crowdedFolders(sources)];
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

/**
 * Returns a sentence for each file of `mod/` that no chain of imports reaches from the product's
 * entry files, and for each file outside `mod/` that one does reach.
 */
export function checkProduct(files: readonly Source[]): string[] {
  const texts = new Map(files.map(({ path, text }) => [path, text]));
  const reached = new Set(ENTRY_FILES);
  // Iterating over a set also yields the elements that are added during the iteration.
  for (const path of reached) {
    for (const [, named, dynamic = ""] of texts.get(path)?.matchAll(IMPORT) ?? []) {
      reached.add(new URL(named ?? dynamic, `file:///${path}`).pathname.slice(1));
    }
  }

  const unreached = [...texts.keys()].filter((path) =>
    path.startsWith("mod/") && !reached.has(path)
  );
  const foreign = [...reached].filter((path) => /^(tests|scripts)\//.test(path));
  return [
    ...unreached.map((path) =>
      `${path}: the product does not use it; move it to tests/ or delete it`
    ),
    ...foreign.map((path) => `${path}: the product imports it, so it belongs in mod/`),
  ];
}

/** Reads every file of `mod/` except the design pages. */
function readProduct(root: string): Source[] {
  return readFiles(root, [...listSources(`${root}/mod`, /(?<!\.md)$/), `${root}/main.ts`]);
}

/** Reads all sources of a repository. */
export function readSources(root: string): Source[] {
  const paths = ["mod", "tests", "scripts"].flatMap((folder) => listSources(`${root}/${folder}`));
  return readFiles(root, [...paths, `${root}/main.ts`]);
}

function readFiles(root: string, paths: readonly string[]): Source[] {
  return paths.map((path) => ({
    path: path.slice(root.length + 1),
    text: Deno.readTextFileSync(path),
  }));
}

if (import.meta.main) {
  const root = Deno.args[0] ?? ".";
  const faults = [...checkTidy(readSources(root)), ...checkProduct(readProduct(root))];
  for (const fault of faults) console.error(fault);
  if (faults.length > 0) Deno.exit(1);
}
