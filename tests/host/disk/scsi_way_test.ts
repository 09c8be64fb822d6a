/** Reservations of one disk through several paths, with the peculiarities of real arrays. */
import assert from "node:assert/strict";
import { ScsiWay } from "../../../mod/host/linux/disk/scsi_reservations.ts";
import type { DiskFailure, ReservationCommand } from "../../../mod/host/ports.ts";
import { decodeIdentification } from "../../../mod/host/scsi/identity.ts";
import { ScsiTarget } from "../scsi_target.ts";

const [A, B, C] = ["00000000000000a1", "00000000000000b2", "00000000000000c3"] as const;
const NONE = "0".repeat(16);
const OTHER = "f".repeat(16);
const FLAGS = { persist: null, allTargetPorts: false, initiatorPorts: [] } as const;
/** Ports of two host adapters: each has its own registration, or two share one. */
const SHAPES = { "each port by itself": [1, 2, 3, 4], "two ports share": [1, 1, 2, 2] } as const;

interface Bench {
  readonly target: ScsiTarget;
  readonly way: ScsiWay;
  register(old: string | null, key: string): DiskFailure | null;
  run(command: ReservationCommand): DiskFailure["failure"] | "ok";
}

function bench(nexuses: readonly number[], { away = [] as readonly number[] } = {}): Bench {
  const target = new ScsiTarget(nexuses);
  const list = () => target.ports.filter(({ dead }) => !dead).map(({ name }) => name);
  for (const at of away) port(target, at).dead = true;
  const way = ScsiWay.open(list(), { list, openFile: (name) => target.open(name) });
  assert.ok(!("failure" in way));
  return {
    ...{ target, way },
    register: (old, key) => way.command({ kind: "register", old, key, ...FLAGS }),
    run: (command) => way.command(command)?.failure ?? "ok",
  };
}

function port(target: ScsiTarget, at: number) {
  return target.ports[at] ?? assert.fail();
}

function keysOf(way: ScsiWay): readonly string[] {
  const state = way.readReservations();
  return "keys" in state ? state.keys : assert.fail(state.detail);
}

Deno.test("a name is read in full, however long its page is", () => {
  // LIO's page when its target has a long name: the first 252 bytes end in the middle of that name.
  const name = new TextEncoder().encode(`iqn.2003-01.org.linux-iscsi.${"x".repeat(180)}\0`);
  const unit = [0x01, 0x03, 0, 16, ...new Array<number>(16).fill(0x60)];
  const node = [0x53, 0xa8, 0, name.length, ...name];
  const port = [0x53, 0x98, 0, name.length, ...name];
  const body = [...port, ...node, ...unit];
  const page = new Uint8Array([0, 0x83, body.length >> 8, body.length & 0xff, ...body]);
  assert.equal(decodeIdentification(page.subarray(0, 252)), null);
  const { target, way } = bench([1]);
  target.identification = page;
  const report = way.inspect();
  assert.equal("name" in report && report.name, `naa.${"60".repeat(16)}`);
});

Deno.test("every registration is listed, even if the target omits those that do not fit", () => {
  for (const count of [1, 15, 16, 17, 60, 200]) {
    const { target, way } = bench([1]);
    target.portBytes = 228;
    for (let at = 0; at < count; at++) {
      target.join(
        (at + 100).toString(16).padStart(16, "0"),
        (at + 1).toString(16).padStart(16, "0"),
      );
    }
    const report = way.inspect();
    assert.equal("state" in report && report.registrations?.length, count);
    assert.equal("state" in report && report.state.keys.length, count);
  }
});

Deno.test("a registration that the target does not list counts as failed", () => {
  const { target, way, register } = bench([1, 2]);
  target.broken = true;
  const failure = register(null, A);
  assert.equal(failure?.failure, "io");
  assert.match(failure?.detail ?? "", /02\/08\/00/);
  assert.deepEqual(keysOf(way), []);
});

for (const [shape, nexuses] of Object.entries(SHAPES)) {
  const count = new Set(nexuses).size;
  const all = (key: string) => new Array<string>(count).fill(key);

  for (const unwritten of [false, true]) {
    const kind = `${shape}${unwritten ? ", and its list cannot be written" : ""}`;

    Deno.test(`${kind}: a key is registered, replaced, renewed and removed on all paths`, () => {
      const { target, way, register } = bench(nexuses);
      target.unwritten = unwritten;
      assert.equal(register(null, A), null);
      assert.deepEqual(target.keys, all(A));
      assert.equal(register(A, B), null);
      assert.deepEqual(target.keys, all(B));
      assert.equal(register(B, B), null);
      assert.deepEqual(target.keys, all(B));
      assert.equal(register(A, C)?.failure, "conflict", "nobody is registered as that");
      assert.deepEqual(keysOf(way), all(B));
      assert.equal(register(B, NONE), null);
      assert.deepEqual(target.keys, []);
      assert.equal(register(NONE, A), null, "nobody is registered, and that was asked for");
      assert.deepEqual(target.keys, all(A));
      assert.equal(register(NONE, B)?.failure, "conflict");
      assert.deepEqual(target.keys, all(A));
    });
  }

  Deno.test(`${shape}: a returning path is registered at the next check`, () => {
    const { target, way, register, run } = bench(nexuses, { away: [0, 1] });
    assert.equal(register(null, A), null);
    assert.equal(run({ kind: "reserve", key: A, type: 5 }), "ok");
    assert.equal(target.keys.length, count / 2);
    for (const at of [0, 1]) port(target, at).dead = false;
    assert.deepEqual(keysOf(way), all(A));
    // This uses the first path, which was missing when the reservation was made.
    assert.equal(way.tryWrite(), null);
    // The same for a path that disappears and comes back under the same name.
    port(target, 0).dead = true;
    assert.deepEqual(keysOf(way), all(A));
    port(target, 0).dead = false;
    assert.deepEqual(keysOf(way), all(A));
  });

  Deno.test(`${shape}: a returning path does not re-register an ejected host`, () => {
    const { target, way, register } = bench(nexuses, { away: [0, 1] });
    assert.equal(register(null, A), null);
    target.join(OTHER, B);
    target.eject(OTHER, B, (key) => key === A);
    for (const at of [0, 1]) port(target, at).dead = false;
    assert.deepEqual(keysOf(way), [B]);
    assert.deepEqual(keysOf(way), [B]);
  });

  Deno.test(`${shape}: an ejection while a path is returning still takes effect`, () => {
    let midst = 0;
    for (let moment = 0; moment < 60; moment++) {
      const { target, way, register } = bench(nexuses, { away: [0, 1] });
      assert.equal(register(null, A), null);
      target.join(OTHER, B);
      for (const at of [0, 1]) port(target, at).dead = false;
      strike(target, moment);
      way.readReservations();
      midst += target.struck ? 1 : 0;
      if (target.keys.includes(A)) assert.equal(target.keys.length, count + 1, `${moment}`);
      else assert.deepEqual(target.keys, [B], `${moment}`);
      assert.equal(target.struck, !target.keys.includes(A), `at command ${moment}`);
    }
    assert.ok(midst > 10, `${midst} ejections`);
  });

  Deno.test(`${shape}: an ejection while a registration is being renewed still takes effect`, () => {
    for (const [old, key] of [[A, A], [A, C]] as const) {
      for (let moment = 0; moment < 60; moment++) {
        const { target, register } = bench(nexuses);
        assert.equal(register(null, A), null);
        target.join(OTHER, B);
        strike(target, moment);
        const failure = register(old, key);
        const left = target.keys.filter((each) => each !== B);
        if (target.struck) assert.deepEqual(left, [], `${failure?.detail} at command ${moment}`);
        else assert.deepEqual([failure, left], [null, all(key)]);
      }
    }
  });
}

/**
 * The other host ejects this one right before the command `moment`, and the kernel consumes the
 * unit attention.
 */
function strike(target: ScsiTarget, moment: number): void {
  target.struck = false;
  let count = 0;
  target.onCommand = () => {
    if (count++ !== moment) return;
    target.struck = true;
    target.eject(OTHER, B, (key) => key !== B);
    target.hush();
  };
}

Deno.test("PREEMPT AND ABORT is refused if the target does not abort commands", () => {
  const { target, register, run } = bench([1]);
  // FreeBSD, sys/cam/ctl/ctl.c: there, PREEMPT AND ABORT does the same as PREEMPT.
  target.capabilities = "000810d0ea010000";
  assert.equal(register(null, A), null);
  target.join(OTHER, B);
  target.mute = true;
  assert.equal(run({ kind: "preempt", key: A, victim: B, type: 5 }), "io", "it does not say so");
  target.mute = false;
  assert.equal(run({ kind: "preempt", key: A, victim: B, type: 5 }), "unsupported");
  assert.deepEqual(target.keys, [A, B]);
  assert.equal(run({ kind: "preempt", key: A, victim: B, type: 5, abort: false }), "ok");
  assert.deepEqual(target.keys, [A]);
});

Deno.test("PREEMPT and RESERVE use a registered path", () => {
  const { target, way, register, run } = bench([1, 2]);
  assert.equal(register(null, A), null);
  target.join(OTHER, B);
  // The path has lost its registration, as after a power failure of one controller.
  target.state = {
    ...target.state,
    registrations: target.state.registrations.filter(({ key, nexus }) =>
      key === B || nexus !== port(target, 0).nexus
    ),
  };
  assert.equal(run({ kind: "reserve", key: A, type: 5 }), "ok");
  assert.equal(run({ kind: "preempt", key: A, victim: B, type: 5 }), "ok");
  assert.deepEqual(target.keys, [A]);
  assert.equal(run({ kind: "preempt", key: A, victim: B, type: 5 }), "conflict");
  assert.equal(run({ kind: "release", key: A, type: 5 }), "ok");
  assert.equal(target.state.holder, null);
  assert.ok("keys" in way.readReservations());
});
