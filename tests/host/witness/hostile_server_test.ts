/** Unauthorized connections to a witness server. @module */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { parseAddress } from "../../../mod/base/address.ts";
import { concat, encodeText } from "../../../mod/base/codec/bytes.ts";
import { Handshake } from "../../../mod/base/codec/noise.ts";
import { encode } from "../../../mod/base/codec/schema.ts";
import { DISK_ASK } from "../../../mod/host/linux/disk/worker_messages.ts";
import { randomBytes } from "../../../mod/host/linux/system/random.ts";
import { meetHello, sayHello, type Socket } from "../../../mod/host/witness/sealed_stream.ts";
import { WaitingRoom } from "../../../mod/host/witness/serve/waiting_room.ts";
import { GREETING, witnessKey } from "../../../mod/host/witness/server_wire.ts";
import { parseWitnessTicket, printWitnessTicket } from "../../../mod/host/witness/server_ticket.ts";
import { NEXUS, ServerWorld } from "./server_world.ts";

/** A socket whose other end sends these bytes in pieces, and closes. */
function saying(bytes: Uint8Array, piece = 7): Socket {
  let at = 0;
  return {
    read(into) {
      if (at >= bytes.length) return Promise.resolve(null);
      const part = bytes.subarray(at, at + Math.min(piece, into.length));
      into.set(part);
      at += part.length;
      return Promise.resolve(part.length);
    },
    write: (all) => Promise.resolve(all.length),
    close() {},
  };
}

Deno.test("replaying a recorded session opens nothing and changes nothing", async () => {
  const world = new ServerWorld();
  try {
    const { id, secret, address } = await world.home();
    const place = parseAddress(address) ?? assert.fail();
    const socket = await Deno.connect(place);
    const said: Uint8Array[] = [];
    const recorded: Socket = {
      read: (into) => socket.read(into),
      write(bytes) {
        said.push(bytes.slice());
        return socket.write(bytes);
      },
      close: () => socket.close(),
    };
    const hello = await sayHello(recorded, {
      id,
      psk: witnessKey(secret),
      secret: randomBytes(32),
    });
    assert.equal(hello.kind, "open");
    if (hello.kind !== "open") return;
    await hello.stream.send(encode(GREETING, {
      ...{ kind: "open", nexus: NEXUS[0], number: 1, seen: 0, acceptCopy: "no" },
    }));
    assert.notEqual(await hello.stream.receive(), null);
    const ask = { persist: null, allTargetPorts: false, initiatorPorts: [], old: null };
    await hello.stream.send(encode(DISK_ASK, {
      tag: 1,
      call: { kind: "command", command: { kind: "register", key: "00000000000000a1", ...ask } },
    }));
    assert.notEqual(await hello.stream.receive(), null);
    hello.stream.close();
    const before = world.files.volume(id);
    assert.equal(before?.revision, 1);

    const again = await Deno.connect(place);
    for (const bytes of said) await again.write(bytes).catch(() => {});
    // The server must answer the recorded hello, but closes the connection at the next message.
    while (await again.read(new Uint8Array(256)).catch(() => null) !== null);
    again.close();
    assert.deepEqual(world.files.volume(id), before);
  } finally {
    await world.close();
  }
});

Deno.test("no input can crash either end of a handshake or gain access", async () => {
  const psk = new Uint8Array(32).fill(1);
  const secret = new Uint8Array(32).fill(2);
  const self = { machine: "00".repeat(16), start: "00".repeat(8) };
  const lengths = fc.constantFrom(1, 48, 66, 74, 1025, 0xffffffff);
  await fc.assert(
    fc.property(lengths, fc.uint8Array({ maxLength: 200 }), async (length, body) => {
      const bytes = new Uint8Array(4 + body.length);
      new DataView(bytes.buffer).setUint32(0, length);
      bytes.set(body, 4);
      const keysOf = () => [psk];
      const random = () => secret;
      assert.equal(await meetHello(saying(bytes), { self, random, keysOf }), null);
      const hello = await sayHello(saying(bytes), { id: "00".repeat(16), psk, secret });
      assert.notEqual(hello.kind, "open");
    }),
  );
});

Deno.test("a node distinguishes a version mismatch from a wrong secret", async () => {
  const psk = new Uint8Array(32).fill(1);
  const id = "ab".repeat(16);
  /** Answers a hello like version 7, whose answer is longer than this version's. */
  const later = (key: Uint8Array): Socket => {
    let answer = new Uint8Array(0);
    return {
      write(bytes) {
        const prologue = concat(encodeText("pentad witness connection"), bytes.subarray(4, 20));
        const handshake = new Handshake({ psk: key, prologue, secret: randomBytes(32) });
        handshake.read(bytes.subarray(20));
        const body = handshake.write(Uint8Array.of(0, 7, ...randomBytes(99))) ?? assert.fail();
        answer = new Uint8Array(4 + body.length);
        new DataView(answer.buffer).setUint32(0, body.length);
        answer.set(body, 4);
        return Promise.resolve(bytes.length);
      },
      read(into) {
        const part = answer.subarray(0, into.length);
        answer = answer.slice(part.length);
        into.set(part);
        return Promise.resolve(part.length || null);
      },
      close() {},
    };
  };
  const options = { id, psk, secret: randomBytes(32) };
  assert.deepEqual(await sayHello(later(psk), options), { kind: "version", version: 7 });
  const other = await sayHello(later(new Uint8Array(32)), options);
  assert.deepEqual(other, { kind: "closed" });
});

Deno.test("a silent client is disconnected, even if its slot is not needed", async () => {
  const world = new ServerWorld();
  try {
    const silent = await Deno.connect(parseAddress(world.server.address) ?? assert.fail());
    assert.equal(await silent.read(new Uint8Array(1)), null);
    silent.close();
  } finally {
    await world.close();
  }
});

Deno.test("a connection flood evicts only connections from its own source", async () => {
  const source = fc.constantFrom("10.0.0.1", "10.0.0.2", "2001:db8::1", "2001:db8::2", "::1");
  await fc.assert(fc.property(fc.array(source, { maxLength: 60 }), (flood) => {
    const room = new WaitingRoom<number>(8);
    assert.equal(room.enter("192.0.2.1", -1), null);
    let there = 1;
    for (const [at, address] of flood.entries()) {
      const gone = room.enter(address, at);
      there += gone === null ? 1 : 0;
      assert.ok(there <= 8);
      assert.notEqual(gone, -1);
    }
    room.leave("192.0.2.1", -1);
  }));
  const room = new WaitingRoom<string>(2);
  room.enter("10.0.0.1", "first");
  room.enter("10.0.0.2", "second");
  room.leave("10.0.0.1", "first");
  assert.equal(room.enter("10.0.0.2", "third"), null);
  assert.equal(room.enter("10.0.0.1", "fourth"), "second");
  // All addresses of an IPv6 network count as one, because a host that has one can use them all.
  room.leave("10.0.0.2", "third");
  room.leave("10.0.0.1", "fourth");
  room.enter("2001:db8::1", "a");
  room.enter("10.0.0.1", "b");
  assert.equal(room.enter("2001:db8::ffff", "c"), "a");
});

Deno.test("a ticket round-trips through its text, and any other text is rejected", async () => {
  const ticket = { id: "ab".repeat(16), secret: "cd".repeat(32), addresses: ["w.example:5407"] };
  const text = printWitnessTicket(ticket);
  assert.deepEqual(parseWitnessTicket(` ${text}\n`), ticket);
  for (let length = 0; length < text.length; length++) {
    assert.equal(parseWitnessTicket(text.slice(0, length)), null);
  }
  assert.equal(parseWitnessTicket(printWitnessTicket({ ...ticket, addresses: ["nowhere"] })), null);
  await fc.assert(fc.property(fc.string(), (any) => {
    assert.equal(parseWitnessTicket(`pentad-witness-${any}`), null);
  }));
});
