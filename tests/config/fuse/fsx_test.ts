/**
 * Random operations on one file of a simulated mount, compared with plain bytes.
 * `tests/daemon/files/fsx_test.ts` does the same on a real mount.
 */
import assert from "node:assert/strict";
import { Bench, word } from "./bench.ts";
import { amount, type Descriptor, Fsx, type Open } from "./fsx.ts";
import { System, WRITE } from "./system.ts";

const { operations, seeds } = amount({ operations: 2000, seeds: 5 });
/** All operations are from one process. */
const OWNER = 1n;

function opener(bench: Bench): Open {
  const system = new System(bench.first);
  return ({ append, empty }): Descriptor => {
    const flags = { ...WRITE, read: true, append, truncate: empty };
    const fd = system.opened("f", flags, true);
    const { node, handle } = fd;
    const call = (ask: Parameters<typeof bench.first.call>[1]) => bench.first.call(node, ask);
    const done = (ask: Parameters<typeof call>[0]) => assert.equal(word(call(ask)), "ok");
    return {
      write: (offset, data) => done({ call: "write", handle, offset, data, owner: OWNER }),
      read: (offset, size) => {
        const reply = call({ call: "read", handle, offset, size, owner: OWNER });
        return reply.reply === "data" ? reply.data : assert.fail(word(reply));
      },
      truncate: (size) => done({ call: "setattr", handle, set: { size }, owner: OWNER }),
      sync: () => done({ call: "fsync", handle }),
      close: () => void assert.equal(system.close(fd), "ok"),
    };
  };
}

for (let seed = 1; seed <= seeds; seed++) {
  Deno.test(`${operations} random operations on a file match those on plain bytes (seed ${seed})`, () => {
    new Fsx(seed, opener(new Bench())).run(operations);
  });
}
