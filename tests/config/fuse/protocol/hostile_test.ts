/** A kernel that sends nonsense: unknown numbers in any order, and truncated or corrupted bytes. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { FuseRequest } from "../../../../mod/config/fuse/protocol/requests.ts";
import { decodeRequest, encodeReply } from "../../../../mod/config/fuse/protocol/mod.ts";
import { encodeRequest } from "../../../sim/harness/fuse/request.ts";
import { damaged } from "../../arbitrary.ts";
import * as arbitrary from "../arbitrary.ts";
import { Bench, CALL_MS, type Seat } from "../bench.ts";

/** Numbers that may exist here: the root, virtual files, the first inodes and handles. */
const near = fc.oneof(fc.nat(12), fc.integer({ min: 1024, max: 1030 }), fc.maxSafeNat());

/** A request with numbers that may exist, and few names, so that requests affect each other. */
const likely = fc.tuple(arbitrary.request, near, near, near, fc.constantFrom("a", "b", ".members"))
  .map(([request, node, handle, offset, name]): FuseRequest => {
    const owned = { ...request, node } as Record<string, unknown>;
    if (typeof owned.handle === "number") owned.handle = handle;
    if (typeof owned.directory === "number") owned.directory = node;
    if (typeof owned.offset === "number") owned.offset = offset;
    if (typeof owned.name === "string") owned.name = name;
    // A request that waits for a lock may never be answered.
    if (owned.call === "setlk") owned.wait = false;
    return owned as unknown as FuseRequest;
  });

const bytes = fc.oneof(
  { weight: 8, arbitrary: likely.map(encodeRequest) },
  { weight: 1, arbitrary: damaged(likely.map(encodeRequest)) },
  { weight: 1, arbitrary: fc.uint8Array({ maxLength: 200 }) },
);

/** Requests that never get an answer. */
const SILENT: readonly string[] = ["forget", "interrupt", "init", "destroy"];

Deno.test("every kernel request gets exactly one encodable reply, and nothing throws", async () => {
  let answered = 0;
  await fc.assert(
    fc.property(fc.array(bytes, { maxLength: 80 }), fc.boolean(), (all, frozen) => {
      const bench = new Bench(2);
      const seat = bench.first;
      bench.elsewhere({ op: "mkdir", path: "d" }, { op: "create", path: "a" });
      seat.setFrozen(frozen);
      const asked = new Map<number, FuseRequest>();
      for (const each of all) {
        const request = decodeRequest(each);
        // A kernel does not reuse the number of a pending request.
        if (request === null || asked.has(request.unique)) continue;
        seat.mount.request(request, bench.now);
        const anew = request.call === "init" || request.call === "destroy";
        if (anew) asked.clear();
        else if (!SILENT.includes(request.call)) asked.set(request.unique, request);
        seat.drain();
        // A new connection counts its requests from the start, so even this request's number may
        // come again.
        if (anew) seat.answers.clear();
        if (request.unique % 3 === 0) bench.commitAll();
      }
      bench.commitAll();
      bench.pass(2 * CALL_MS);
      bench.commitAll();
      for (const [unique, request] of asked) {
        const reply = seat.answers.get(unique);
        assert.ok(reply, `${request.call} of node ${request.node} is answered`);
        assert.ok(encodeReply(request, reply).length >= 16);
        answered++;
      }
      assertSound(bench, seat);
    }),
    { numRuns: 500 },
  );
  assert.ok(answered > 1000, `${answered}`);
});

/** Checks that the replicas are equal and the mount still works. */
function assertSound(bench: Bench, seat: Seat): void {
  assert.equal(seat.replica.crc, bench.seat(2).replica.crc);
  seat.answers.clear();
  assert.ok(seat.call(1, { call: "statfs" }).reply === "statfs");
}
