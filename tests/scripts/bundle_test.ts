/** The bundled program behaves like its sources. */
import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { concat } from "../../mod/base/codec/bytes.ts";
import { bundle, compacted } from "../../scripts/build/bundle.ts";
import { scripted } from "../../scripts/build/scripted.ts";
import { listSources } from "../../scripts/checks/imports.ts";

const ROOT = new URL("../..", import.meta.url).pathname.replace(/\/$/, "");

const bundled = bundle(ROOT);

/** Number of `using` declarations, which close something at the end of their block. */
function closing(text: string): number {
  return [...text.matchAll(/^\s*(?:await )?using [a-z]\w* = /gm)].length;
}

/** The parts of a bundled file that come from this project, by the path of their source. */
function partsOf(text: string): Map<string, string> {
  const parts = new Map<string, string>();
  const [, ...pieces] = text.split(/^\/\/ (\S+\.[cm]?[jt]s)$/m);
  for (let at = 0; at < pieces.length; at += 2) {
    const path = pieces[at] ?? "";
    parts.set(path, (parts.get(path) ?? "") + pieces[at + 1]);
  }
  return parts;
}

Deno.test("bundle() keeps every `using` declaration", async () => {
  const files = (await bundled).map(({ data }) => partsOf(new TextDecoder().decode(data)));
  let seen = 0;
  for (const path of listSources(`${ROOT}/mod`)) {
    const wanted = closing(Deno.readTextFileSync(path));
    const name = path.slice(ROOT.length + 1);
    // A thread's own bundle may leave out functions that it does not call.
    const found = Math.max(0, ...files.map((parts) => closing(parts.get(name) ?? "")));
    assert.equal(found, wanted, name);
    seen += wanted;
  }
  assert.ok(seen > 5);
});

Deno.test("compacted() keeps `using` declarations, and emits only ASCII", async () => {
  const closed = (data: Uint8Array) =>
    [...new TextDecoder().decode(data).matchAll(/\busing [a-z]\w* ?=/g)].length;
  const files = await bundled;
  for (const [at, { path, data }] of (await compacted(files)).entries()) {
    const whole = files[at]?.data ?? assert.fail(path);
    assert.equal(closed(data), closed(whole), path);
    assert.ok(data.every((byte) => byte < 0x80), path);
    // The console's page is minified already, so escaping can only lengthen it.
    const isPage = partsOf(new TextDecoder().decode(whole)).has("mod/console/built_page.ts");
    assert.ok(isPage || data.length <= whole.length, path);
  }
});

Deno.test("a script gets its imports and its own URL, and stack traces name its file", async () => {
  const folder = Deno.makeTempDirSync();
  const text = `import {
  one,
  two as other
} from "./chunk.js";
import "./chunk.js";
function where() { return new Error().stack.split("\\n")[1]; }
const { three } = await import(import.meta.resolve("./chunk.js"));
console.log(one, other, three, import.meta.filename, where());`;
  try {
    Deno.writeTextFileSync(`${folder}/chunk.js`, "export const [one, two, three] = [1, 2, 3];");
    const entry = { path: "entry.js", data: new TextEncoder().encode(text), mode: 0o644 };
    for (const { path, data } of await compacted(scripted(entry))) {
      Deno.writeFileSync(`${folder}/${path}`, data);
    }
    const args = ["run", "-A", "--no-config", `${folder}/entry.js`];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    const printed = stripVTControlCharacters(new TextDecoder().decode(concat(stdout, stderr)));
    assert.match(
      printed,
      /^1 2 3 \S+\/entry\.js +at where \(file:\S+\/entry\.script\.js\b/,
    );
    assert.throws(() => scripted({ ...entry, data: new TextEncoder().encode("export { a };") }));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("no module exports a variable, whose changes a script would not see", () => {
  const exporting = listSources(`${ROOT}/mod`).filter((path) =>
    /^export (?:let|var) /m.test(Deno.readTextFileSync(path))
  );
  assert.deepEqual(exporting, []);
});

Deno.test("bundle() leaks nothing about the build machine", async () => {
  for (const { path, data } of await bundled) {
    const text = new TextDecoder().decode(data);
    const places = text.split("\n").filter((line) => /^\/\/ \S+\.[cm]?[jt]s$/.test(line));
    const known = /^\/\/ (main\.ts|(mod|node_modules)\/.*)$/;
    assert.deepEqual(places.filter((line) => !known.test(line)), [], path);
    assert.ok(!text.includes(ROOT), path);
  }
});

/** The Node.js modules that a bundled file imports, directly or indirectly. */
function builtinsOf(files: ReadonlyMap<string, string>, start: string): string[] {
  const paths = new Set([start]);
  const found: string[] = [];
  for (const path of paths) {
    const text = files.get(path) ?? assert.fail(`${path} is not in the bundle`);
    for (const [, name = ""] of text.matchAll(/^(?:import|export|\}) .*"([^"]+)";$/gm)) {
      if (name.startsWith("./")) paths.add(name.slice(2));
      else found.push(`${name} in ${path}`);
    }
  }
  return found;
}

Deno.test("common commands load no Node.js modules, which would dominate their run time", async () => {
  const files = new Map(
    (await bundled).map(({ path, data }) => [path, new TextDecoder().decode(data)]),
  );
  for (const part of ["main", "program", "status", "events", "explain", "version"]) {
    const starts = [...files.keys()].filter((path) => path.replace(/-\w+\.js$|\.js$/, "") === part);
    assert.ok(starts.length > 0, part);
    assert.deepEqual(starts.flatMap((path) => builtinsOf(files, path)), [], part);
  }
});
