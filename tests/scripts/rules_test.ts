import assert from "node:assert/strict";
import { checkImports, importsOf } from "../../scripts/checks/imports.ts";
import plugin, { mustBePure } from "../../scripts/checks/lint_plugin.ts";
import { checkProduct, checkTidy } from "../../scripts/checks/tidy.ts";

function lint(file: string, source: string): string[] {
  return Deno.lint.runPlugin(plugin, `/repo/${file}`, source).map((found) => found.id);
}

Deno.test("the lint plugin rejects I/O, clocks and randomness in pure code", () => {
  const violations = [
    "export const at = Date.now();",
    "export const at = new Date().toISOString();",
    "export const at = new Date(...[]).toISOString();",
    "export const hour = new Date(0).getHours();",
    "export const x = Math.random();",
    "export function f() { console.log(1); }",
    "export function f() { setTimeout(() => {}, 1); }",
    "export async function f() { await g(); } declare function g(): unknown;",
    'import { readFileSync } from "node:fs"; readFileSync("x");',
    "export const b = Deno.readFileSync('x');",
    "export const t = performance.now();",
    "export const p = import('./x.ts');",
    "export const p = new Promise(() => {});",
  ];
  for (const source of violations) {
    assert.ok(lint("mod/ha/core.ts", source).includes("pentad/pure"), source);
    assert.deepEqual(lint("mod/host/linux/x.ts", source).filter((id) => id === "pentad/pure"), []);
  }
});

Deno.test("the lint plugin ignores properties and keys named like forbidden globals", () => {
  const fine = [
    "export const x = { Date: 1, process: 2 };",
    "export const at = new Date(0).toISOString();",
    "export const at = Date.parse('2026-11-22T09:00:00Z');",
    "export function f(o: { performance: number; process: number }) { return o.process; }",
  ];
  for (const source of fine) assert.deepEqual(lint("mod/ha/core.ts", source), [], source);
});

Deno.test("the lint plugin lets only two exempt pure files import from the runtime", () => {
  const source = 'import { crc32 } from "node:zlib"; crc32(new Uint8Array());';
  assert.deepEqual(lint("mod/base/codec/checksum.ts", source), []);
  assert.deepEqual(lint("mod/base/codec/bytes.ts", source), ["pentad/pure"]);
  assert.ok(mustBePure("/repo/mod/sim/world.ts"));
  assert.ok(mustBePure("/repo/tests/sim/harness/runs/run.ts"));
  assert.ok(!mustBePure("/repo/tests/sim/seeds_test.ts"));
  assert.ok(!mustBePure("/repo/scripts/ok.ts"));
});

Deno.test("the lint plugin refuses a property test that is not awaited", () => {
  assert.deepEqual(lint("tests/x_test.ts", "fc.assert(property);"), ["pentad/await-property"]);
  assert.deepEqual(lint("tests/x_test.ts", "await fc.assert(property);"), []);
});

Deno.test("the lint plugin requires function declarations and plain error messages", () => {
  assert.deepEqual(lint("mod/cli/x.ts", "export const f = () => 1;"), [
    "pentad/no-top-level-arrow",
  ]);
  assert.deepEqual(lint("mod/cli/x.ts", 'throw new Error("cannot do it.");'), [
    "pentad/error-message",
  ]);
});

Deno.test("checkImports() rejects imports that the table does not allow", () => {
  const faults = checkImports([
    { file: "heartbeat/core.ts", imports: ["ha/core.ts", "base/time.ts", "streams.ts"] },
    { file: "ha/core.ts", imports: ["host/linux/process/port.ts"] },
    { file: "stray/x.ts", imports: [] },
    { file: "sim/sim.ts", imports: ["daemon/run.ts"] },
  ]);
  assert.deepEqual(faults, [
    'heartbeat/core.ts: "heartbeat" may not import ha/core.ts',
    'ha/core.ts: "ha" may not import host/linux/process/port.ts',
    'stray/x.ts: directory "stray" has no row in the import table',
    'sim/sim.ts: "sim" may not import daemon/run.ts',
  ]);
});

Deno.test("checkImports() rejects a cycle", () => {
  const faults = checkImports([
    { file: "base/a.ts", imports: ["base/b.ts"] },
    { file: "base/b.ts", imports: ["base/a.ts"] },
  ]);
  assert.deepEqual(faults, ["cycle: base/a.ts → base/b.ts → base/a.ts"]);
});

Deno.test("importsOf() reads imports, re-exports and dynamic imports", () => {
  const source = [
    'import { a } from "./a.ts";',
    'import type {\n  B,\n} from "../base/b.ts";',
    'export { c } from "./c.ts";',
    'const d = import("./d.ts");',
    'import x from "hono";',
  ].join("\n");
  assert.deepEqual(importsOf("ha/core.ts", source), [
    "ha/a.ts",
    "base/b.ts",
    "ha/c.ts",
    "ha/d.ts",
  ]);
});

Deno.test("checkTidy() rejects long lines and unfinished work", () => {
  const head = "/** What it is for. @module */\n";
  const faults = checkTidy([
    { path: "mod/base/wide.ts", text: `${head}// ${"word ".repeat(30)}\n` },
    { path: "mod/base/todo.ts", text: `${head}// ${"TO" + "DO"}: later\n` },
    { path: "mod/base/bare.ts", text: "export const x = 1;\n" },
  ]);
  assert.deepEqual(faults, [
    "mod/base/wide.ts:2: longer than 120 columns",
    "mod/base/todo.ts:2: open an issue for unfinished work, not a comment",
    "mod/base/bare.ts: does not begin with a sentence that says what it is for",
  ]);
});

Deno.test("checkProduct() rejects the files of mod/ that the product does not reach", () => {
  const files = {
    "main.ts": 'import { a } from "./mod/a.ts";\nimport "./mod/effect.ts";',
    "mod/a.ts": 'import type {\n  B,\n} from "./b.ts";\nconst c = await import("./lazy/c.ts");',
    "mod/b.ts": '// import { e } from "./mentioned.ts";',
    "mod/effect.ts": "",
    "mod/lazy/c.ts": 'export { d } from "../d.ts";',
    "mod/d.ts": "",
    "mod/api/thread/api_worker.ts": 'import { w } from "./threaded.ts";',
    "mod/api/thread/threaded.ts": "",
    "mod/console/browser/ui/base.css": "",
    "mod/console/browser/ui/unlisted.css": "",
    "mod/mentioned.ts": "",
    "mod/model.ts": 'import { part } from "./part.ts";',
    "mod/part.ts": 'import { model } from "./model.ts";',
    "tests/model_test.ts": 'import { model } from "../mod/model.ts";',
  };
  const faults = checkProduct(Object.entries(files).map(([path, text]) => ({ path, text })));
  assert.deepEqual(faults.map((fault) => fault.split(":")[0]), [
    "mod/console/browser/ui/unlisted.css",
    "mod/mentioned.ts",
    "mod/model.ts",
    "mod/part.ts",
  ]);
});

Deno.test("checkProduct() rejects test code that the product imports", () => {
  assert.deepEqual(checkProduct([{ path: "main.ts", text: 'import "./tests/model.ts";' }]), [
    "tests/model.ts: the product imports it, so it belongs in mod/",
  ]);
});

Deno.test("checkTidy() rejects a directory with more than 25 files", () => {
  const files = (count: number) =>
    Array.from({ length: count }, (_, at) => ({ path: `tests/ha/${at}_test.ts`, text: "" }));
  assert.deepEqual(checkTidy(files(25)), []);
  assert.deepEqual(checkTidy(files(26)), ["tests/ha: 26 files, more than 25"]);
});

Deno.test("checkTidy() rejects files that the build would not find", () => {
  for (const code of ['new URL("./a_worker.ts", import.meta.url)', "await import(name)"]) {
    const faults = checkTidy([{ path: "mod/a.ts", text: `/** A. */\n${code};` }]);
    assert.match(faults.join("\n"), /mod\/a\.ts: import files by name/);
  }
});
