/** A shadow cannot affect its host: the runtime refuses every means, whatever the code tries. */
import assert from "node:assert/strict";

const POWERS = new URL("../../../mod/cli/shadow/drop_permissions.ts", import.meta.url).href;
const TRY = `
import { giveUpPowers } from ${JSON.stringify(POWERS)};
await giveUpPowers({ programs: Deno.args[0] === "programs" });
const means = {
  "system calls": () => Deno.dlopen("libc.so.6", {}),
  sockets: () => Deno.connect({ hostname: "127.0.0.1", port: 1 }),
  "unix sockets": () => Deno.connect({ transport: "unix", path: "/nowhere" }),
  files: () => Deno.writeTextFile(Deno.args[1], "1"),
  devices: () => Deno.open("/dev/null", { write: true }),
  removal: () => Deno.remove(Deno.args[1]),
  programs: () => new Deno.Command("true").output(),
};
for (const [name, use] of Object.entries(means)) {
  try { await use(); console.log(name); } catch (error) {
    if (!(error instanceof Deno.errors.NotCapable)) console.log(name, error);
  }
}`;

for (const [what, left] of [["nothing", ""], ["programs", "programs\n"]] as const) {
  Deno.test(`a shadow is left with access to ${what}`, async () => {
    const directory = await Deno.makeTempDir();
    try {
      await Deno.writeTextFile(`${directory}/try.ts`, TRY);
      const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
        args: ["run", "-A", "--no-check", `${directory}/try.ts`, what, `${directory}/file`],
        stdin: "null",
      }).output();
      const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
      assert.equal(text(stdout), left, text(stderr));
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  });
}
