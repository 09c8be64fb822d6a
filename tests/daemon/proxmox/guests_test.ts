/** Guests on a pair of hosts with a witness, run through stand-ins for Proxmox VE's API. */
import assert from "node:assert/strict";
import { StandIns } from "../../proxmox/stand_ins/stand_ins.ts";
import { promised } from "../../support/promised.ts";
import { isSkipped } from "../../support/skip.ts";
import { GuestHost } from "./guest_host.ts";
import { PveHosts, pveHostsMissing } from "./pve_hosts.ts";

const FAILED = "ha.monitor-failed";
const ONE_TRY = { max_restart: 0, max_relocate: 0 };

/** The cases on the first host. Each has a guest of its own. */
const CASES: Record<string, (host: GuestHost) => Promise<void>> = {
  async "a reboot and a shutdown from inside are no failures"(host) {
    await host.start("vm:101");
    assert.match(await host.must("qm start 101"), /Requesting HA start/);
    await host.must("qm reboot 101");
    await host.hasDone("vm:101", "boot", "shutdown", "boot");
    host.signal(101, "SIGTERM");
    await host.hasDone("vm:101", "boot", "shutdown", "boot", "quit", "boot");
    assert.deepEqual(await host.told(FAILED, "vm:101"), []);
    assert.equal((await host.told("ha.shut-down", "vm:101")).length, 2);
  },

  async "a crash is a failure"(host) {
    await host.start("vm:102");
    host.signal(102, "SIGKILL");
    await host.hasDone("vm:102", "boot", "boot");
    assert.match((await host.told(FAILED, "vm:102")).join(), /no longer running/);
  },

  async "a pause is no failure, but a panic is"(host) {
    await host.start("vm:103");
    await host.must("qm suspend 103");
    await host.is("vm:103", "started", /it is paused/);
    host.signal(103, "SIGUSR1");
    await host.hasDone("vm:103", "boot", "quit", "boot");
    assert.match((await host.told(FAILED, "vm:103")).join(), /the guest panicked/);
  },

  async "a container's reboot is left to its task"(host) {
    await host.start("ct:104");
    const task = host.pve.hold(0, "vzreboot");
    const reboot = host.must("pct reboot 104");
    await host.is("ct:104", "started", /task vzreboot/);
    task.release();
    await reboot;
    await host.hasDone("ct:104", "boot", "shutdown", "boot");
    await host.want("ct:104", "stopped");
    await host.is("ct:104", "stopped");
    assert.deepEqual(host.pve.tasks(0, 104), ["vzstart", "vzreboot", "vzshutdown"]);
  },

  async "a rollback is left to its task"(host) {
    await host.start("vm:105");
    const task = host.pve.hold(0, "qmrollback");
    const rollback = host.must("qm rollback 105 memory");
    await host.is("vm:105", "started", /task qmrollback/);
    task.release();
    await rollback;
    await host.hasDone("vm:105", "boot", "quit", "boot");
    assert.deepEqual(host.pve.tasks(0, 105), ["qmstart", "qmrollback"]);
  },

  async "a stop waits for a backup, and a start uses the backup's QEMU"(host) {
    const duringBackup = async (steps: () => Promise<void>) => {
      const task = host.pve.hold(0, "vzdump");
      const backup = host.must("vzdump 106");
      await host.until("the backup runs", task.isReached);
      await steps();
      task.release();
      await backup;
    };
    await host.start("vm:106");
    await duringBackup(async () => {
      await host.want("vm:106", "stopped");
      await host.is("vm:106", "request_stop");
    });
    await host.is("vm:106", "stopped");
    await duringBackup(async () => {
      await host.want("vm:106", "started");
      await host.hasDone("vm:106", "boot", "shutdown", "boot");
    });
  },

  async "a lock without a task stays, and prevents only the next start"(host) {
    await host.start("vm:107");
    await host.define("vm:107", "lock: snapshot\nkvm: 0\nmemory: 64\n");
    await host.want("vm:107", "stopped");
    await host.is("vm:107", "stopped");
    await host.want("vm:107", "started");
    await host.is("vm:107", "error", /VM is locked \(snapshot\).*qm unlock 107/);
    assert.deepEqual(host.pve.journal(107), ["pve1 boot", "pve1 shutdown"]);
  },

  async "a hibernated machine resumes, and the Stop button does not ask it"(host) {
    await host.define("vm:108", "lock: suspended\nkvm: 0\nmemory: 64\n");
    await host.add("vm:108");
    await host.hasDone("vm:108", "boot");
    await host.must("qm stop 108");
    await host.is("vm:108", "stopped");
    assert.deepEqual(host.pve.journal(108), ["pve1 boot", "pve1 quit"]);
  },

  async "the error of a task is the reason"(host) {
    await host.define("vm:109", "kvm: 0\nscsi0: /dev/absent\n");
    await host.add("vm:109", ONE_TRY);
    await host.is("vm:109", "error", /exited with code 1: kvm: Could not open '\/dev\/absent'/);
  },

  async "a start that takes too long cannot start the guest later"(host) {
    const task = host.pve.hold(0, "qmstart");
    await host.define("vm:110");
    await host.add("vm:110", { ...ONE_TRY, start_timeout: 3 });
    await host.is("vm:110", "error", /did not finish/);
    await host.clear();
    promised(!host.pve.hasTask(0, "qmstart"), "no task is left that could start the guest");
    task.release();
    assert.deepEqual(host.pve.journal(110), []);
  },
};

async function takeOver(first: GuestHost, second: GuestHost): Promise<void> {
  const { pve } = first;
  await first.define("vm:100");
  await first.must("qm start 100");
  await first.add("vm:100");
  await first.hasDone("vm:100", "boot");
  await second.until("the adoption is recorded", async () => {
    return /"vm:100":.*"covered":true/.test(await second.must("cat /etc/pve/ha/manager_status"));
  });
  await second.refuses("qm status 100", /'nodes\/pve2\/qemu-server\/100.conf' does not exist/);
  pve.hold(0, "vzdump");
  const backup = first.refuses("vzdump 100", /unexpected status/);
  await second.until("the lock is replicated", async () => {
    return (await second.must(`cat ${pve.pathOf(0, "vm:100")}`)).startsWith("lock: backup");
  });
  await pve.powerCut(0);
  await backup;
  await second.hasDone("vm:100", "boot");
  assert.deepEqual(pve.journal(100), ["pve1 boot", "pve2 boot"]);
  assert.equal(await second.must("qm config 100"), "kvm: 0\nmemory: 64\n");

  await second.until("Proxmox VE has been told", () => pve.notifications().length === 2);
  const { data } = pve.notifications()[1] ?? assert.fail();
  assert.deepEqual(data.resources, [{ resource: "vm:100", node: "pve1", state: "fence" }]);
  assert.deepEqual([data["is-success"], data["master-node"]], [1, "pve2"]);
  assert.equal((await second.node.status())?.proxmox_notification_fault, undefined);
}

async function restartDaemon(host: GuestHost): Promise<void> {
  // On a busy machine the next daemon may need longer than the lease lasts.
  await host.send("POST", "/v1/ha/disarm");
  await host.untilTold("ha.guard-suspended", host.node.name);
  await host.node.crash();
  await host.node.start();
  await host.untilTold("ha.adopted", "vm:100");
  host.signal(100, "SIGUSR1");
  await host.untilTold(FAILED, "the guest panicked");
  assert.deepEqual(host.pve.journal(100), ["pve1 boot", "pve2 boot"]);
}

Deno.test({
  name: "guests run through Proxmox VE's API, and come back after a power cut",
  ignore: isSkipped("guests on Proxmox VE hosts", await pveHostsMissing()),
}, async (test) => {
  const hosts = await PveHosts.make({ names: ["pve1", "pve2"], disk: true, watchdog: "process" });
  const pve = await StandIns.install(hosts);
  const [first, second] = [new GuestHost(hosts, pve, 0), new GuestHost(hosts, pve, 1)];
  // The steps share the cluster, so after a failure the others would only wait in vain.
  const step = async (name: string, run: () => Promise<void>) => {
    if (await test.step(name, run)) return;
    const events = [...await first.events(), ...await second.events()];
    assert.fail(events.map(({ at, node, text }) => `${at} ${node} ${text}`).join("\n"));
  };
  try {
    await hosts.form();
    for (const [name, run] of Object.entries(CASES)) {
      await step(name, () => run(first).then(() => first.clear()));
    }
    await step(
      "an adopted guest survives a power cut in its backup",
      () => takeOver(first, second),
    );
    await step("the next daemon adopts the guest, and checks it", () => restartDaemon(second));
  } finally {
    await pve.close();
    await hosts.close();
  }
});
