/** When a node restarts after its disk was full. */
import assert from "node:assert/strict";
import { outlast } from "../../../mod/daemon/lifecycle/disk_space.ts";
import type { FreeSpace } from "../../../mod/host/linux/fs/free_space.ts";

/** Returns the outcome of `body` and the total length of its pauses, without actually waiting. */
async function pausesOf<T>(body: () => Promise<T>): Promise<readonly [T, number]> {
  const real = globalThis.setTimeout;
  let paused = 0;
  globalThis.setTimeout = ((call: () => void, ms = 0) => {
    paused += ms;
    return real(call, 0);
  }) as typeof setTimeout;
  try {
    return [await body(), paused];
  } finally {
    globalThis.setTimeout = real;
  }
}

/** A disk that has free space from the check with this number onwards. */
function spaceFrom(look: number): FreeSpace {
  let looks = 0;
  return { isThere: () => Promise.resolve(++looks >= look) } as unknown as FreeSpace;
}

Deno.test("outlast() pauses before each start, and longer after each failed start", async () => {
  const stays = { isUnderWay: false };
  for (const [failures, ms] of [[0, 1000], [1, 2000], [3, 8000], [6, 64_000], [99, 64_000]]) {
    const end = await pausesOf(() => outlast(null, spaceFrom(1), stays, failures));
    assert.deepEqual(end, ["begins", ms]);
  }
  assert.deepEqual(await pausesOf(() => outlast(null, spaceFrom(5), stays)), ["begins", 5000]);
});

Deno.test("outlast() stops waiting when the daemon is told to stop", async () => {
  const going = { isUnderWay: false };
  const space = {
    isThere: () => {
      going.isUnderWay = true;
      return Promise.resolve(false);
    },
  } as unknown as FreeSpace;
  assert.deepEqual(await pausesOf(() => outlast(null, space, going, 1)), ["goes", 3000]);
});
