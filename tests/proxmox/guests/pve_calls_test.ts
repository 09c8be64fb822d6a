/** The calls into Proxmox VE's API, and what pentad reads of its tasks and definitions. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { GuestAction } from "../../../mod/ha/agents/action.ts";
import { linkedDisks } from "../../../mod/ha/agents/vm/disk_links.ts";
import { kindOfAction } from "../../../mod/ha/kinds.ts";
import { type PveCall, pveCommand, readOutcome } from "../../../mod/proxmox/guests/pve_calls.ts";
import { startLimitMs } from "../../../mod/proxmox/guests/start.ts";
import { unfinishedTasks, worksOn } from "../../../mod/proxmox/guests/tasks.ts";

const UPID = "UPID:pve1:0000162E:0001E240:6953A2B0:qmstart:100:root@pam:";

function guest(kind: "vm" | "ct", text: string): GuestAction {
  const file = { node: "pve1", text };
  return kind === "vm"
    ? { kind, vmid: 100, file, by: null, remarks: [] }
    : { kind, vmid: 100, file };
}

Deno.test("pveCommand() names the module, the method and its parameters", () => {
  const table: readonly (readonly ["vm" | "ct", PveCall, string])[] = [
    ["vm", { verb: "start" }, "PVE::API2::Qemu vm_start vmid 100"],
    ["vm", { verb: "stop" }, "PVE::API2::Qemu vm_stop vmid 100 skiplock 1"],
    [
      "ct",
      { verb: "shutdown", seconds: 7 },
      "PVE::API2::LXC::Status vm_shutdown vmid 100 timeout 7 forceStop 1",
    ],
    [
      "ct",
      { verb: "migrate", target: "pve2", online: true },
      "PVE::API2::LXC migrate_vm vmid 100 target pve2 online 0",
    ],
  ];
  for (const [kind, call, words] of table) {
    assert.equal(pveCommand({ kind, vmid: 100 }, call).slice(3).join(" "), words);
  }
});

Deno.test("readOutcome() returns the task's error, with the cause from its log", () => {
  const task = `\npve-task: ${UPID}\npve-log: task started by HA resource agent\n`;
  const table: readonly (readonly [number | null, string, string | null])[] = [
    [0, `${task}pve-status: WARNINGS: 1\n`, null],
    [1, `${task}pve-status: VM is locked (backup)\n`, "VM is locked (backup)"],
    [
      1,
      `${task}pve-log: kvm: no such bridge\npve-log: TASK ERROR: x\npve-status: QEMU exited with code 1\n`,
      "QEMU exited with code 1: kvm: no such bridge",
    ],
    [
      1,
      "a warning\npve-status: cluster not ready - no quorum? \n",
      "cluster not ready - no quorum?",
    ],
    [2, "Out of memory!\n", "Perl exited with 2: Out of memory!"],
    [null, task, "it did not finish"],
  ];
  for (const [status, output, error] of table) {
    const failure = status === null ? { absent: false, why: "it did not finish" } : null;
    const outcome = readOutcome({ status, failure, output });
    assert.deepEqual(outcome, { task: output.includes(UPID) ? UPID : null, error });
  }
});

Deno.test("only an unfinished task that changes the guest works on it", () => {
  const line = (type: string, id: string, rest = "0") =>
    `UPID:pve1:0000162E:0001E240:6953A2B0:${type}:${id}:root@pam!token: ${rest}\n`;
  const table: readonly (readonly [string, string | null, boolean])[] = [
    [line("qmrollback", "100"), null, true],
    [line("vzreboot", "100"), null, true],
    [line("qmrollback", "100", "1 6953A2B9 OK"), null, false],
    [line("qmrollback", "1000"), null, false],
    [line("vncproxy", "100"), null, false],
    [line("hastop", "100"), null, false],
    [line("vzdump", ""), "backup", true],
    [line("vzdump", "100"), "backup", true],
    [line("vzdump", ""), null, false],
    [line("vzdump", "101"), "backup", false],
    ["UPID:garbage 0\n\0\n", "backup", false],
  ];
  for (const [list, lock, expected] of table) {
    assert.equal(unfinishedTasks(list).some((task) => worksOn(task, 100, lock)), expected, list);
  }
  const [first] = unfinishedTasks(`${UPID} 0\n`);
  assert.deepEqual(first, { pid: 5678, start: 123456, type: "qmstart", subject: "100" });
});

Deno.test("a guest's replicated disks are those that its next start opens", () => {
  const table: readonly (readonly ["vm" | "ct", string, readonly string[]])[] = [
    ["vm", "scsi0: /dev/pentad/web,shared=1\r\nscsi1: local:100/a.raw\r\n", ["web"]],
    ["vm", "virtio0: shared=1,file=/dev/pentad/web\n", ["web"]],
    ["vm", "unused0: /dev/pentad/web\n#scsi0: /dev/pentad/web\n", []],
    ["vm", "scsi0: /dev/pentad/../sda\n", []],
    ["vm", "scsi0: /dev/pentad/a\n[PENDING]\nscsi0: /dev/pentad/b\n[old]\nide0: /dev/pentad/c\n", [
      "b",
    ]],
    ["ct", "mp0: /dev/pentad/data,mp=/data,shared=1\n", ["data"]],
  ];
  for (const [kind, text, names] of table) {
    const action = guest(kind, text);
    assert.deepEqual(linkedDisks(action), names, text);
    assert.deepEqual(kindOfAction(action).disks?.(action), names, text);
  }
});

Deno.test("a machine that is slow to start gets more than the default time", () => {
  const table = [
    [60_000, "memory: 2048\n[old]\nvmstate: local:state\n", 60_000],
    [60_000, "lock: suspended\nvmstate: local:state\n", 900_000],
    [60_000, "memory: current=65536\n", 900_000],
    [5000, "hostpci0: 01:00\n", 5000],
  ] as const;
  for (const [timeoutMs, text, limitMs] of table) {
    const spec = { id: resourceId("vm:100"), node: "pve1", timeoutMs, action: guest("vm", text) };
    assert.equal(startLimitMs(spec), limitMs, text);
  }
});

Deno.test("a container gets time for the multi-mount protection of each volume", () => {
  const action = guest("ct", "rootfs: san:a\nmp0: san:b\nmp1: san:c\n[old]\nmp2: san:d\n");
  assert.equal(
    startLimitMs({ id: resourceId("ct:100"), node: "pve1", timeoutMs: 60_000, action }),
    180_000,
  );
});
