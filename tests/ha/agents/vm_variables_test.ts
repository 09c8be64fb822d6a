/** The volume on which a virtual machine's firmware keeps its variables, as files. */
import assert from "node:assert/strict";
import { prepareVariables } from "../../../mod/ha/agents/vm/qemu_command.ts";

const BYTES = 131_072;

Deno.test("an empty volume gets the firmware's variables, and a non-empty one keeps its content", async () => {
  const folder = await Deno.makeTempDir({ prefix: "pentad-efi-" });
  try {
    const [initial, volume] = [`${folder}/initial`, `${folder}/volume`];
    await Deno.writeFile(initial, new Uint8Array(BYTES).fill(7));
    const firmware = { path: volume, format: "raw", flash: "2m" } as const;
    const prepare = async (from = initial) => {
      const [program = "", ...args] = prepareVariables({ bios: "ovmf", firmware }, from) ?? [];
      return (await new Deno.Command(program, { args, stdin: "null", stderr: "null" }).output())
        .code;
    };
    const used = new Uint8Array(2 * BYTES);
    used[BYTES - 1] = 1;
    await Deno.writeFile(volume, used);
    assert.equal(await prepare(), 0);
    assert.deepEqual(await Deno.readFile(volume), used);

    await Deno.writeFile(volume, new Uint8Array(2 * BYTES));
    assert.notEqual(await prepare(`${folder}/missing`), 0);
    assert.equal(await prepare(), 0);
    const filled = await Deno.readFile(volume);
    assert.equal(filled.length, 2 * BYTES, "the volume keeps its size");
    assert.ok(filled.subarray(0, BYTES).every((byte) => byte === 7));
    assert.ok(filled.subarray(BYTES).every((byte) => byte === 0));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("only a raw volume for UEFI firmware is prepared", () => {
  const firmware = { path: "/v.qcow2", format: "qcow2", flash: "4m" } as const;
  assert.equal(prepareVariables({ bios: "ovmf", firmware }), null);
  assert.equal(prepareVariables({ bios: "seabios", firmware: null }), null);
});
