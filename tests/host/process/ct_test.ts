/** Containers of Proxmox VE: real LXC, and a fake `pct` that forwards its commands. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { CtAction } from "../../../mod/ha/agents/action.ts";
import { NOT_FOUND } from "../../../mod/ha/agents/agent_driver.ts";
import { PCT } from "../../../mod/ha/agents/ct/ct_driver.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { AgentNode, must } from "../agent_world.ts";

/** An id that no container on this host has. */
const VMID = 980_000_000 + Deno.pid % 1_000_000;
const FOLDER = `/var/lib/lxc/${VMID}`;
const ID = resourceId(`ct:${VMID}`);
const ACTION: CtAction = { kind: "ct", vmid: VMID, file: { node: "nodeA", text: "" } };

/** As on Proxmox VE, systemd starts the container, so nothing shows who requested the start. */
const PCT_STAND_IN = `#!/bin/sh
mode=$(cat "$0.mode" 2>/dev/null)
case $1 in
start) [ "$mode" = hands ] && { echo "Requesting HA start for CT $2"; exit 0; }
  exec env -i PATH="$PATH" lxc-start --name "$2" --daemon ;;
shutdown) [ "$mode" = locked ] && { echo "CT is locked (backup)" >&2; exit 255; }
  exec lxc-stop --name "$2" --timeout "$4" ;;
stop) exec lxc-stop --name "$2" --kill ;;
esac
`;
const CONFIG = `lxc.rootfs.path = dir:${FOLDER}/rootfs
lxc.init.cmd = /bin/init
lxc.net.0.type = none
lxc.apparmor.profile = unconfined
`;
const INIT = "#!/bin/sh\ntrap 'exit 0' PWR\nwhile :; do sleep 0.1; done\n";

async function state(): Promise<string> {
  const [program = "", ...args] = PCT.state(VMID);
  return (await must(program, ...args)).trim();
}

function makeContainer(): void {
  for (const name of ["bin", "dev", "proc", "sys"]) {
    Deno.mkdirSync(`${FOLDER}/rootfs/${name}`, { recursive: true });
  }
  Deno.copyFileSync("/bin/busybox", `${FOLDER}/rootfs/bin/busybox`);
  for (const name of ["sh", "sleep"]) Deno.symlinkSync("busybox", `${FOLDER}/rootfs/bin/${name}`);
  Deno.writeTextFileSync(`${FOLDER}/rootfs/bin/init`, INIT, { mode: 0o755 });
  Deno.writeTextFileSync(`${FOLDER}/config`, CONFIG);
}

/** Returns why containers cannot run on this host; null if they can. */
async function lxcMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "needs root";
  try {
    makeContainer();
    await must("lxc-start", "--name", String(VMID), "--daemon");
    await must(...PCT.end(VMID));
    return null;
  } catch (error) {
    return `needs the packages lxc and busybox-static (${String(error).split("\n")[0]})`;
  } finally {
    await Deno.remove(FOLDER, { recursive: true }).catch(() => {});
  }
}

const missing = await lxcMissing();
if (missing !== null) console.log(`skipped  containers of Proxmox VE: ${missing}`);

function test(name: string, body: (node: AgentNode, pct: string) => Promise<void>): void {
  Deno.test(name, { ignore: missing !== null }, async () => {
    const node = new AgentNode();
    Deno.mkdirSync(`${node.folder}/stand-ins`);
    const pct = `${node.folder}/stand-ins/pct`;
    Deno.writeTextFileSync(pct, PCT_STAND_IN, { mode: 0o755 });
    makeContainer();
    try {
      await body(node.boot(), pct);
    } finally {
      await node.close();
      await must(...PCT.end(VMID));
      Deno.removeSync(FOLDER, { recursive: true });
    }
  });
}

test(
  "a Proxmox VE container starts, is checked, and stops, even if it is locked",
  async (node, pct) => {
    assert.equal((await node.look(ID, ACTION)).failure, NOT_FOUND);
    assert.equal((await node.start(ID, ACTION)).failure, null);
    assert.deepEqual([await state(), await node.health(ID, ACTION)], ["RUNNING", {
      state: "running",
    }]);
    Deno.writeTextFileSync(`${pct}.mode`, "locked");
    assert.equal((await node.stop(ID)).failure, null);
    assert.deepEqual([await state(), node.held()], ["STOPPED", []]);
    assert.deepEqual(await node.health(ID, ACTION), { state: "stopped" });
  },
);

test("the keeper kills a Proxmox VE container when the lease expires", async (node, pct) => {
  assert.equal((await node.start(ID, ACTION)).failure, null);
  // Without a majority, /etc/pve may hang, and pct with it.
  Deno.writeTextFileSync(pct, "#!/bin/sh\nexec sleep 1000\n");
  await node.lease(boottime() + 300);
  await node.list();
  node.signal("SIGSTOP");
  while (await state() !== "STOPPED") await pause(20);
  node.signal("SIGCONT");
});

test(
  "a Proxmox VE container starts only on its owner node, and only if pct starts it",
  async (node, pct) => {
    const elsewhere: CtAction = { ...ACTION, file: { node: "nodeB", text: "" } };
    assert.match((await node.start(ID, elsewhere)).failure ?? "", /belongs to "nodeB"/);
    assert.match(
      (await node.start(ID, { ...ACTION, file: null })).failure ?? "",
      /create .*\/lxc\//,
    );
    Deno.writeTextFileSync(`${pct}.mode`, "hands");
    assert.match((await node.start(ID, ACTION)).failure ?? "", /pve-ha-manager also manages it/);
    assert.equal((await node.stop(ID)).failure, null);
  },
);
