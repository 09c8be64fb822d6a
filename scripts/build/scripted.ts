/**
 * Turns the entry files of the daemon's threads from modules into scripts. The runtime keeps its own
 * copy of a module's text besides V8's, and parses the text once more to find its imports. A script
 * that a small module evaluates needs neither: that saves a daemon about 3 MiB.
 *
 * @module
 */
import type { TarFile } from "../../mod/cli/bundle/tar.ts";

/** A static import, as the bundler writes it at the top level of a file. */
const IMPORT = /^import (?:\{([^}]*)\} from )?"[^"]+";$/gm;
/** Module syntax that a script cannot have. */
const MODULE_SYNTAX = /^(?:import|export) .*/m;
/** The name by which the script knows `import.meta`. */
const META = "importMeta";

/**
 * Splits a bundled entry file into a script and a module that runs it, which takes the file's place.
 * The script is one function. It gets the values of the imports as arguments, so an import must
 * never be assigned again, and the sources export no variables.
 */
export function scripted(entry: TarFile): readonly TarFile[] {
  const text = new TextDecoder().decode(entry.data);
  const imports = [...text.matchAll(IMPORT)];
  const names = imports.flatMap(([, list = ""]) => list.split(","))
    .map((each) => each.trim().replace(/.* as /, "")).filter((name) => name !== "");
  const body = text.replaceAll(IMPORT, "").replaceAll(/\bimport\.meta\b/g, META);
  const [unknown] = MODULE_SYNTAX.exec(body) ?? [];
  if (unknown !== undefined) throw new Error(`"${entry.path}" cannot be a script: ${unknown}`);
  const path = entry.path.replace(/\.js$/, ".script.js");
  const script = `(async function (${[META, ...names]}) { "use strict";\n${body}\n})`;
  // An indirect eval runs in the global scope. `sourceURL` names the file in stack traces.
  const loader = `${imports.map(([all]) => all).join("\n")}
const url = new URL("${path.slice(path.lastIndexOf("/") + 1)}", import.meta.url);
const run = (0, eval)(Deno.readTextFileSync(url) + "//# sourceURL=" + url);
await run(${["import.meta", ...names]});
`;
  const encoder = new TextEncoder();
  return [
    { ...entry, data: encoder.encode(loader) },
    { ...entry, path, data: encoder.encode(script) },
  ];
}
