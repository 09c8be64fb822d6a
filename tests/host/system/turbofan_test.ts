/** The switch for Turbofan is not an API of V8, so a new runtime may drop it without notice. */
import assert from "node:assert/strict";
import { DAEMON_V8_FLAGS } from "../../../mod/host/linux/system/runtime_flags.ts";
import { turbofanPauser } from "../../../mod/host/linux/system/turbofan.ts";

const MODULE = import.meta.resolve("../../../mod/host/linux/system/turbofan.ts");

/** Prints which compiler's code a hot function runs, first in a pause and then after it. */
const PROGRAM = `
  const pause = (await import("${MODULE}")).turbofanPauser();
  const intrinsic = (name) => new Function("f", "return %" + name + "(f)");
  const hot = (number) => 2 * number + 1;
  function heat() {
    for (let at = 0; at < 100_000; at++) hot(at);
    console.log(["Maglev", "Turbofan"].find((tier) => intrinsic("ActiveTierIs" + tier)(hot)));
  }
  // Otherwise the hot function would be inlined.
  intrinsic("NeverOptimizeFunction")(heat);
  pause(true);
  heat();
  pause(false);
  heat();
`;

Deno.test("turbofanPauser() keeps a hot function from Turbofan until the pause ends", async () => {
  const flags = `--v8-flags=${DAEMON_V8_FLAGS},--no-concurrent-recompilation`;
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-config", flags, PROGRAM],
    stderr: "inherit",
  }).output();
  assert.equal(new TextDecoder().decode(stdout), "Maglev\nTurbofan\n");
});

Deno.test("turbofanPauser() does nothing without the daemon's flags", () => {
  assert.doesNotThrow(() => turbofanPauser()(true));
});
