/** What a cluster that was restored with HA disarmed knows about the former cluster. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { FORMER_FILE, mayArm } from "../../../mod/daemon/backup/former_members.ts";
import type { TreeParts } from "../../../mod/daemon/members/edit_tree_file.ts";

const NOBODY = JSON.stringify({ id: "0".repeat(32), key: "00".repeat(32), members: [] });

/**
 * A member whose tree has this file after a barrier; returns what was removed from the tree.
 * `peers` are the addresses of the present members.
 */
function treeWith(text: string | null, peers: readonly string[] = []) {
  let file: Uint8Array | null = null;
  const removed: unknown[] = [];
  const member = {
    barrier: () => {
      file = text === null ? null : encodeText(text);
      return Promise.resolve();
    },
    entry: () => file && { version: 7 },
    change: ({ expect, operations }: { expect: unknown; operations: unknown }) => {
      removed.push(expect, operations);
      return Promise.resolve({ ok: true });
    },
  };
  const spec = { members: peers.map((peer) => ({ links: [], peer })) };
  const runtime = { node: { config: { read: () => file } }, spec };
  return { parts: { member, runtime } as unknown as TreeParts, removed };
}

function refused(error: unknown): boolean {
  return error instanceof ProblemError && error.problem.code === "config.not-alone";
}

Deno.test("mayArm() forgets former clusters that no longer respond, and refuses an unreadable record", async () => {
  const none = treeWith(null);
  await mayArm(none.parts);
  assert.deepEqual(none.removed, []);
  const silent = treeWith(`${NOBODY}\n${NOBODY}\n`);
  await mayArm(silent.parts);
  const path = FORMER_FILE;
  assert.deepEqual(silent.removed, [[{ path, version: 7 }], [{ op: "remove", path }]]);
  for (const text of [`${NOBODY}\n{`, "{}", NOBODY.replace('key":"00', 'key":"xx')]) {
    await assert.rejects(mayArm(treeWith(text).parts), refused);
  }
});

/** Accepts connections, and closes each of them after `until`. */
function door(until: (connection: Deno.TcpConn) => Promise<unknown>) {
  const listener = Deno.listen({ hostname: "0.0.0.0", port: 0 });
  const served = (async () => {
    for await (const connection of listener) {
      void until(connection).finally(() => connection.close());
    }
  })();
  return { listener, served };
}

Deno.test("mayArm() refuses while a former member listens, unless a current member has its address", async () => {
  // This is how a member behaves if its cluster has changed its key since the backup.
  const { listener, served } = door((connection) => connection.read(new Uint8Array(1)));
  const [alive, other] = ["127.0.0.1", "127.0.0.2"].map((host) => `${host}:${listener.addr.port}`);
  assert.ok(alive !== undefined && other !== undefined);
  const former = (peer: string, links: readonly string[]) =>
    JSON.stringify({ ...JSON.parse(NOBODY), members: [{ id: 1, name: "a", links, peer }] });
  try {
    await assert.rejects(mayArm(treeWith(former(alive, [])).parts), refused);
    // Its first address now belongs to a current member, but it also responds on its second
    // network.
    const second = former(other, ["127.0.0.1:5405"]);
    await assert.rejects(mayArm(treeWith(second, [other]).parts), refused);
    const inherited = treeWith(second, [alive, other]);
    await mayArm(inherited.parts);
    assert.equal(inherited.removed.length, 2);
  } finally {
    listener.close();
    await served;
  }
});

Deno.test("mayArm() does not mistake a relay for the dead host behind it", async () => {
  const { listener, served } = door(() => Promise.resolve());
  const peer = `127.0.0.1:${listener.addr.port}`;
  const former = { ...JSON.parse(NOBODY), members: [{ id: 1, name: "a", links: [], peer }] };
  try {
    const { parts, removed } = treeWith(JSON.stringify(former));
    await mayArm(parts);
    assert.equal(removed.length, 2);
  } finally {
    listener.close();
    await served;
  }
});
