/** Which devices are armed, and what the proof of death rests on, for each kind of host. */
import assert from "node:assert/strict";
import {
  creditHardware,
  type ResetMeasurement,
} from "../../../mod/base/platform/watchdog_proof.ts";
import { PROFILE_NAMES, timingOf } from "../../../mod/base/timing.ts";
import { type WatchdogFile, WDIOF_MAGICCLOSE } from "../../../mod/host/ffi/watchdog.ts";
import { OpenWatchdogs } from "../../../mod/host/linux/watchdog/open_watchdogs.ts";
import { armWatchdogs } from "../../../mod/host/linux/watchdog/watchdog_arming.ts";
import type { WatchdogFacts } from "../../../mod/host/linux/watchdog/watchdog_choice.ts";
import type { WatchdogSystem } from "../../../mod/host/linux/watchdog/watchdog_system.ts";

const [TCO, SOFTDOG] = ["iTCO_wdt", "Software Watchdog"];
const NO_REBOOT = "soft_noboot=1";

/** A device as Linux presents it: opening starts it, and it has only one user. */
class Device {
  isOpen = false;
  isRunning = false;
  nowayout = false;
  seconds = 30;

  constructor(readonly identity: string) {}

  get facts(): WatchdogFacts {
    const { identity, isRunning: active, nowayout } = this;
    return { name: identity, identity, active, nowayout, idle: null, minSeconds: null };
  }

  open(): WatchdogFile | null {
    if (this.isOpen) return null;
    this.isOpen = this.isRunning = true;
    const file: Partial<WatchdogFile> = {
      info: () => ({ identity: this.identity, options: WDIOF_MAGICCLOSE }),
      setTimeout: (seconds) => this.seconds = seconds,
      keepAlive: () => true,
      stop: () => {
        this.isRunning = this.nowayout;
        return !this.nowayout;
      },
      close: () => void (this.isOpen = false),
    };
    return file as WatchdogFile;
  }
}

/** A host with Intel's watchdog, on which softdog can be loaded. */
class Host implements WatchdogSystem {
  readonly hardware = new Device(TCO);
  softdog: Device | null = null;
  fault: string | null = null;
  /** The fault that softdog has after pentad has loaded it. */
  faultAfterLoad: string | null = null;
  refusal: string | null = null;
  measured: ResetMeasurement | null = null;
  readonly holder = { isRequired: false, prepare() {}, keep() {} };

  constructor(changes: Partial<Host> = {}) {
    Object.assign(this, changes);
  }

  get #all(): Device[] {
    return this.softdog === null ? [this.hardware] : [this.hardware, this.softdog];
  }

  devices = () => this.#all.map(({ facts }) => facts);
  softdogFault = () => this.fault;
  softdogRefusal = () => this.refusal;
  measurement = () => this.measured;

  loadSoftdog(): Promise<string | null> {
    if (this.refusal === null && this.softdog === null) {
      this.softdog = new Device(SOFTDOG);
      this.fault = this.faultAfterLoad;
    }
    return Promise.resolve(this.refusal);
  }

  unloadSoftdog(): Promise<boolean> {
    if (!this.softdog?.isOpen && !this.softdog?.isRunning) this.softdog = null;
    return Promise.resolve(this.softdog === null);
  }

  /** Returns the basis of the proof or why there is none, and then the devices that count down. */
  async arm({ softdog = true, isProbe = false } = {}): Promise<string> {
    const find = (name: string) => this.#all.find(({ identity }) => identity === name);
    const open = new OpenWatchdogs(({ name }) => find(name)?.open() ?? null);
    const armed = await armWatchdogs({
      softdog,
      isProbe,
      open,
      run: "",
      state: "",
      timeoutMs: 10_000,
      holder: this.holder,
      system: this,
    });
    const running = this.#all.filter(({ isRunning }) => isRunning)
      .map(({ identity, seconds }) => `${identity} ${seconds}`);
    return `${typeof armed === "string" ? armed : armed.proof.basis}: ${running.join(", ")}`;
  }
}

const BOTH = `softdog: ${TCO} 10, ${SOFTDOG} 10`;

function running(identity: string): Device {
  return Object.assign(new Device(identity), { isRunning: true });
}

Deno.test("softdog is armed beside the hardware, also if only the hardware was running", async () => {
  assert.equal(await new Host().arm(), BOTH);
  assert.equal(await new Host({ hardware: running(TCO) }).arm(), BOTH);
  assert.equal(await new Host({ softdog: new Device(SOFTDOG), refusal: "sbd" }).arm(), BOTH);
});

Deno.test("a softdog that is not known to reset the host is replaced, even if it is running", async () => {
  for (const softdog of [new Device(SOFTDOG), running(SOFTDOG)]) {
    const host = new Host({ softdog, fault: NO_REBOOT });
    assert.deepEqual([await host.arm(), host.fault], [BOTH, null]);
  }
});

Deno.test("without a softdog that works, nothing counts, and nothing is left running", async () => {
  const hosts: readonly Partial<Host>[] = [
    { refusal: "no modules" },
    { faultAfterLoad: NO_REBOOT },
    { softdog: running(SOFTDOG), fault: NO_REBOOT, refusal: "built in" },
  ];
  for (const changes of hosts) {
    const host = new Host({ ...changes, hardware: running(TCO) });
    assert.match(await host.arm(), /"iTCO_wdt" alone proves nothing, .*: $/);
    assert.equal(host.softdog === null, changes.refusal === "no modules");
  }
});

Deno.test("a faulty softdog that another program has open stays, and does not count", async () => {
  const softdog = Object.assign(running(SOFTDOG), { isOpen: true });
  assert.match(await new Host({ softdog, fault: NO_REBOOT }).arm(), /^soft_noboot=1, and /);
  assert.match(await new Host({ softdog }).arm(), /^softdog .* in use by another program, and /);
});

Deno.test('with "softdog": false, the hardware gets half the timeout, and a holder', async () => {
  const host = new Host();
  assert.equal(await host.arm({ softdog: false }), `assumed: ${TCO} 5`);
  assert.deepEqual([host.holder.isRequired, host.softdog], [true, null]);
});

Deno.test("hardware alone counts as a drill has measured it", async () => {
  const table: readonly (readonly [Partial<ResetMeasurement>, string, string])[] = [
    [{ resetMs: 9900 }, `measured: ${TCO} 5`, `measured: ${TCO} 5`],
    [{ resetMs: 9900, seconds: 3 }, `measured: ${TCO} 3`, `measured: ${TCO} 3`],
    [{ resetMs: 15_000 }, "none", `assumed: ${TCO} 3`],
    [{ resetMs: 40_000 }, "none", "none"],
    [{ resetMs: null }, "none", "none"],
    [{ resetMs: 5100, identity: "IPMI" }, "none", `assumed: ${TCO} 5`],
    [{ resetMs: 1100, seconds: 1 }, "none", `assumed: ${TCO} 5`],
  ];
  for (const [found, byDefault, ifSoftdogIsOff] of table) {
    const measured = { identity: TCO, seconds: 5, resetMs: null, ...found };
    const arm = async (softdog: boolean) => {
      const outcome = await new Host({ measured, refusal: "no modules" }).arm({ softdog });
      return outcome.endsWith(": ") ? "none" : outcome;
    };
    assert.deepEqual([await arm(true), await arm(false)], [byDefault, ifSoftdogIsOff]);
  }
});

Deno.test("a probe does not start a device that could not be stopped again", async () => {
  const hardware = Object.assign(new Device(TCO), { nowayout: true });
  assert.equal(await new Host({ hardware }).arm({ isProbe: true }), `softdog: ${SOFTDOG} 10`);
  assert.match(await new Host({ hardware, refusal: "no modules" }).arm(), /: $/);
});

Deno.test("hardware that counts resets the host within the time that the other nodes wait", () => {
  for (const { watchdogMs: timeoutMs, petMs } of PROFILE_NAMES.map(timingOf)) {
    for (let seconds = 1; seconds <= 10; seconds++) {
      for (let lateness = 0.9; lateness < 6; lateness += 0.05) {
        const measurement = { identity: TCO, seconds, resetMs: 1000 * seconds * lateness };
        const credit = creditHardware({
          identity: TCO,
          timeoutMs,
          measurement,
          isSoftdogOff: true,
        });
        if ("why" in credit) continue;
        const factor = credit.proof.basis === "assumed" ? Math.max(2, lateness) : lateness;
        assert.ok(1000 * credit.seconds * factor <= timeoutMs, `${seconds} s, ${lateness}`);
        assert.ok(1000 * credit.seconds >= 3 * petMs, "it outlasts two missed keepalives");
      }
    }
  }
});
