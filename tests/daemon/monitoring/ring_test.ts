/** The event record on a disk that tears writes, fills up, and is damaged. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { SEGMENT_BYTES } from "../../../mod/daemon/recorder/frames.ts";
import { framesOf } from "../../../mod/daemon/recorder/ring_reader.ts";
import {
  GROWTH_BYTES,
  type RingFile,
  RingWriter,
} from "../../../mod/daemon/recorder/ring_writer.ts";

const ALL = { from: 0, to: Infinity, below: Infinity };

/** A file on a disk of limited size, whose writes can be interrupted. */
class Disk implements RingFile {
  bytes = new Uint8Array(0);
  room = Infinity;
  /** Number of bytes that the next write still stores before the power is cut. */
  cutAfter = Infinity;

  size = () => Promise.resolve(this.bytes.length);
  sync = () => Promise.resolve();

  read(at: number, length: number): Promise<Uint8Array> {
    return Promise.resolve(this.bytes.slice(at, at + length));
  }

  write(at: number, bytes: Uint8Array): Promise<void> {
    const end = at + bytes.length;
    if (end > this.room) return Promise.reject(new Error("ENOSPC"));
    if (end > this.bytes.length) {
      const longer = new Uint8Array(end);
      longer.set(this.bytes);
      this.bytes = longer;
    }
    this.bytes.set(bytes.subarray(0, this.cutAfter), at);
    return this.cutAfter < bytes.length
      ? Promise.reject(new Error("Power cut"))
      : Promise.resolve();
  }

  /** The recorded texts, the oldest first. */
  texts(range = ALL): string[] {
    const path = Deno.makeTempFileSync({ prefix: "pentad-ring-" });
    try {
      Deno.writeFileSync(path, this.bytes);
      using file = Deno.openSync(path);
      return [...framesOf(file, range)].reverse().map(({ content }) => decodeText(content) ?? "?");
    } finally {
      Deno.removeSync(path);
    }
  }
}

function entry(text: string, ms = 1) {
  return { ms, content: encodeText(text) };
}

/** Numbers up to `count`, each as a fairly long text. */
function numbers(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, at) => `${from + at}`.padEnd(1000, "."));
}

Deno.test("the record continues where the previous daemon left off", async () => {
  const disk = new Disk();
  for (const part of [numbers(100), numbers(50, 100), numbers(3, 150)]) {
    // deno-lint-ignore no-await-in-loop -- one daemon after the other
    const writer = await RingWriter.open(disk, GROWTH_BYTES);
    // deno-lint-ignore no-await-in-loop -- one daemon after the other
    await writer.append(part.map((text) => entry(text)));
  }
  assert.deepEqual(disk.texts(), numbers(153));
});

Deno.test("the newest events are kept when the ring or the disk is full", async () => {
  for (const [most, room] of [[GROWTH_BYTES, Infinity], [64 * GROWTH_BYTES, 2 * GROWTH_BYTES]]) {
    const disk = new Disk();
    disk.room = room ?? 0;
    const writer = await RingWriter.open(disk, most ?? 0);
    const all = numbers(5000);
    for (let at = 0; at < all.length; at += 7) {
      // deno-lint-ignore no-await-in-loop -- in the order of the events
      await writer.append(all.slice(at, at + 7).map((text) => entry(text)));
    }
    const kept = disk.texts();
    assert.deepEqual(kept, all.slice(-kept.length));
    assert.ok(kept.length * 1000 > disk.bytes.length - 2 * SEGMENT_BYTES, `${kept.length} kept`);
  }
});

Deno.test("a torn write loses only its own events, and damage only those that it hits", async () => {
  const damage = fc.record({ cut: fc.nat(3000), flips: fc.array(fc.nat(), { maxLength: 4 }) });
  await fc.assert(
    fc.property(damage, async ({ cut, flips }) => {
      const disk = new Disk();
      const writer = await RingWriter.open(disk, GROWTH_BYTES);
      await writer.append(numbers(100).map((text) => entry(text)));
      disk.cutAfter = cut;
      await writer.append(numbers(3, 100).map((text) => entry(text))).catch(() => {});
      disk.cutAfter = Infinity;
      const before = disk.texts();
      assert.deepEqual(before.slice(0, 100), numbers(100));
      const again = await RingWriter.open(disk, GROWTH_BYTES);
      await again.append([entry("new")]);
      assert.deepEqual(disk.texts(), [...before, "new"]);

      for (const flip of flips) {
        const at = flip % disk.bytes.length;
        disk.bytes[at] = (disk.bytes[at] ?? 0) ^ (1 << flip % 8);
      }
      const last = await RingWriter.open(disk, GROWTH_BYTES);
      await last.append([entry("last")]);
      const left = disk.texts();
      assert.equal(left.at(-1), "last");
      assert.ok(left.every((text) => [...before, "new", "last"].includes(text)));
    }),
    { numRuns: 30 },
  );
});

Deno.test("events can be looked up by time", async () => {
  const disk = new Disk();
  const writer = await RingWriter.open(disk, GROWTH_BYTES);
  const day = 86_400_000;
  await writer.append(numbers(300).map((text, at) => entry(text, at * day)));
  const found = disk.texts({ from: 100 * day, to: 102 * day, below: Infinity });
  assert.deepEqual(found, numbers(3, 100));
});
