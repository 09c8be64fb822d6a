/** Who may change a program that a package has installed, and when all nodes may be upgraded. */
import assert from "node:assert/strict";
import { FORMATS } from "../../../mod/base/text/formats.ts";
import { packageKind, refusePackaged } from "../../../mod/cli/install/packaged.ts";
import { withDaemon } from "../world.ts";

Deno.test("a packaged program can be changed only by its package manager", () => {
  const mark = Deno.makeTempFileSync();
  try {
    Deno.writeTextFileSync(mark, "deb\n");
    const packaged = { wiring: { file: "/usr/bin/pentad" } };
    assert.equal(packageKind(packaged, mark), "deb");
    assert.throws(() => refusePackaged(packaged, mark), (error) => {
      const { problem: { code, why } } = error as { problem: { code: string; why: string } };
      assert.equal(code, "install.packaged");
      assert.match(why, /apt install/);
      return true;
    });
    refusePackaged({ wiring: { file: "/usr/local/bin/pentad" } }, mark);
    refusePackaged(packaged, `${mark}.missing`);
  } finally {
    Deno.removeSync(mark);
  }
});

Deno.test("no node is upgraded while another one is offline", async () => {
  await withDaemon(async ({ node, cli, directory }) => {
    const file = `${directory}/next`;
    const said = JSON.stringify({ schema: "pentad.version/1", version: "9.0.0", formats: FORMATS });
    Deno.writeTextFileSync(file, `#!/bin/sh\necho '${said}'\n`, { mode: 0o755 });
    const { document } = node;
    const nodes = document.nodes.map((each) => each.self ? each : { ...each, state: "down" });
    node.document = { ...document, nodes };
    const { err } = await cli(["upgrade", file, "--all"]);
    assert.match(err, /nodeB is down/);
    assert.ok(err.includes("install.not-all"));
  });
});
