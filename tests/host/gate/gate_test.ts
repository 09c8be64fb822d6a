/** The gate's BPF program, on this machine's kernel. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { after, NEVER } from "../../../mod/base/time.ts";
import { attachesDirectly } from "../../../mod/host/linux/gate/attachment.ts";
import { KernelGate } from "../../../mod/host/linux/gate/kernel_gate.ts";
import { LinuxGatePort } from "../../../mod/host/linux/gate/port.ts";
import { KEEPER_PROTOCOL } from "../../../mod/host/linux/keeper/protocol.ts";
import { must, ran } from "../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped } from "../../support/skip.ts";
import { LinuxProcessWorld } from "../process_world.ts";

function gatesMissing(): string | null {
  const gate = KernelGate.create();
  if (typeof gate === "string") return gate.includes("refuses") ? gate : null;
  const isRecent = attachesDirectly(gate.descriptor);
  gate.close();
  return isRecent ? null : "the kernel is older than 6.6";
}

const ignore = isSkipped("network gates", await namespacesMissing() ?? gatesMissing());
const DENO = [Deno.execPath(), "run", "-A", "--no-check"];

Deno.test(
  "a gate passes a server's and a guest's frames only before its deadline",
  { ignore },
  async () => {
    await must("unshare", "--net", "--mount", ...DENO, `${import.meta.dirname}/gate_main.ts`);
  },
);

Deno.test("a daemon whose clock is not the kernel's gets no gate", { ignore }, async () => {
  const module = import.meta.resolve("../../../mod/host/linux/gate/kernel_gate.ts");
  const script = `console.log(String((await import("${module}")).KernelGate.create()))`;
  const { out } = await ran([
    "unshare",
    "--time",
    "--boottime=60",
    "--fork",
    Deno.execPath(),
    "eval",
    script,
  ]);
  assert.match(out, /does not follow the daemon's clock/);
});

Deno.test(
  "the keeper opens the gates for a daemon that would let them close",
  { ignore },
  async () => {
    const world = new LinuxProcessWorld();
    try {
      const until = after(world.now(), 600_000);
      const port = new LinuxGatePort(world.folder);
      const [open, closed] = [until, world.now()].map((deadline, at) => {
        const gate = port.create(resourceId(`vm:10${at}`), { names: /^$/ }, deadline);
        return typeof gate === "string" ? assert.fail(gate) : gate;
      });
      const renew = () => world.keeper().ask(() => ({ verb: "guard", until, sentAt: world.now() }));
      const readLifted = () => [open, closed].map((gate) => gate?.deadline === NEVER);

      await renew();
      assert.deepEqual(readLifted(), [false, false]);
      await world.keeper().ask({ verb: "hello", protocol: KEEPER_PROTOCOL });
      assert.deepEqual(
        readLifted(),
        [false, false],
        "the manager may not have heard that daemon yet",
      );
      await renew();
      assert.deepEqual(readLifted(), [true, false]);
      await world.keeper().ask({ verb: "resume" });
      assert.deepEqual(readLifted(), [true, true]);
    } finally {
      await world.close();
    }
  },
);
