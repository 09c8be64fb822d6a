/** Requests are answered while long work for another client is in progress. */
import assert from "node:assert/strict";
import { inTurns } from "../../mod/api/turns.ts";
import type { Sliced } from "../../mod/base/slices.ts";

const SLICE_MS = 12;
const SLICES = 30;

/** Keeps this thread busy, and yields between the slices. */
function* busy(): Sliced<string> {
  for (let at = 0; at < SLICES; at++) {
    for (const began = performance.now(); performance.now() - began < SLICE_MS;);
    yield;
  }
  return "done";
}

Deno.test("inTurns() lets packets be processed between slices", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const [server, client] = await Promise.all([listener.accept(), Deno.connect({ port })]);
  let rounds = 0;
  const echo = server.readable.pipeTo(server.writable).catch(() => {});
  const talk = (async () => {
    const buffer = new Uint8Array(1);
    while (await client.read(buffer).catch(() => null) !== null) {
      rounds++;
      await client.write(buffer).catch(() => {});
    }
  })();
  await client.write(new Uint8Array(1));
  assert.equal(await inTurns(busy()), "done");
  const answered = rounds;
  client.close();
  await Promise.all([talk, echo]);
  assert.ok(answered >= SLICES / 6, `${answered} answers within ${SLICES} slices`);
});
