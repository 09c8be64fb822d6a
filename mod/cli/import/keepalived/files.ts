/** Reads `keepalived.conf` with all files that it includes. @module */
import { unreadable } from "../../io.ts";
import type { Place } from "../plan.ts";
import { linesOf, textOf, unreadableAt } from "../text.ts";

/** A line of the configuration, and where it is. */
export interface ConfigLine {
  readonly place: Place;
  readonly text: string;
}

/**
 * keepalived's default configuration directory. The configuration may have been copied elsewhere
 * for the import, so an `include` path under this directory is also looked up next to the imported
 * file.
 */
const HOME = "/etc/keepalived/";
const DEPTH_MAX = 16;
const FILES_MAX = 1000;
/** Matches an `include` line, or a stricter variant such as `includer`, and captures its path. */
const INCLUDE = /^\s*include[amrwb]?\s+(["']?)([^"'#!]+?)\1\s*([#!].*)?$/;

/**
 * Replaces each `include` with the lines of the files that it names. `folder` is the directory that
 * contains `file`, or null if `text` came from standard input. If a pattern matches no file, its
 * `include` line is kept.
 */
export async function withIncludes(
  file: string,
  text: string,
  folder: string | null,
): Promise<readonly ConfigLine[]> {
  let count = 0;
  const read = async (
    { name, content, base, depth }: {
      readonly name: string;
      readonly content: string;
      readonly base: string | null;
      readonly depth: number;
    },
  ): Promise<ConfigLine[]> => {
    const lines: ConfigLine[] = [];
    for (const [at, line] of linesOf(content).entries()) {
      const place = { file: name, line: at + 1 };
      const pattern = INCLUDE.exec(line)?.[2];
      if (pattern === undefined) {
        lines.push({ place, text: line });
        continue;
      }
      if (base === null) {
        throw unreadableAt(
          place,
          "includes cannot be resolved from standard input; specify the file's path",
        );
      }
      // deno-lint-ignore no-await-in-loop -- the order of the lines matters
      const paths = await matching(pattern, { base, home: folder ?? base, place });
      if (depth >= DEPTH_MAX || (count += paths.length) > FILES_MAX) {
        throw unreadableAt(place, "the files include each other, or there are too many includes");
      }
      if (paths.length === 0) lines.push({ place, text: line });
      for (const path of paths) {
        const inner = path.startsWith(`${folder}/`) ? path.slice(`${folder}/`.length) : path;
        // deno-lint-ignore no-await-in-loop
        const bytes = await Deno.readFile(path).catch((error) => {
          throw unreadableAt(place, `"${path}" ${unreadable(error)}`);
        });
        const next = path.slice(0, path.lastIndexOf("/"));
        const content = textOf(inner, bytes);
        // deno-lint-ignore no-await-in-loop
        lines.push(...await read({ name: inner, content, base: next, depth: depth + 1 }));
      }
    }
    return lines;
  };
  return await read({ name: file, content: text, base: folder, depth: 0 });
}

/**
 * Returns the files that match a pattern. Throws if a file or directory without wildcards is
 * missing.
 */
async function matching(
  pattern: string,
  { base, home, place }: { readonly base: string; readonly home: string; readonly place: Place },
): Promise<readonly string[]> {
  const found: string[] = [];
  for (const each of braced(pattern)) {
    const absolute = each.startsWith("/") ? each : `${base}/${each}`;
    const moved = each.startsWith(HOME) ? `${home}/${each.slice(HOME.length)}` : null;
    // deno-lint-ignore no-await-in-loop -- usually there is one pattern
    const paths = await walk(absolute) ?? (moved === null ? null : await walk(moved));
    if (paths === null) throw unreadableAt(place, `it includes "${each}", which does not exist`);
    found.push(...paths);
  }
  return found;
}

/** Expands `{a,b}` as a shell does. */
export function braced(pattern: string): readonly string[] {
  const [, before = "", inner, after = ""] = /^(.*?)\{([^{}]*)\}(.*)$/.exec(pattern) ?? [];
  if (inner === undefined) return [pattern];
  return inner.split(",").flatMap((each) => braced(before + each + after));
}

/**
 * Returns the files that match a pattern; null if a path component without wildcards does not
 * exist.
 */
async function walk(pattern: string): Promise<readonly string[] | null> {
  let paths: readonly string[] = [""];
  for (const part of pattern.split("/").slice(1)) {
    if (!/[*?[]/.test(part)) {
      const next = paths.map((path) => `${path}/${part}`);
      // deno-lint-ignore no-await-in-loop -- one level after the other
      const there = await Promise.all(next.map((path) => exists(path)));
      const kept = next.filter((_, at) => there[at]);
      if (kept.length === 0 && paths.length > 0) return null;
      paths = kept;
      continue;
    }
    const name = new RegExp(`^${wildcards(part)}$`);
    // deno-lint-ignore no-await-in-loop
    const lists = await Promise.all(paths.map(async (path) => {
      const names = (await Array.fromAsync(Deno.readDir(path || "/"))).map((each) => each.name);
      return names.filter((each) => name.test(each) && !each.startsWith(".")).sort()
        .map((each) => `${path}/${each}`);
    }));
    paths = lists.flat();
  }
  return paths;
}

function exists(path: string): Promise<boolean> {
  return Deno.stat(path).then(() => true, () => false);
}

function wildcards(part: string): string {
  return part.replace(/\[!/g, "[^").replace(/[.+^$(){}|\\]/g, (char, at) => {
    return char === "^" && part[at - 1] === "[" ? char : `\\${char}`;
  }).replaceAll("*", ".*").replaceAll("?", ".");
}
