import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { Replica } from "../../../mod/proxmox/ipc/replica.ts";
import { UnmanagedGuests } from "../../../mod/proxmox/status/unmanaged_guests.ts";

Deno.test("a guest counts while it runs on a host that is online, and HA does not manage it", () => {
  const files = new Replica();
  const machines = [100, 101, 102, 103, 104].map((vmid) => `a/qemu-server/${vmid}`);
  for (const path of [...machines, "a/lxc/1000", "dead/lxc/200"]) {
    files.write(`nodes/${path}.conf`, encodeText(""));
  }
  files.write("ha/resources.cfg", encodeText("vm: 100\n\nvm: 101\n\tstate ignored\n"));
  const samples = Object.entries({
    "pve-vm-9.0/1000": "running",
    "pve2.3-vm/100": "running",
    "pve2.3-vm/101": "running",
    "pve2.3-vm/102": "paused",
    "pve2.3-vm/103": "stopped",
    "pve2.3-vm/104": "running",
    "pve-vm-9.0/104": "stopped",
    "pve2.3-vm/200": "running",
    "pve2.3-vm/300": "running",
  }).map(([name, state], at) => ({ name, data: `5:web:${state}:0`, at, isOwn: true }));
  const nodes = { a: { id: nodeId(1), online: 1 }, dead: { id: nodeId(2), online: 0 } };
  const guests = new UnmanagedGuests(files);
  assert.deepEqual(guests.takeChange(samples, nodes), ["vm:101", "vm:102", "ct:1000"]);
  assert.equal(guests.takeChange(samples, nodes), null);
  files.write("ha/resources.cfg", encodeText("vm: 100\n\nvm: 101\n\nvm: 102\n\nct: 1000\n"));
  assert.deepEqual(guests.takeChange(samples, nodes), []);
});
