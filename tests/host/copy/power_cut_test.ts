/**
 * Cuts the power at each step of the last copy. Both file systems are shut down without a flush, and
 * are mounted again from copies of their images, which no cache of the kernel has seen.
 */
import assert from "node:assert/strict";
import { type Bed, testCopy } from "./bed.ts";

const FILL = `cd host/data; mkdir old; echo page > old/page; echo same > same; echo old > dated
head -c 300K /dev/urandom > mapped; touch -d @1000 dated`;
const CHANGE = `cd host/data; mv old new; ln dated link; echo new > dated; touch -d @1000 dated
fallocate -p -o 8K -l 8K mapped
/usr/bin/python3 -Sc 'import mmap, os; mmap.mmap(os.open("mapped", os.O_RDWR), 0)[200000:200003] = b"new"'`;
const CHANGING = /^(create|delete|write|set the time)/;

/** Flushing another file commits the journal, so new times outlive the data that belongs to them. */
const COMMIT = "echo >> disk/other; sync disk/other";
const CUT = "for side in host disk; do xfs_io -x -c shutdown $side; cp $side.img $side.cut; done";
const BOOT = `for side in host disk; do
  umount $side; mv $side.cut $side.img; mount -o loop $side.img $side
done`;

class PowerCut extends Error {}

/** Returns false if the copy has ended before that step. The power then fails just after it. */
async function cutAt(bed: Bed, step: number, cut: string): Promise<boolean> {
  const onCall = (verb: string) => {
    if (CHANGING.test(verb) && step-- === 0) throw new PowerCut();
  };
  const isCut = await bed.copy("last", { onCall }).then(() => false, (error) => {
    if (error instanceof PowerCut) return true;
    throw error;
  });
  bed.sh(`${cut}; ${BOOT}`);
  return isCut;
}

testCopy("the power cut loses what has not been flushed", async (bed) => {
  bed.sh(FILL);
  await bed.copy("live");
  bed.sh(`echo lost 1<> disk/data/same; ${COMMIT}; ${CUT}; ${BOOT}`);
  assert.equal(bed.sh("cat disk/data/same"), "same\n");
});

for (const [journal, cut] of Object.entries({ lost: CUT, kept: `${COMMIT}; ${CUT}` })) {
  testCopy(
    `every file survives a power cut at each step, with the journal ${journal}`,
    async (bed) => {
      let step = 0;
      for (let isCut = true; isCut; step++) {
        bed.sh(`rm -rf host/data/*; ${FILL}`);
        await bed.copy("live");
        bed.sh(CHANGE);
        const expected = bed.picture("host");

        isCut = await cutAt(bed, step, cut);
        if (isCut) await cutAt(bed, Infinity, cut);
        assert.deepEqual(bed.picture("disk"), expected, `after a cut at step ${step}`);
      }
      assert.ok(step > 10, `only ${step} steps were cut`);
    },
  );
}
