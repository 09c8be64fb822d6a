/** A witness volume: a disk with reservations, as an immutable value. @module */
import assert from "node:assert/strict";
import {
  EMPTY_VOLUME,
  parseVolume,
  perform,
  printVolume,
} from "../../../mod/host/witness/volume.ts";
import type { Volume, VolumeCall } from "../../../mod/host/witness/volume.ts";

const A = "000000000000000a";
const B = "000000000000000b";
const NOBODY = { persist: null, allTargetPorts: false, initiatorPorts: [] };

function run(volume: Volume, nexus: string, calls: readonly VolumeCall[]): Volume {
  return calls.reduce((now, call) => {
    const { volume: next, result } = perform(now, call, { nexus, model: "a test" });
    assert.deepEqual(result.kind, "done");
    return next;
  }, volume);
}

function register(key: string): VolumeCall {
  return { kind: "command", command: { kind: "register", old: null, key, ...NOBODY } };
}

Deno.test("a node ejected from a witness can no longer write to it", () => {
  const type = 5 as const;
  const reserve: VolumeCall = { kind: "command", command: { kind: "reserve", key: A, type } };
  let volume = run(EMPTY_VOLUME, A, [register(A), reserve]);
  volume = run(volume, B, [register(B)]);
  const write: VolumeCall = { kind: "write", offset: 4096, bytes: new Uint8Array(4096).fill(7) };
  volume = run(volume, B, [write]);
  volume = run(volume, A, [
    { kind: "command", command: { kind: "preempt", key: A, victim: B, type, abort: true } },
  ]);
  const late = perform(volume, write, { nexus: B, model: "a test" });
  assert.deepEqual(late.result.kind, "failed");
  assert.deepEqual(late.volume, volume);
});

Deno.test("a witness volume round-trips through its bytes, and damaged bytes are rejected", () => {
  const block = new Uint8Array(4096);
  block.set([1, 2, 3], 5);
  block.set([9, 8], 4093);
  const volume = run(run(EMPTY_VOLUME, A, [register(A)]), A, [
    { kind: "write", offset: 0, bytes: block },
    { kind: "write", offset: 18 * 4096, bytes: new Uint8Array(8192).fill(3) },
  ]);
  const bytes = printVolume(volume);
  assert.deepEqual(parseVolume(bytes), volume);
  for (let at = 0; at < bytes.length; at += 97) {
    const damaged = bytes.slice();
    damaged[at] = (damaged[at] ?? 0) ^ 1;
    assert.deepEqual(parseVolume(damaged), null);
  }
});
