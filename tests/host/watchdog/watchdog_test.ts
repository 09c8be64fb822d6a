/** Which of a host's watchdogs is used, and when its countdown ends. */
import assert from "node:assert/strict";
import { instant } from "../../../mod/base/time.ts";
import { softdogRefusal } from "../../../mod/host/linux/watchdog/softdog.ts";
import { watchdogPaths, watchdogsBelow } from "../../../mod/host/linux/watchdog/watchdog_choice.ts";
import { Countdown } from "../../../mod/host/linux/watchdog/watchdog_countdown.ts";
import { WatchdogOrders } from "../../../mod/host/linux/watchdog/watchdog_orders.ts";

/** A device that receives each call late by `delayMs`, which may depend on the call's number. */
class SlowDevice {
  now = 0;
  /** When the device resets the host. */
  end = Infinity;
  calls = 0;
  readonly #delayMs: (call: number) => number;
  #seconds = 10;

  constructor(delayMs: number | ((call: number) => number)) {
    this.#delayMs = typeof delayMs === "number" ? () => delayMs : delayMs;
  }

  setTimeout(seconds: number): number {
    this.#seconds = seconds;
    this.keepAlive();
    return seconds;
  }

  keepAlive(): boolean {
    this.calls++;
    this.now += this.#delayMs(this.calls);
    // A host that was reset in the meantime stays reset.
    if (this.now < this.end) this.end = this.now + this.#seconds * 1000;
    return true;
  }
}

function countdown(device: SlowDevice): Countdown {
  return new Countdown(device, () => instant(device.now), 10);
}

Deno.test("a countdown expires on time after the decision, however late the device gets it", () => {
  for (const delay of [0, 20, 100, 101, 700, 3000, 4900]) {
    for (const waited of [0, 50, 500, 5000]) {
      const device = new SlowDevice(delay);
      device.now = waited;
      countdown(device).restart(instant(0), () => false);
      // Correcting the countdown takes one more call, which is as slow.
      // After two such calls less than a second may be left, the shortest time that a device counts.
      const late = Math.max(100, delay) + (2 * delay > 9000 ? 1000 : 0);
      assert.ok(device.end <= 10_000 + late, `${delay} ${waited}: ${device.end}`);
    }
  }
});

Deno.test("a blocking call delays the reset by at most a second, however long it blocks", () => {
  for (const slow of [1, 2, 3]) {
    for (let delay = 0; delay < 10_000; delay += 100) {
      for (const waited of [0, 500, 5000]) {
        const device = new SlowDevice((call) => call === slow ? delay : 150);
        device.now = waited;
        countdown(device).restart(instant(0), () => false);
        const late = Math.max(10_000, waited + delay + 300) + 1150;
        assert.ok(device.end <= late, `call ${slow}, ${delay} ${waited}: ${device.end}`);
      }
    }
  }
});

Deno.test("a keepalive with a limit sets the shorter timeout, also if it is late", () => {
  for (const waited of [0, 50, 500, 3000]) {
    const device = new SlowDevice(0);
    device.now = waited;
    countdown(device).restart(instant(0), () => false, 5);
    assert.ok(device.end > 4000 && device.end <= 5100, `${waited}: ${device.end}`);
  }
});

Deno.test("a decision that is too old is not carried out", () => {
  const device = new SlowDevice(0);
  device.now = 9500;
  countdown(device).restart(instant(0), () => false);
  assert.deepEqual([device.calls, device.end], [0, Infinity]);
});

Deno.test("a slow device keeps its full timeout while its node keeps renewing it", () => {
  const device = new SlowDevice(300);
  const steady = countdown(device);
  for (let turn = 0; turn < 20; turn++) {
    steady.restart(instant(device.now), () => true);
    assert.equal(device.end, device.now + 10_000);
  }
  // The node becomes silent, and later reports in time again.
  steady.restart(instant(device.now), () => false);
  assert.ok(device.end < device.now + 10_000);
  steady.restart(instant(device.now), () => true);
  assert.equal(device.end, device.now + 10_000);
});

Deno.test("orders are visible to everyone who shares their memory", () => {
  const told = new WatchdogOrders();
  const heard = new WatchdogOrders(told.shared);
  assert.equal(heard.await(0, 0), 0);
  told.restart(instant(42));
  assert.deepEqual([heard.await(0, 0), heard.decidedAt, heard.ended], [1, 42, false]);
  assert.equal(heard.limit, Infinity);
  told.end();
  assert.deepEqual([heard.turn, heard.ended], [2, true]);
  told.again(2, instant(50));
  assert.deepEqual([heard.ended, heard.seconds, heard.decidedAt], [false, 2, 50]);
  told.restart(instant(60), 5);
  assert.deepEqual([heard.limit, heard.seconds], [5, 2]);
});

const IPMI = {
  "sys/class/misc/watchdog/dev": "10:130",
  "sys/module/ipmi_watchdog/parameters/action": "reset",
};
const MEI = { "sys/class/watchdog/watchdog0/identity": "iamt_wdt" };
const TCO = {
  "sys/class/watchdog/watchdog1/identity": "iTCO_wdt",
  "sys/class/watchdog/watchdog1/min_timeout": "2",
};

/** Files of a host; links are written as `-> target`. */
type Tree = Readonly<Record<string, string>>;

async function below<T>(tree: Tree, look: (root: string) => T): Promise<T> {
  const root = await Deno.makeTempDir({ prefix: "pentad-watchdog-" });
  try {
    for (const [path, text] of Object.entries(tree)) {
      await Deno.mkdir(`${root}/${path.replace(/\/[^/]*$/, "")}`, { recursive: true });
      if (text.startsWith("-> ")) await Deno.symlink(text.slice(3), `${root}/${path}`);
      else await Deno.writeTextFile(`${root}/${path}`, `${text}\n`);
    }
    return look(root);
  } finally {
    await Deno.remove(root, { recursive: true });
  }
}

function pathsOf(tree: Tree, timeoutMs = 10_000) {
  return below(tree, (root) => watchdogPaths(watchdogsBelow(root), timeoutMs));
}

Deno.test("watchdogPaths() lists the watchdogs that reset the host in time, without opening any", async () => {
  assert.deepEqual(await pathsOf({}), ["/dev/watchdog"], "where nothing is known");
  assert.deepEqual(await pathsOf({ "sys/class/watchdog/watchdog0/identity": "iTCO_wdt" }), [
    ...["/dev/watchdog", "/dev/watchdog0"],
  ]);
  assert.deepEqual(await pathsOf({ ...MEI, ...TCO }), ["/dev/watchdog1"]);
  assert.deepEqual(await pathsOf(MEI), [], "it tells a console, and resets nothing");
  assert.deepEqual(await pathsOf({ ...IPMI, ...TCO }), ["/dev/watchdog", "/dev/watchdog1"]);
  const idle = { "sys/module/ipmi_watchdog/parameters/action": "none" };
  assert.deepEqual(await pathsOf({ ...IPMI, ...idle, ...TCO }), ["/dev/watchdog1"]);
  assert.deepEqual(await pathsOf({ ...MEI, ...TCO }, 1000), [], "its shortest time is too long");
});

Deno.test("watchdogPaths() prefers hardware to the kernel's software timer, in any order", async () => {
  const soft = { "sys/class/watchdog/watchdog0/identity": "Software Watchdog" };
  assert.deepEqual(await pathsOf({ ...soft, ...TCO }), [
    ...["/dev/watchdog1", "/dev/watchdog", "/dev/watchdog0"],
  ]);
  assert.deepEqual(await pathsOf(soft), ["/dev/watchdog", "/dev/watchdog0"]);
});

Deno.test("watchdogsBelow() recognizes softdog when the kernel reports no identity", async () => {
  const virtual = "-> ../../devices/virtual/watchdog/watchdog0";
  const tree = { "sys/class/watchdog/watchdog0": virtual, "sys/module/softdog/refcnt": "0" };
  const identities = (tree: Tree) =>
    below(tree, (root) => watchdogsBelow(root).map(({ identity }) => identity));
  assert.deepEqual(await identities(tree), ["softdog"]);
  const { "sys/module/softdog/refcnt": _, ...other } = tree;
  assert.deepEqual(await identities(other), [null], "another driver without a device of its own");
});

/** A host whose kernel has the module, and on which no other program wants a watchdog. */
const FREE: Tree = {
  "proc/modules": "",
  "proc/sys/kernel/modules_disabled": "0",
  "proc/sys/kernel/osrelease": "6.1.0-9-amd64",
  "lib/modules/6.1.0-9-amd64/modules.dep": "kernel/drivers/watchdog/softdog.ko.xz:",
  "proc/17/comm": "sshd",
};
const WANTS = "etc/systemd/system/multi-user.target.wants";

Deno.test("systemd's drop-ins count in its own order, as on Raspberry Pi OS", async () => {
  const vendor = { "usr/lib/systemd/system.conf.d/40-rpi.conf": "RuntimeWatchdogSec=1m" };
  for (
    const [file, text, isFree] of [
      ["system.conf", "RuntimeWatchdogSec=off", false],
      ["system.conf.d/10-off.conf", "RuntimeWatchdogSec=off", false],
      ["system.conf.d/40-rpi.conf", "", true],
      ["system.conf.d/zz-pentad.conf", "RuntimeWatchdogSec=off", true],
    ] as const
  ) {
    const tree = { ...FREE, ...vendor, [`etc/systemd/${file}`]: text };
    assert.equal(await below(tree, softdogRefusal) === null, isFree, file);
  }
});

Deno.test("softdog is loaded only if no other program holds or needs the watchdog", async () => {
  const refusal = (tree: Tree) => below({ ...FREE, ...tree }, softdogRefusal);
  assert.equal(await refusal({}), null);
  const others: readonly (readonly [Tree, RegExp])[] = [
    [{ "proc/9/comm": "watchdog-mux" }, /"watchdog-mux" is running/],
    [{ "proc/9/comm": "sbd" }, /"sbd" is running/],
    [{ "proc/9/comm": "corosync" }, /"corosync" is running/],
    [{ "proc/9/comm": "pacemakerd" }, /"pacemakerd" is running/],
    [{ "etc/systemd/system.conf": "RuntimeWatchdogSec=20" }, /systemd uses .*=20/],
    [{ "run/systemd/system.conf.d/a.conf": "RuntimeWatchdogSec=1min" }, /systemd uses/],
    [{ "proc/cmdline": "quiet systemd.watchdog_sec=30" }, /systemd uses/],
    // A service that is enabled at boot may start after pentad.
    [{ [`${WANTS}/pve-ha-lrm.service`]: "" }, /"watchdog-mux" starts at boot/],
    [{ "etc/systemd/system/corosync.service.requires/sbd.service": "" }, /"sbd" starts at boot/],
  ];
  for (const [tree, wanted] of others) {
    assert.match(await refusal(tree) ?? "", wanted, JSON.stringify(tree));
  }
  const off = { "etc/systemd/system/watchdog-mux.service": "-> /dev/null" };
  assert.equal(await refusal({ [`${WANTS}/pve-ha-lrm.service`]: "", ...off }), null, "masked");
  assert.equal(await refusal({ "etc/systemd/system.conf": "RuntimeWatchdogSec=off" }), null);
});

Deno.test("whether softdog can be loaded is determined without trying", async () => {
  const refusal = (tree: Tree) => below({ ...FREE, ...tree }, softdogRefusal);
  assert.match(await below({}, softdogRefusal) ?? "", /cannot load modules/);
  assert.match(await refusal({ "run/systemd/container": "lxc" }) ?? "", /container/);
  assert.match(await refusal({ "proc/self/ns/pid": "-> pid:[4026532201]" }) ?? "", /container/);
  assert.equal(await refusal({ "proc/self/ns/pid": "-> pid:[4026531836]" }), null);
  assert.match(
    await refusal({ "proc/sys/kernel/modules_disabled": "1" }) ?? "",
    /any more modules/,
  );
  assert.match(await refusal({ "proc/sys/kernel/osrelease": "6.2" }) ?? "", /no softdog module/);
});
