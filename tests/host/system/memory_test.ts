/**
 * Which memory is returned to the kernel, when, and that its content is unchanged when it is needed
 * again.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  AGAIN_CHECKS,
  anonymousBytes,
  HeapWatch,
  LATER_CHECKS,
  memoryReleaser,
  MemoryWatch,
  REST_CHECKS,
  untouchedOf,
} from "../../../mod/host/linux/system/memory.ts";

const MIB = 2 ** 20;

/** A memory mapping as shown in /proc/PID/smaps. */
function mapping(line: string, anonymous: number): string {
  return `${line}\nSize:  8 kB\nAnonymous:  ${anonymous} kB\nVmFlags: rd mr mw me\n`;
}

const BEFORE = mapping("1000-2000 r--p 00000000 fe:00 41       /opt/other", 0);
const HEADERS = mapping("2000-4000 r--p 00000000 fe:00 42      /opt/the deno", 0);
const CODE = mapping("5000-7fff00004000 r-xp 00002000 fe:00 42 /opt/the deno", 0);
const KNOWN = [{ from: 0x2000n, to: 0x4000n }, { from: 0x5000n, to: 0x7fff00004000n }];

Deno.test("untouchedOf() lists the program's own mappings that were never written to", () => {
  const of = (...mappings: string[]) => untouchedOf(mappings.join(""), 0x2040n);
  assert.deepEqual(of(BEFORE, HEADERS, CODE), KNOWN);
  const written = mapping("5000-6000 r--p 00003000 fe:00 42 /opt/the deno", 4);
  assert.deepEqual(of(HEADERS, written), KNOWN.slice(0, 1), "the loader wrote there");
  const copy = mapping("7fff00009000-7fff0000a000 r-xp 00003000 fe:00 42 /opt/the deno", 0);
  for (const mode of ["rw-p", "rwxp", "r--s", "---p"]) {
    const data = mapping(`7fff00004000-7fff00005000 ${mode} 00005000 fe:00 42 /opt/the deno`, 0);
    assert.deepEqual(of(HEADERS, CODE, data, copy), KNOWN, mode);
  }
  const heap = mapping("7fff00004000-7fff00005000 r--p 00000000 00:00 0", 0);
  assert.deepEqual(of(HEADERS, CODE, heap, copy), KNOWN, "a copy may be unmapped at any moment");
  assert.deepEqual(untouchedOf(BEFORE + HEADERS + CODE, 0x4000n), [], "nothing is there");
  assert.deepEqual(of("2000-4000 r--p 00000000 fe:00 42 /opt/the deno\n"), [], "it is not told");
});

Deno.test("untouchedOf() also lists those of the libraries that are never unloaded", () => {
  const of = (mode: string, name: string, anonymous = 0) =>
    untouchedOf(mapping(`9000-a000 ${mode} 00000000 fe:00 43 /lib/${name}`, anonymous), 0x2040n);
  for (const name of ["libc.so.6", "libm.so.6", "libcrypto.so.3"]) {
    assert.deepEqual(of("r-xp", name), [{ from: 0x9000n, to: 0xa000n }]);
    assert.deepEqual(
      [...of("rw-p", name), ...of("r--p", name, 4)],
      [],
      "it may differ from the file",
    );
  }
  assert.deepEqual(of("r-xp", "gconv/UTF-16.so"), []);
});

/** Returns the checks at which memory is returned, given the resident MiB and the processor time. */
function givesAt(looks: readonly (readonly [mib: number, spentMs: number])[]): string[] {
  const watch = new MemoryWatch();
  return looks.flatMap(([mib, spentMs], at) => {
    const spare = watch.look(mib * MIB, spentMs);
    return spare === null ? [] : [`${at} ${spare}`];
  });
}

function times<T>(count: number, each: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => each(at));
}

Deno.test("MemoryWatch collects garbage twice once the process is idle, and then waits for growth", () => {
  const idle = (mib: number) => times(50, () => [mib, 0] as const);
  const twice = (from: number) => {
    const second = from + REST_CHECKS + AGAIN_CHECKS;
    return [`${from + REST_CHECKS} garbage`, `${second} code`, `${second + 1} free`];
  };
  // The next test covers the periodic releases.
  const collections = (mib: number) =>
    givesAt([...idle(90), ...idle(mib)])
      .filter((each, at, all) => !each.endsWith("free") || all[at - 1]?.endsWith("code"));
  assert.deepEqual(collections(101), twice(0), "11 MiB more");
  assert.deepEqual(collections(102), [...twice(0), ...twice(50)]);
});

Deno.test("MemoryWatch goes on returning free memory, but collects no garbage without growth", () => {
  const second = REST_CHECKS + AGAIN_CHECKS;
  assert.deepEqual(givesAt(times(second + 2 * LATER_CHECKS + 2, () => [90, 0])), [
    `${REST_CHECKS} garbage`,
    `${second} code`,
    ...times(3, (at) => `${second + 1 + at * LATER_CHECKS} free`),
  ]);
});

Deno.test("MemoryWatch notices growth that is spread over several releases", () => {
  const gives = givesAt(times(12 * LATER_CHECKS, (at) => [90 + 1.5 * at / LATER_CHECKS, 0]));
  assert.equal(gives.filter((each) => each.endsWith("garbage")).length, 2);
});

Deno.test("anonymousBytes() counts the heap, but not the program's file", () => {
  const before = anonymousBytes();
  const filled = new Uint8Array(64 * MIB).fill(1);
  assert.ok(anonymousBytes() - before > filled.length / 2);
  assert.ok(anonymousBytes() < Deno.memoryUsage().rss - MIB);
});

Deno.test("MemoryWatch returns no memory between bursts of work", () => {
  assert.deepEqual(givesAt(times(100, (at) => [120, 1000 * Math.floor(at / REST_CHECKS)])), []);
});

Deno.test("MemoryWatch counts a process as idle after a long rest, until its next work", () => {
  const watch = new MemoryWatch();
  const isIdleAt = (spentMs: number) => (watch.look(0, spentMs), watch.isIdle);
  assert.equal(times(2 * REST_CHECKS, () => isIdleAt(0)).indexOf(true), REST_CHECKS - 1);
  assert.equal(isIdleAt(1000), false);
});

/** Size of the heap after creating many objects. */
function burst(): number {
  const files = Array.from({ length: 500_000 }, (_, at) => ({ at, text: `file ${at}` }));
  const { heapTotal } = Deno.memoryUsage();
  return files.length > 0 ? heapTotal : 0;
}

Deno.test("memoryReleaser() releases the heap left over from a burst", async () => {
  const before = Deno.memoryUsage().heapTotal;
  const grown = burst() - before;
  await memoryReleaser()("garbage");
  const left = Deno.memoryUsage().heapTotal - before;
  assert.ok(left < grown / 2, `${left} of ${grown} bytes are left`);
});

/** A digest of the program's read-only mappings in this process. */
function digestOfProgram(): string {
  const smaps = Deno.readTextFileSync("/proc/self/smaps");
  const [, first = ""] = new RegExp(`^([0-9a-f]+)-.* ${Deno.execPath()}$`, "m").exec(smaps) ?? [];
  const ranges = untouchedOf(smaps, BigInt(`0x${first}`));
  assert(ranges.length > 1, "headers and code");
  const hash = createHash("sha256");
  for (const { from, to } of ranges) {
    const pointer = Deno.UnsafePointer.create(from);
    assert(pointer !== null);
    hash.update(new Uint8Array(Deno.UnsafePointerView.getArrayBuffer(pointer, Number(to - from))));
  }
  return hash.digest("hex");
}

function mappedKib(): number {
  const [, kib] = /^RssFile:\s+(\d+) kB$/m.exec(Deno.readTextFileSync("/proc/self/status")) ?? [];
  return Number(kib);
}

Deno.test("memoryReleaser() drops the program's mapped pages, which reload unchanged", async () => {
  const digest = digestOfProgram();
  const before = mappedKib();
  await memoryReleaser()("free");
  const after = mappedKib();
  assert(after < before / 2, `${before} KiB of files were in memory, and now ${after}`);
  assert.equal(digestOfProgram(), digest);
});

Deno.test("garbage is recycled when the heap exceeds its lowest size by an eighth", () => {
  const dueAt = (...sizes: readonly number[]) => {
    const heap = new HeapWatch();
    return sizes.filter((used) => heap.isDue(used));
  };
  assert.deepEqual(dueAt(88, 80, 90, 91, 80, 85, 92), [91, 92]);
  // The growth was no garbage, so the larger size is the new base.
  assert.deepEqual(dueAt(80, 200, 201, 220, 230), [200, 230]);
});
