/** What `snapshot`, `restore` and `shell` say about a mistake, a restored copy, and a wait. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { isSkipped, ROOT_MISSING } from "../../support/skip.ts";
import { done, withDaemon, type World } from "../world.ts";

const WAIT = /^waiting for files: it is paused$/m;

function showPaused({ node, directory }: World): void {
  const resource = {
    id: "ocf:files",
    state: "started",
    wanted: "started",
    node: "nodeA",
    detail: "",
    reason: "it is paused",
    endpoint: `${directory}/none`,
    standstill: "paused",
  } as const;
  node.document = { ...node.document, resources: [resource] };
}

Deno.test("a name without --name, and an empty --to, get their own advice", async () => {
  await withDaemon(async ({ cli }) => {
    const cases = [
      [["snapshot", "office", "before"], /run pentad snapshot office --name before/],
      [["restore", "office", "--to", ""], /--to is empty/],
      [["restore", "office", "--to", "", "--repository", "/mnt"], /--to is empty/],
    ] as const;
    for (const [words, advice] of cases) {
      const { code, err } = await cli(words);
      assert.equal(code, EXIT.usage);
      assert.match(err, advice);
    }
  });
});

Deno.test("the name of a restored copy leads to its host", async () => {
  await withDaemon(async ({ cli, node }) => {
    const copy = { name: "office-old", node: "nodeB", bytes: 1 };
    node.document = { ...node.document, restored_copies: [copy] };
    for (const command of ["status", "shell"]) {
      const { err } = await cli([command, "office-old"]);
      assert.match(err, /a restored copy on nodeB[^]*pentad shell office-old enters it/);
    }
  });
});

Deno.test("a change of the snapshots of a paused service says what it waits for", async () => {
  await withDaemon(async (world) => {
    const taken = { id: 1, name: null, taken_at: new Date(0).toISOString(), pinned: false };
    world.node.changeSnapshots = () => Promise.resolve({ ...taken, origin: "request" });
    showPaused(world);
    for (const words of [["files"], ["remove", "files", "1"]]) {
      assert.match(done(await world.cli(["snapshot", ...words])).err, WAIT);
    }
  });
});

Deno.test({
  name: "a shell in a paused service says what it waits for",
  ignore: isSkipped("pentad shell", ROOT_MISSING),
}, async () => {
  await withDaemon(async (world) => {
    // The directory is missing, so the shell does not replace this process.
    showPaused(world);
    assert.match((await world.cli(["shell", "files"])).err, WAIT);
  });
});
