/** Reservations of NVMe namespaces, with the answers of Linux's own target. */
import assert from "node:assert/strict";
import { toHex } from "../../../mod/base/codec/bytes.ts";
import { NvmeWay } from "../../../mod/host/linux/disk/nvme_reservations.ts";
import type { ReservationCommand } from "../../../mod/host/ports.ts";
import {
  acquire,
  decodeReport,
  endOf,
  type NvmeCommand,
  register,
  release,
  reservationReport,
} from "../../../mod/host/nvme/command.ts";

const [A, B, C] = ["00000000000000a1", "00000000000000b2", "00000000000000c3"] as const;
const NONE = "0".repeat(16);
const CONFLICT = 0x4083;
const FLAGS = { persist: null, allTargetPorts: false, initiatorPorts: [] } as const;

interface Registrant {
  readonly host: number;
  key: string;
}

/** Like drivers/nvme/target/pr.c: one registration for each host. */
class Namespace {
  registrants: Registrant[] = [];
  holder: Registrant | null = null;
  type = 0;
  generation = 0;

  /**
   * A path of this host; with `down`, the path reports that it cannot currently reach the
   * namespace, or `status`.
   */
  path(host: number, { down = false, status = 0x4302 } = {}) {
    const send = (command: NvmeCommand) => {
      if (down) return { status, data: new Uint8Array(0) };
      if (command.transfer.way === "in") return { status: 0, data: this.#answer(command) };
      return { status: this.#execute(host, command), data: new Uint8Array(0) };
    };
    return { path: `/dev/nvme${host}n1`, send, close: () => {} };
  }

  #answer({ admin, opcode }: NvmeCommand): Uint8Array {
    assert.ok(admin || opcode === 0x0e);
    const bytes = new Uint8Array(4096);
    const view = new DataView(bytes.buffer);
    if (admin) {
      bytes[31] = 0x7f;
      bytes.fill(0xab, 104, 120);
      return bytes;
    }
    view.setUint32(0, this.generation, true);
    bytes[4] = this.holder === null ? 0 : this.type;
    view.setUint16(5, this.registrants.length, true);
    for (const [at, each] of this.registrants.entries()) {
      const from = 64 + 64 * at;
      bytes[from + 2] = this.type >= 5 || each === this.holder ? 1 : 0;
      view.setBigUint64(from + 8, BigInt(`0x${each.key}`), true);
      bytes[from + 16] = each.host;
    }
    return bytes;
  }

  #execute(host: number, { opcode, cdw10, transfer }: NvmeCommand): number {
    const own = this.registrants.find((each) => each.host === host);
    if (opcode === 0) return this.holder === null || own !== undefined ? 0 : CONFLICT;
    const bytes = transfer.way === "out" ? transfer.bytes : new Uint8Array(0);
    const keyAt = (at: number) => toHex(bytes.slice(at, at + 8).reverse());
    const [key, more] = [keyAt(0), keyAt(8)];
    const [action, ignores, type] = [cdw10 & 7, (cdw10 & 8) !== 0, (cdw10 >> 8) & 0xff];
    this.generation++;
    if (opcode === 0x0d) return this.#register(host, own, { action, ignores, key, more });
    if (own === undefined || own.key !== key) return CONFLICT;
    if (opcode === 0x15) {
      if (action === 1) this.registrants = [];
      if (action === 1 || this.holder === own) this.holder = null;
      return 0;
    }
    if (action === 0) {
      if (this.holder !== null && (this.holder !== own || this.type !== type)) return CONFLICT;
      [this.holder, this.type] = [own, type];
      return 0;
    }
    // The holder changes the type, without removing any host.
    if (this.holder === own && this.type < 5) {
      this.type = type;
      return 0;
    }
    const left = this.registrants.filter((each) => each.key !== more);
    if (left.length === this.registrants.length) return CONFLICT;
    if (this.type < 5 && this.holder?.key === more) [this.holder, this.type] = [own, type];
    this.registrants = left;
    return 0;
  }

  #register(
    host: number,
    own: Registrant | undefined,
    { action, ignores, key, more }: {
      readonly action: number;
      readonly ignores: boolean;
      readonly key: string;
      readonly more: string;
    },
  ): number {
    if (action === 0) {
      if (own !== undefined) return own.key === more ? 0 : CONFLICT;
      this.registrants.push({ host, key: more });
      return 0;
    }
    if (own === undefined || (!ignores && own.key !== key)) return CONFLICT;
    if (action === 2) own.key = more;
    else {
      this.registrants = this.registrants.filter((each) => each !== own);
      if (this.holder === own) this.holder = null;
    }
    return 0;
  }
}

function runs(way: NvmeWay) {
  return (command: ReservationCommand) => way.command(command)?.failure ?? "ok";
}

function keysOf(way: NvmeWay): readonly string[] {
  const state = way.readReservations();
  return "keys" in state ? state.keys : assert.fail(state.detail);
}

Deno.test("a host can register repeatedly under any key, and unregister", () => {
  const namespace = new Namespace();
  const way = new NvmeWay([namespace.path(1)]);
  const run = runs(way);
  for (const key of [A, B, B, C]) {
    assert.equal(run({ kind: "register", old: null, key, ...FLAGS }), "ok");
    assert.deepEqual(keysOf(way), [key]);
  }
  assert.equal(run({ kind: "register", old: A, key: B, ...FLAGS }), "conflict");
  assert.equal(run({ kind: "register", old: C, key: A, ...FLAGS }), "ok");
  assert.equal(run({ kind: "register", old: A, key: A, ...FLAGS }), "ok");
  assert.deepEqual(keysOf(way), [A]);
  assert.equal(run({ kind: "register", old: A, key: NONE, ...FLAGS }), "ok");
  // The key is gone, not replaced by the key 0, as the block layer of older kernels leaves it.
  assert.deepEqual(keysOf(way), []);
  assert.equal(run({ kind: "register", old: A, key: NONE, ...FLAGS }), "conflict");
  assert.equal(run({ kind: "register", old: null, key: NONE, ...FLAGS }), "ok");
});

Deno.test("the holder removes another host once all registrants hold the reservation", () => {
  const namespace = new Namespace();
  const [a, b] = [1, 2].map((host) => new NvmeWay([namespace.path(host)]));
  assert.ok(a !== undefined && b !== undefined);
  assert.equal(runs(a)({ kind: "register", old: null, key: A, ...FLAGS }), "ok");
  assert.equal(runs(a)({ kind: "reserve", key: A, type: 5 }), "ok");
  assert.equal(b.tryWrite()?.failure, "conflict");
  assert.equal(runs(b)({ kind: "register", old: null, key: B, ...FLAGS }), "ok");
  assert.equal(b.tryWrite(), null);
  const preempt = { kind: "preempt", key: A, victim: B } as const;
  assert.equal(runs(a)({ ...preempt, type: 5 }), "ok");
  assert.deepEqual(keysOf(a), [A, B], "done, it says");
  assert.equal(runs(a)({ ...preempt, type: 7 }), "ok");
  assert.equal(runs(a)({ ...preempt, type: 7 }), "ok");
  const state = a.readReservations();
  assert.ok("keys" in state);
  assert.deepEqual([state.keys, state.holder, state.type], [[A], NONE, 7]);
  assert.equal(b.tryWrite()?.failure, "conflict");
});

Deno.test("a command fails over to the next path if a path is inaccessible", () => {
  const namespace = new Namespace();
  const way = new NvmeWay([namespace.path(1, { down: true }), namespace.path(1)]);
  assert.equal(runs(way)({ kind: "register", old: null, key: A, ...FLAGS }), "ok");
  const report = way.inspect();
  assert.ok("state" in report);
  assert.deepEqual(report.state.keys, [A]);
  assert.equal(report.name, `eui.${"ab".repeat(16)}`);
  assert.deepEqual(report.capabilities?.types, [1, 3, 5, 6, 7, 8]);
  const alone = new NvmeWay([namespace.path(1, { down: true })]);
  assert.equal(alone.command({ kind: "reserve", key: A, type: 5 })?.failure, "io");
});

Deno.test("after a path error, only reads fail over, and that path is no longer tried first", () => {
  for (const status of [0x370, 0x371]) {
    const namespace = new Namespace();
    const way = new NvmeWay([namespace.path(1, { down: true, status }), namespace.path(1)]);
    const ask = { kind: "register", old: null, key: A, ...FLAGS, persist: true } as const;
    assert.equal(runs(way)(ask), "io", "it may have been executed");
    assert.deepEqual(keysOf(way), []);
    assert.equal(runs(way)(ask), "ok");
    assert.deepEqual(keysOf(way), [A]);
  }
});

Deno.test("NVMe commands are laid out as the standard specifies", () => {
  const hex = ({ opcode, cdw10, transfer }: NvmeCommand) => [
    opcode,
    cdw10,
    transfer.way === "out" ? toHex(transfer.bytes) : transfer.way,
  ];
  const [a, b] = ["a1" + "00".repeat(7), "b2" + "00".repeat(7)];
  const keys = { old: A, key: B };
  assert.deepEqual(hex(register("replace", { ...keys, persist: true })), [0x0d, 0xc0000002, a + b]);
  assert.deepEqual(hex(register("register", { old: null, key: A, persist: null })), [
    ...[0x0d, 8, "00".repeat(8) + a],
  ]);
  assert.deepEqual(hex(acquire("preemptAndAbort", { key: A, victim: B, type: 7 })), [
    ...[0x11, 0x502, a + b],
  ]);
  assert.deepEqual(hex(release("release", { key: A, type: 5 })), [0x15, 0x300, a]);
  assert.deepEqual(hex(reservationReport(4096)), [0x0e, 1023, "in"]);
  assert.deepEqual([0, 0x4083, 0x4002, 0x302, 0x4006].map(endOf), [
    ...["done", "conflict", "unsupported", "astray", "failed"],
  ]);
});

Deno.test("decodeReport() lists each host once, and detects a truncated or corrupt reply", () => {
  const bytes = new Uint8Array(64 + 3 * 64);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, 7, true);
  bytes[4] = 3;
  view.setUint16(5, 3, true);
  for (const [at, host] of [1, 1, 2].entries()) {
    view.setUint16(64 + 64 * at, at, true);
    bytes[64 + 64 * at + 8] = host;
    bytes[64 + 64 * at + 16] = host;
    bytes[64 + 64 * at + 2] = host === 2 ? 1 : 0;
  }
  const report = decodeReport(bytes);
  assert.deepEqual(report?.state, {
    ...{ generation: 7, keys: ["0000000000000001", "0000000000000002"] },
    ...{ holder: "0000000000000002", type: 5 },
  });
  assert.equal(decodeReport(bytes.subarray(0, 200)), null);
  assert.equal(decodeReport(new Uint8Array(3)), null);
  bytes[4] = 9;
  assert.equal(decodeReport(bytes), null);
});
