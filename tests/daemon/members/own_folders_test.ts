/** When a node creates its own directories in the tree. */
import assert from "node:assert/strict";
import type { TreeParts } from "../../../mod/daemon/members/edit_tree_file.ts";
import { OwnFolders } from "../../../mod/daemon/members/own_folders.ts";
import type { Fact, Operation } from "../../../mod/streams.ts";
import { specOf } from "../../config/cluster.ts";

/** A node that may or may not be able to write, and whose writes may be refused. */
function world() {
  const state = { quorate: false, accepts: true, asked: 0, tree: new Set<string>() };
  const runtime = {
    spec: specOf(2, false),
    self: 2,
    node: { config: { view: () => ({ quorate: state.quorate }) } },
  };
  const member = {
    entry: (path: string) => state.tree.has(path) ? { version: 1 } : null,
    change: ({ operations }: { operations: readonly Extract<Operation, { op: "mkdir" }>[] }) => {
      state.asked++;
      if (state.accepts) { for (const { path } of operations) state.tree.add(path); }
      return Promise.resolve({ ok: state.accepts });
    },
  };
  const folders = new OwnFolders({ runtime, member } as unknown as TreeParts);
  /** Publishes a fact this many times, and waits for the node to react. */
  const hear = async (fact: Fact["fact"], times = 1) => {
    for (let at = 0; at < times; at++) {
      folders.onFact({ fact } as Fact);
      await new Promise((done) => setTimeout(done, 0));
    }
  };
  return { state, runtime, hear };
}

Deno.test("OwnFolders waits until the node can write, and recreates the directories after a rename", async () => {
  const { state, runtime, hear } = world();
  await hear("config.position", 100);
  assert.equal(state.asked, 0);
  state.quorate = true;
  await hear("heartbeat.view");
  const below = (name: string) => [name, `${name}/qemu-server`, `${name}/lxc`];
  assert.deepEqual([...state.tree], ["nodes", ...below("nodes/node2")]);
  const members = runtime.spec.members.map((each) =>
    each.id === 2 ? { ...each, name: "new" } : each
  );
  runtime.spec = { ...runtime.spec, members };
  await hear("config.spec", 3);
  assert.deepEqual([...state.tree].slice(4), below("nodes/new"));
  // A node that was removed has no name, and needs no directories.
  runtime.spec = { ...runtime.spec, members: members.slice(0, 1) };
  await hear("config.spec", 3);
  assert.equal(state.asked, 2);
});

Deno.test("OwnFolders gives up if the tree has no place for the directories", async () => {
  const { state, hear } = world();
  Object.assign(state, { quorate: true, accepts: false });
  await hear("config.position", 100);
  assert.equal(state.asked, 32);
});
