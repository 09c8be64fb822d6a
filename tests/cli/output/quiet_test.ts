/** `--quiet` keeps every finding, and omits the advice. */
import assert from "node:assert/strict";
import { withDaemon } from "../world.ts";

const ADVICE = /\bfix\b|see pentad/;

Deno.test("with --quiet, status and explain print warnings without hints", async () => {
  await withDaemon(async ({ node, cli }) => {
    const { at, config } = node.document;
    node.document.config = { ...config, free_bytes: 5e6 };
    node.document.incident = { from: at, to: at, because: "a cable was loose", moved: "" };
    for (const command of ["status", "explain"]) {
      const [loud, quiet] = [await cli([command]), await cli([command, "-q"])];
      assert.match(loud.out, ADVICE);
      assert.doesNotMatch(quiet.out, ADVICE);
      assert.match(quiet.out, /5 MB/);
      assert.equal(quiet.code, loud.code);
    }
    assert.match((await cli(["status", "-q"])).out, /last incident: .* a cable was loose\n$/);
  });
});
