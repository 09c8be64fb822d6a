/**
 * Bundles the program into a few files without types, and then removes comments and indentation, so
 * that less is read at each start and a running daemon keeps less text in memory. The same sources
 * always produce the same files, wherever they are, because the files contain no path of this host.
 *
 * @module
 */
import { stop, transform } from "esbuild";
import type { TarFile } from "../../mod/cli/bundle/tar.ts";
import { withLateBuiltins } from "./late_builtins.ts";
import { scripted } from "./scripted.ts";
import { copySources } from "./sources.ts";
import {
  DAEMON_ENTRY,
  relocateWorkers,
  STATUS_ENTRY,
  WITNESS_ENTRY,
  WORKER_ENTRIES,
} from "./entries.ts";

/** The program's entry file. */
export const BUNDLE_MAIN = "main.js";
/** The entry file for `witness serve`. */
export const BUNDLE_WITNESS = WITNESS_ENTRY.replace(/\.ts$/, ".js");
/** The entry file for `status`. */
export const BUNDLE_STATUS = STATUS_ENTRY.replace(/\.ts$/, ".js");
/** The entry file for `daemon`. */
export const BUNDLE_DAEMON = DAEMON_ENTRY.replace(/\.ts$/, ".js");
/** The entry files of the daemon's threads. */
const THREADS = [DAEMON_ENTRY, ...WORKER_ENTRIES].map((entry) => entry.replace(/\.ts$/, ".js"));
const PLAIN = 0o644;
/** Line length in the bundled files; longer lines are broken where possible. */
const LINE_LENGTH = 200;

/**
 * Bundles the program. Throws an Error with the reason if that fails. The bundler writes the path
 * of each module into the bundled files, and names these files after their content. So it works on
 * a copy of the sources, with the packages next to them instead of in the cache of this host.
 */
export async function bundle(root: string): Promise<readonly TarFile[]> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-bundle-" });
  try {
    const program = `${folder}/program`;
    await copySources(root, program);
    await bundleOne(program, { entry: "main.ts", to: `${folder}/bundle` });
    // The first run has put the packages next to the program, so the others only read.
    await Promise.all(
      [WITNESS_ENTRY, STATUS_ENTRY, DAEMON_ENTRY, ...WORKER_ENTRIES].map((entry) => {
        const to = `${folder}/bundle/${entry.slice(0, entry.lastIndexOf("/"))}`;
        return bundleOne(program, { entry, to });
      }),
    );
    return filesBelow(`${folder}/bundle`).map((path) => ({
      path,
      data: Deno.readFileSync(`${folder}/bundle/${path}`),
      mode: PLAIN,
    })).map(withWorkers).map(withLateImports)
      .flatMap((file) => THREADS.includes(file.path) ? scripted(file) : file);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/**
 * Bundles what one entry file needs. Each entry has its own bundle, although they share a lot of
 * code: the bundler puts what several entries import into common files as a whole, and a thread
 * would read and keep all of it.
 */
async function bundleOne(
  program: string,
  { entry, to }: { readonly entry: string; readonly to: string },
): Promise<void> {
  // Do not use --minify: it drops a `using` whose name is used once, so that the resource is never
  // closed. `compacted` changes no code.
  const options = ["--platform", "deno", "--code-splitting", "--frozen", "--node-modules-dir=auto"];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["bundle", ...options, "--outdir", to, entry],
    cwd: program,
    env: { NO_COLOR: "1" },
    stdout: "null",
    stderr: "piped",
  }).output();
  if (!success) throw new Error(`deno bundle: ${new TextDecoder().decode(stderr).trim()}`);
}

/**
 * Makes deno load a module only when its import() is executed. At each start, deno reads and
 * parses every file that an import() names with a string literal, although most commands execute
 * none of them; that takes half of a command's run time. If the name is computed, deno cannot read
 * the file in advance. The same holds for the modules of Node.js that Commander imports.
 */
function withLateImports(file: TarFile): TarFile {
  const text = withLateBuiltins(new TextDecoder().decode(file.data))
    .replaceAll(/\bimport\(("\.{1,2}\/[^"]+\.js")\)/g, "import(import.meta.resolve($1))");
  return { ...file, data: new TextEncoder().encode(text) };
}

/**
 * Removes comments and indentation from bundled files: half of their text. The thread that runs a
 * file keeps all of its text in memory, at two bytes per character if any character is not in
 * Latin-1, so such characters are escaped. All names stay, for the stack traces of bugs.
 */
export async function compacted(files: readonly TarFile[]): Promise<readonly TarFile[]> {
  try {
    return await Promise.all(files.map(async (file) => {
      const { code } = await transform(file.data, {
        ...{ minifyWhitespace: true, legalComments: "none", lineLimit: LINE_LENGTH },
        ...{ charset: "ascii", target: "esnext" },
      });
      return { ...file, data: new TextEncoder().encode(code) };
    }));
  } finally {
    await stop();
  }
}

/** In the bundle, the table of Workers is in other directories than its source. */
function withWorkers(file: TarFile): TarFile {
  const toTop = "../".repeat(file.path.split("/").length - 1) || "./";
  const locate = (entry: string) => toTop + entry.replace(/\.ts$/, ".js");
  const text = relocateWorkers(new TextDecoder().decode(file.data), locate);
  return { ...file, data: new TextEncoder().encode(text) };
}

/** Returns the paths of all files below a directory, sorted. */
export function filesBelow(folder: string): string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
    isDirectory ? filesBelow(`${folder}/${name}`).map((path) => `${name}/${path}`) : [name]
  ).sort();
}
