/** Sizes of resources and nodes. */
import assert from "node:assert/strict";
import { formatNeeds } from "../../../mod/base/size.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";
import { Machines } from "../../../mod/ha/files/vm_definitions.ts";
import { sizesOf, type SizeSources } from "../../../mod/ha/load/sizes.ts";
import { decodeUsage, encodeUsage } from "../../../mod/ha/load/usage_wire.ts";

const GIB = 1024 ** 3;
const VM = resourceId("vm:100");
const WEB = resourceId("exec:web");

function sourcesOf(resources: string, given: Partial<SizeSources> = {}): SizeSources {
  const machines = new Machines();
  const path = "nodes/nodeA/qemu-server/100.conf";
  const text = "cores: 2\nsockets: 2\nmemory: current=8192\n[old]\nmemory: 100\n";
  machines.apply({ path, kind: "file", version: 1, data: encodeText(text), writer: nodeId(1) });
  return {
    ...{ definitions: readResources(resources), machines },
    ...{ host: () => null, running: () => [], measured: () => ({ memory: GIB, cores: 0.5 }) },
    ...given,
  };
}

Deno.test("a size comes from the definition, then from the machine's file, then from measurement", () => {
  const plain = sizesOf(sourcesOf("vm: 100\n\nexec: web\n\tcommand run\n"));
  assert.deepEqual(plain.resource(VM), { memory: 8 * GIB, cores: 4 });
  assert.deepEqual(plain.resource(WEB), { memory: GIB, cores: 0.5 });
  const given = sizesOf(sourcesOf("vm: 100\n\tmemory 2G\n\nexec: web\n\tcommand run\n\tcores 3\n"));
  assert.deepEqual(given.resource(VM), { memory: 2 * GIB, cores: 4 });
  assert.deepEqual(given.resource(WEB), { memory: GIB, cores: 3 });
});

Deno.test("an invalid size is an error in the file, and the message shows a valid form", () => {
  for (const line of ["memory 4", "memory much", "cores 0", "cores many"]) {
    const { faults } = readResources(`exec: web\n\tcommand run\n\t${line}\n`);
    assert.equal(faults.length, 1, line);
    assert.match(faults[0]?.why ?? "", /for example/);
  }
});

Deno.test("memory used by other programs excludes the node's resources, measured or not", () => {
  const host = {
    ...{ memory: 32 * GIB, cores: 8, usedMemory: 20 * GIB },
    resources: [{ id: WEB, memory: 4 * GIB, cores: 1 }],
  };
  const sources = sourcesOf("vm: 100\n\nexec: web\n\tcommand run\n\tmemory 6G\n", {
    host: () => host,
    running: () => [WEB, VM],
  });
  assert.equal(sizesOf(sources).node(nodeId(1))?.othersMemory, (20 - 4 - 8) * GIB);
});

Deno.test("a measurement that arrives during planning does not affect the plan", () => {
  let memory = GIB;
  const sizes = sizesOf(sourcesOf("exec: web\n\tcommand run\n", {
    measured: () => ({ memory, cores: 1 }),
  }));
  assert.equal(sizes.resource(WEB).memory, GIB);
  memory = 5 * GIB;
  assert.equal(sizes.resource(WEB).memory, GIB);
});

Deno.test("decodeUsage() returns what encodeUsage() was given, and null for anything else", () => {
  const sizes = {
    ...{ memory: 32 * GIB, cores: 8, usedMemory: 5 * GIB },
    resources: [{ id: WEB, memory: 3 * GIB, cores: 0.25 }],
  };
  const bytes = encodeUsage(sizes);
  assert.deepEqual(decodeUsage(bytes), sizes);
  assert.equal(decodeUsage(bytes.subarray(0, 10)), null);
  assert.equal(decodeUsage(new Uint8Array([2, ...bytes.subarray(1)])), null);
});

Deno.test("formatNeeds() lists the known values", () => {
  assert.equal(formatNeeds({ memory: 1.5 * GIB, cores: 1 }), "1.5 GiB of memory and 1 core");
  assert.equal(formatNeeds({ memory: 0, cores: 0.25 }), "0.3 cores");
});
