/** How a node edits files of the tree that administrators also edit. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import type { TreeParts } from "../../../mod/daemon/members/edit_tree_file.ts";
import { forgetKeys } from "../../../mod/daemon/members/remove_ssh_keys.ts";
import type { Operation } from "../../../mod/streams.ts";
import { specOf } from "../../config/cluster.ts";

Deno.test("forgetKeys() removes a node's key from a file in any encoding, and nothing else", async () => {
  const person = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPerson0 J\u00f6rg\n";
  const node = "no-user-rc ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIMachine pentad:node2\n";
  const latin1 = (text: string) => Uint8Array.from(text, (each) => each.charCodeAt(0));
  for (const encode of [encodeText, latin1]) {
    const files = new Map([["priv/authorized_keys", encode(`${person}${node}`)]]);
    const member = {
      entry: (path: string) => files.has(path) ? { version: 1 } : null,
      change: ({ operations }: { operations: readonly Operation[] }) => {
        for (const each of operations) if (each.op === "write") files.set(each.path, each.data);
        return Promise.resolve({ ok: true });
      },
    };
    const config = { read: (path: string) => files.get(path) ?? null };
    const runtime = { spec: specOf(2, false), node: { config } };
    await forgetKeys({ member, runtime } as unknown as TreeParts, nodeId(2));
    assert.deepEqual([...files], [["priv/authorized_keys", encode(person)]]);
  }
});
