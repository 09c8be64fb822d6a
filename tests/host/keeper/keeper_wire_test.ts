import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { EPOCH, instant, NEVER } from "../../../mod/base/time.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import {
  KEEPER_LINE_MAX,
  type KeeperRequest,
  LineReader,
} from "../../../mod/host/linux/keeper/protocol.ts";
import { parseAsk, printAsk } from "../../../mod/host/linux/keeper/protocol.ts";

const WEB = resourceId("exec:web");
/** Fractional milliseconds, as CLOCK_BOOTTIME provides them, for more than a century. */
const INSTANT = fc.tuple(fc.nat(4_000_000_000), fc.nat(999_999_999))
  .map(([seconds, nanos]) => instant(seconds * 1000 + nanos / 1e6));
const NAME = record({ pid: fc.integer({ min: 2, max: 4_194_304 }), start: fc.nat() });

function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true });
}

const ASK: fc.Arbitrary<KeeperRequest> = fc.oneof<fc.Arbitrary<KeeperRequest>[]>(
  record({ verb: fc.constant("hello"), protocol: fc.nat() }),
  record({ verb: fc.constant("guard"), until: INSTANT, sentAt: INSTANT }),
  record({ verb: fc.constantFrom("kill-all", "disarm") }),
  record({ verb: fc.constantFrom("add", "gone"), id: fc.constant(WEB) }),
  record({ verb: fc.constant("main"), id: fc.constant(WEB), main: NAME }),
  record({
    verb: fc.constant("arm"),
    timeoutMs: fc.nat(),
    sentAt: INSTANT,
    daemon: NAME,
  }),
  record({ verb: fc.constant("pet"), sentAt: INSTANT }),
  record({
    verb: fc.constant("mount"),
    daemon: NAME,
    target: fc.constantFrom("/etc/pve", "/srv/a b/%41/ä", "/"),
  }),
);

Deno.test("parseAsk() reads what printAsk() printed, at any precision of the time", async () => {
  await fc.assert(fc.property(ASK, fc.nat(), (ask, tag) => {
    const line = `${tag} ${printAsk(ask)}`;
    assert.ok(line.length <= KEEPER_LINE_MAX);
    assert.deepEqual(parseAsk(line), { tag, ask });
  }));
  for (const until of [EPOCH, NEVER, boottime()]) {
    const ask: KeeperRequest = { verb: "guard", until, sentAt: boottime() };
    assert.deepEqual(parseAsk(`1 ${printAsk(ask)}`), { tag: 1, ask });
  }
});

Deno.test("parseAsk() rejects everything else without throwing", async () => {
  const strange = [
    "",
    "x",
    "1",
    "1 pet",
    "1 pet NaN",
    "1 pet 1e99",
    "1 main exec:web 1 5",
    "1 guard 5",
  ];
  for (const line of [...strange, "1 add ../x", "1 arm 5 5 7 8 9", "-1 pet 5"]) {
    assert.equal(parseAsk(line), null, line);
  }
  await fc.assert(fc.property(fc.string({ unit: "binary" }), (line) => {
    parseAsk(line);
    parseAsk(`1 ${line}`);
  }));
});

Deno.test("LineReader.push() joins chunks and rejects an overlong line", () => {
  const reader = new LineReader();
  const bytes = (text: string) => new TextEncoder().encode(text);
  assert.deepEqual(reader.push(bytes("1 a\n2 ")), ["1 a"]);
  assert.deepEqual(reader.push(bytes("b\n")), ["2 b"]);
  assert.equal(reader.push(bytes("x".repeat(KEEPER_LINE_MAX + 1))), null);
});
