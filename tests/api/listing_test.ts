/** Clients read the tree in small chunks, and all event readers share their chunks. */
import assert from "node:assert/strict";
import { decodeText } from "../../mod/base/codec/bytes.ts";
import { EventPieces } from "../../mod/api/http/event_pieces.ts";
import { readEntries, streamItems } from "../../mod/api/http/listing.ts";
import type { TreeEntry } from "../../mod/api/node/running_node.ts";
import { FakeNode } from "./fakes/fake_node.ts";

function entryOf(path: string): TreeEntry {
  return { path, kind: "file", size: 1, version: 1, mtime: 0, writer: "nodeA" };
}

Deno.test("a large listing is streamed lazily in chunks, and read back sorted by path", async () => {
  let made = 0;
  const entries = Array.from({ length: 3000 }, (_, at) => `f${(at * 7) % 3000}`);
  const stream = () =>
    streamItems(
      entries.values().map((path) => {
        made++;
        return entryOf(path);
      }),
    );
  const reader = stream().getReader();
  await reader.read();
  assert.ok(made < 1000);
  await reader.cancel();
  assert.deepEqual((await readEntries(stream())).map(({ path }) => path), entries.toSorted());
  assert.deepEqual(await readEntries(streamItems([])), []);
});

Deno.test("event readers at the same position share one query to the node", async () => {
  const node = new FakeNode();
  let asked = 0;
  const eventsAfter = node.eventsAfter.bind(node);
  node.eventsAfter = (after, most) => {
    asked++;
    return eventsAfter(after, most);
  };
  for (let at = 0; at < 300; at++) node.say(`line ${at}`);
  const pieces = new EventPieces(node, "aaaa0001");
  const next = (after: number) => pieces.next({ after, stream: null, routine: false });
  const all = await Promise.all(Array.from({ length: 64 }, () => next(0)));
  assert.equal(asked, 1);
  assert.equal(new Set(all.map(({ bytes }) => bytes)).size, 1);
  const { last, more } = await next(0);
  assert.ok(more && asked === 1, "what is full stays as it is");
  assert.equal((await next(last)).more, false);
  node.say("one more");
  assert.match(decodeText((await next(last)).bytes) ?? "", /one more/);
  assert.equal(asked, 3);
});
