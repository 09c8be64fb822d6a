/** The files that a host had before it joined, and how they reach the tree. */
import assert from "node:assert/strict";
import { Client } from "../../mod/cli/client/client.ts";
import { STEPS } from "../../mod/cli/join/steps.ts";
import type { JoinWork } from "../../mod/cli/join/work.ts";
import { withDaemon } from "./world.ts";

Deno.test("a retried join handles binary files, and keeps those already in the tree", async () => {
  await withDaemon(async ({ node, socket, directory }) => {
    const mount = `${directory}/pve`;
    const [first, second] = [new Uint8Array([0xff, 0, 1]), new Uint8Array([0xfe, 2])];
    Deno.mkdirSync(`${mount}.before-join/folder`, { recursive: true });
    Deno.writeFileSync(`${mount}.before-join/first`, first);
    Deno.writeFileSync(`${mount}.before-join/folder/second`, second);
    // An earlier attempt has copied the first file.
    node.tree.set("first", { kind: "file", data: first, version: 1 });
    const client = new Client({ kind: "socket", path: socket }, () => {});
    try {
      const work = { cli: { client, waitMs: 60_000 }, here: { mount, node: "nodeB" } };
      const files = STEPS.find(({ name }) => name === "files");
      const said = await files?.run(work as unknown as JoinWork);
      assert.match(said ?? "", /^2 files are in the tree/);
      assert.deepEqual(node.read("folder/second"), second);
    } finally {
      await client.close();
    }
  });
});
