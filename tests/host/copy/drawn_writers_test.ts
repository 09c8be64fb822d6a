/**
 * Writers of every kind run during the live passes of each copier. A slow one begins its write, which
 * sets the file's times, long before a pass, and its data arrives only after that pass.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import { testSeed } from "../../support/seed.ts";
import { type Bed, testCopy } from "./bed.ts";
import { awaitSettledTimes, type Copier, listCopiers, waitUntil } from "./copiers.ts";
import { type Extent, Throttle, Writer, type WriterKind } from "./writers.ts";

const UNIT = 64 * 1024;
const UNITS_MAX = 8;
const QUICK: readonly WriterKind[] = [
  "buffered",
  "direct",
  "backdated",
  "mapped",
  "aio",
  "io_uring",
];
/** A buffered write to XFS locks out readers, so there a pass would wait for the slow one. */
const SLOW: Readonly<Record<"ext4" | "xfs", readonly WriterKind[]>> = {
  ext4: ["direct", "aio", "io_uring", "faulting"],
  xfs: ["direct", "aio", "io_uring"],
};
const MOMENTS = ["before", "during", "after"] as const;
const UNCHANGED = ["host/data/unchanged", "host/data/sub/held-by-reader"];

/** Creates a file, perhaps with a second name, and draws a part of it. */
function drawExtent(bed: Bed, prng: Prng, name: string): Extent {
  const path = `host/data/${prng.pick(["", "sub/"])}${prng.pick(["", "#", "-a b\n"])}${name}`;
  const units = prng.between(1, UNITS_MAX);
  bed.sh(`head -c ${units * UNIT} /dev/urandom > "$1"; sync "$1"`, path);
  if (prng.chance(0.3)) bed.sh('ln "$1" "$1.link"', path);

  const first = prng.between(0, units - 1);
  return { path, offset: first * UNIT, length: prng.between(1, units - first) * UNIT };
}

/** Resolves once the write has set the file's times. It is finished when `written` resolves. */
async function beginSlowWrite(bed: Bed, writer: Writer, { path }: Extent) {
  const readTime = () => bed.sh('stat -c %z "$1"', path);
  const before = readTime();
  const write = { isFinished: false, written: writer.obey("once") };
  write.written = write.written.finally(() => write.isFinished = true);
  await waitUntil(`a write to ${path}`, () => readTime() !== before);
  return write;
}

async function writeDuringLivePasses(
  bed: Bed,
  prng: Prng,
  { copiers, slowKinds }: { copiers: readonly Copier[]; slowKinds: readonly WriterKind[] },
): Promise<void> {
  const copyAll = async () => {
    for (const copier of copiers) await copier.copy("live");
  };
  const quickExtents = QUICK.map((kind) => drawExtent(bed, prng, kind));
  const slowExtents = slowKinds.map((kind) => drawExtent(bed, prng, `slow-${kind}`));
  if (prng.chance(0.5)) await copyAll();

  using throttle = new Throttle(bed);
  await using stack = new AsyncDisposableStack();
  const start = (kinds: readonly WriterKind[], extents: readonly Extent[]) =>
    kinds.map((kind, at) => stack.use(new Writer(bed, kind, extents[at] as Extent)));
  const quick = start(QUICK, quickExtents);
  const slow = start(slowKinds, slowExtents);
  stack.defer(() => throttle.release());
  await Promise.all([...quick, ...slow].map((writer) => writer.obey("rest")));

  const moments = quick.map(() => [prng.pick(MOMENTS), prng.pick(MOMENTS)]);
  const activeAt = (moment: typeof MOMENTS[number]) =>
    quick.filter((_, at) => moments[at]?.includes(moment));
  const writes = [];
  for (const [at, writer] of slow.entries()) {
    throttle.add(writer);
    writes.push(await beginSlowWrite(bed, writer, slowExtents[at] as Extent));
  }
  await Promise.all(activeAt("before").map((writer) => writer.obey("once")));
  await awaitSettledTimes(bed);

  const repeating = activeAt("during").map((writer) => writer.obey("repeat"));
  for (let passes = prng.between(1, 2); passes > 0; passes--) await copyAll();
  await Promise.all([...repeating, ...activeAt("during").map((writer) => writer.obey("rest"))]);
  assert.ok(writes.every(({ isFinished }) => !isFinished), "the slow writes outlast the passes");

  throttle.release();
  await Promise.all(writes.map(({ written }) => written));
  await Promise.all(activeAt("after").map((writer) => writer.obey("once")));
}

/** Makes the last pass, and returns the files that it has read. */
async function makeLastPass(bed: Bed, copier: Copier): Promise<readonly string[]> {
  const listAccesses = () => bed.sh("find host/data -type f -printf '%A@ %p\\0'").split("\0");
  const before = new Set(listAccesses());
  await copier.copy("last");
  return listAccesses().filter((line) => !before.has(line)).map((line) => line.replace(/\S+ /, ""));
}

/** Compares what is on the disks, because a cache may have missed a direct write as well. */
function listDifferences(bed: Bed, { target }: Copier): string {
  return bed.sh(
    `sync -f host; find host/data "$1" -type f -exec dd if={} iflag=nocache count=0 status=none ';'
    diff -rq host/data "$1" 2>&1 || :`,
    target,
  );
}

for (const [index, type] of (["ext4", "xfs"] as const).entries()) {
  const seed = testSeed();
  testCopy(`drawn writers reach every copy from ${type} (seed ${seed})`, async (bed) => {
    bed.sh(`mount -o remount,strictatime host; mkdir host/data/sub
      for file in host/uncached ${UNCHANGED.join(" ")}; do head -c 1M /dev/urandom > $file; done
      sync -f host`);
    using _reader = Deno.openSync(`${bed.top}/${UNCHANGED[1]}`);
    const copiers = listCopiers(bed);
    const prng = new Prng(2 * seed + index);
    await writeDuringLivePasses(bed, prng, { copiers, slowKinds: SLOW[type] });

    const reads = [];
    for (const copier of copiers) reads.push(await makeLastPass(bed, copier));
    assert.equal(copiers.map((copier) => listDifferences(bed, copier)).join(""), "");
    for (const [at, read] of reads.entries()) {
      const { name } = copiers[at] as Copier;
      assert.ok(read.some((path) => path.endsWith("slow-direct")), `${name} shows what it reads`);
      assert.deepEqual(UNCHANGED.filter((path) => read.includes(path)), [], name);
    }
  }, [type, "ext4"]);
}
