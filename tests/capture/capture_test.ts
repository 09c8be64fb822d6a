/** Captures: the packets that programs read, and what is left out of them. */
import assert from "node:assert/strict";
import { toHex } from "../../mod/base/codec/bytes.ts";
import { encode } from "../../mod/base/codec/schema.ts";
import { decoded, HA_LAYOUTS, type Layout, LAYOUTS } from "../../mod/capture/decoded.ts";
import { dissector } from "../../mod/capture/dissector.ts";
import type { Exchange } from "../../mod/capture/exchange.ts";
import { lineOf } from "../../mod/capture/line.ts";
import { PACKET_BYTES_MAX, packetOf } from "../../mod/capture/packet.ts";
import { PcapngWriter } from "../../mod/capture/pcapng.ts";
import { encodeEntry } from "../../mod/config/wire/messages.ts";
import { encodeChecks } from "../../mod/ha/checks/wire.ts";
import { USAGE } from "../../mod/ha/load/usage_wire.ts";
import { RESTARTS } from "../../mod/ha/policy/restarts.ts";
import { encodeReadiness } from "../../mod/ha/readiness/wire.ts";
import { listSources } from "../../scripts/checks/imports.ts";

const SECRET = new TextEncoder().encode("correct horse battery staple");

function exchange(part: Partial<Exchange>): Exchange {
  return {
    ...{ at: 1_797_937_512_907.25, form: "config", medium: "peer channel", sent: true },
    from: { name: "nodeA", address: "192.0.2.1:5406" },
    to: { name: "nodeB", address: "192.0.2.2:5406" },
    ...{ dropped: "", bytes: new Uint8Array(0), ...part },
  };
}

/** An append with one transaction that writes these bytes to `priv/secret`. */
function append(data: Uint8Array): Uint8Array {
  const body = encodeEntry({
    kind: "transaction",
    writer: 1,
    transaction: {
      ...{ request: "1".repeat(16) as never, base: 1, expect: [], author: "root@nodeA" },
      operations: [{ op: "write", path: "priv/secret", offset: 0, data }],
      ...{ reason: "a test", time: 1 },
    },
  });
  const fields = { term: 1, prevIndex: 6, prevTerm: 1, commit: 6, round: 1 };
  return encode(LAYOUTS.config, { kind: "append", ...fields, entries: [{ term: 1, body }] });
}

Deno.test("file contents and keys are omitted; paths and sizes are kept", () => {
  const sent = exchange({ bytes: append(SECRET) });
  const message = decoded(sent);
  assert.equal(message.bytes.length, sent.bytes.length);
  const packet = new TextDecoder().decode(packetOf(sent, message).bytes);
  assert.ok(!packet.includes("horse"));
  assert.equal(
    lineOf(sent, message),
    "txn_id=0x7, diff=write priv/secret +28 (root@nodeA: a test)",
  );
});

Deno.test("an undecodable message is captured without its bytes", () => {
  for (const form of ["config", "ha", "storage", "heartbeat", "join-answer", "unknown"] as const) {
    const strange = exchange({ form, bytes: SECRET });
    const message = decoded(strange);
    assert.deepEqual([message.layout, message.bytes.length], ["unknown", 0]);
    assert.match(lineOf(strange, message), /^28 bytes that this version cannot read$/);
  }
});

Deno.test("frames about readiness, checks, restarts and usage are decoded", () => {
  const [boot, id] = ["0123456789abcdef", "exec:web"];
  const notes = [{ isDoubt: false, cause: "program", what: "x is missing", remedy: "", ids: [id] }];
  const report = { serial: 2, definitions: 7, hasSharedDisks: false, notes };
  const resources = [{ id, restarts: 3, isLooping: true, isGivenUp: false }];
  const frames: readonly (readonly [Uint8Array, RegExp])[] = [
    [encodeReadiness({ boot, report, acknowledges: null }), /^ha readiness: .*serial=2.*notes=1/],
    [encodeChecks({ boot, revision: 4, results: [] }), /^ha checks: .*revision=4, results=0/],
    [encode(RESTARTS, { version: 8, boot, resources }), /^ha restarts: .*resources=1/],
    [
      encode(USAGE, { version: 9, memory: 64, usedMemory: 1, cores: 1000, resources: [] }),
      /^ha usage: .*memory=64/,
    ],
  ];
  for (const [bytes, line] of frames) {
    const sent = exchange({ form: "ha", bytes });
    assert.match(lineOf(sent, decoded(sent)), line);
  }
});

/** The ones' complement sum of RFC 1071, which is 0xffff for intact data. */
function sumOf(bytes: Uint8Array): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) {
    sum += (bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0);
    sum = sum % 0x10000 + Math.floor(sum / 0x10000);
  }
  return sum;
}

Deno.test("packets have valid checksums, whatever the addresses are", () => {
  for (const odd of [0, 1]) {
    const bytes = append(new Uint8Array(odd));
    const v4 = packetOf(exchange({ bytes }), decoded(exchange({ bytes }))).bytes.subarray(16);
    assert.equal(sumOf(v4.subarray(0, 20)), 0xffff);
    const pseudo = [...v4.subarray(12, 20), 0, 17, ...v4.subarray(24, 26)];
    assert.equal(sumOf(Uint8Array.from([...pseudo, ...v4.subarray(20)])), 0xffff);

    const far = exchange({ bytes, from: { name: "a", address: "[2001:db8::1]:5406" } });
    const v6 = packetOf({ ...far, to: { name: "", address: "" } }, decoded(far)).bytes.subarray(16);
    assert.equal(toHex(v6.subarray(8, 12)), "20010db8");
    const head = [...v6.subarray(8, 40), 0, 17, ...v6.subarray(44, 46)];
    assert.equal(sumOf(Uint8Array.from([...head, ...v6.subarray(40)])), 0xffff);
  }
});

Deno.test("a long message is truncated, and its original length is recorded", () => {
  const long = exchange({ bytes: append(new Uint8Array(1024 * 1024)) });
  const packet = packetOf(long, decoded(long));
  assert.ok(packet.bytes.length <= PACKET_BYTES_MAX);
  assert.ok(packet.length > 1024 * 1024);
  const block = new PcapngWriter().packet(long, 3);
  assert.equal(block.length % 4, 0);
});

Deno.test("the dissector has a field for everything that the nodes send", () => {
  const lua = dissector("0.0.0");
  for (const layout of Object.keys(LAYOUTS) as Layout[]) {
    assert.ok(lua.includes(`name = "${layout}"`));
  }
  assert.match(lua, /name = "guard_margin_ms", of = \{ is = "u32" \}/);
});

Deno.test("every kind of frame between HA cores has a layout", () => {
  const firstBytes = listSources(new URL("../../mod/ha", import.meta.url).pathname)
    .flatMap((path) => [...Deno.readTextFileSync(path).matchAll(/^const \w*VERSION = (\d+);/gm)])
    .map(([, byte]) => Number(byte));
  assert.deepEqual(firstBytes.toSorted((a, b) => a - b), Object.keys(HA_LAYOUTS).map(Number));
});
