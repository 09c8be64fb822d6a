/**
 * Gives `pentad status` the failures of `findings.ts`. Those checks wait for disks, so another process
 * runs them; and since that is costly, mostly after the host has changed.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { findSelfCommand } from "../../host/linux/data/worker_command.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import type { ProxmoxHostFault } from "../../node/view.ts";
import { PACKAGES_FILE, PERL_FOLDER, SIGNALS, UNITS_FOLDER } from "./paths.ts";

export const FAULT_LOOK_MS: Millis = 4000;
/** Limits on the age of a result, for changes that leave {@link WATCHED} as it is. */
export const RECHECK_MS = { healthy: 900_000, faulty: 60_000 } as const;
/** How long the units may take to start, after a boot or during an adoption. */
export const START_MS: Millis = 300_000;

const UNITS = ["corosync", "pve-cluster", "pve-ha-crm", "pve-ha-lrm", "watchdog-mux"];
/** A change to one of these starts a check. systemd renews a unit's link with each start. */
const WATCHED: readonly string[] = [
  PACKAGES_FILE,
  ...["", "/API2", "/QemuServer", "/Storage/Custom"].map((name) => `${PERL_FOLDER}/PVE${name}`),
  "/etc/ssh/sshd_config.d",
  UNITS_FOLDER,
  // Each daemon-reload renews this directory, and each repair includes one.
  "/run/systemd/generator",
  ...UNITS.map((unit) => `/run/systemd/units/invocation:${unit}.service`),
];

/** How the watch reaches its host. */
export interface HostProbe {
  /** Returns a text that changes with the file; null if there is none. */
  stamp(path: string): Promise<string | null>;
  check(): Promise<readonly ProxmoxHostFault[]>;
}

export const LOCAL_PROBE: HostProbe = {
  stamp: (path) =>
    offThread(path, Deno.lstat).then(({ ino, mtime }) => `${ino} ${mtime?.getTime()}`, () => null),
  async check() {
    const command = ["nice", ...findSelfCommand(), "proxmox-faults"];
    return JSON.parse((await resultOf(command, { limitMs: 300_000, bytesMax: 65_536 })).out);
  },
};

export class FaultWatch {
  readonly #probe: HostProbe;
  readonly #onFault: (fault: ProxmoxHostFault) => void;
  #faults: readonly ProxmoxHostFault[] = [];
  #firstLookAt: Millis | null = null;
  #hasStarted = false;
  #stamps = "";
  #dueAt: Millis = 0;
  #isLooking = false;

  /** `onFault` is called once for each new fault. */
  constructor(probe: HostProbe, onFault: (fault: ProxmoxHostFault) => void) {
    this.#probe = probe;
    this.#onFault = onFault;
  }

  get faults(): readonly ProxmoxHostFault[] {
    return this.#faults;
  }

  /** Checks the host if that is due. Never rejects. */
  async look(now: Millis): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      if (await this.#isDue(now)) await this.#check(now);
    } catch {
      this.#dueAt = now + RECHECK_MS.faulty;
    }
    this.#isLooking = false;
  }

  async #isDue(now: Millis): Promise<boolean> {
    this.#firstLookAt ??= now;
    this.#hasStarted ||= now - this.#firstLookAt >= START_MS ||
      await this.#probe.stamp(SIGNALS.ready) !== null;
    if (!this.#hasStarted) return false;
    let stamps = "";
    // deno-lint-ignore no-await-in-loop -- a disk that hangs must take only one of the few threads
    for (const path of WATCHED) stamps += `${await this.#probe.stamp(path)}\n`;
    if (stamps === this.#stamps) return now >= this.#dueAt;
    // The check waits for quiet. A unit that keeps restarting must not put that off for ever.
    const isOverdue = this.#stamps !== "" && now >= this.#dueAt + RECHECK_MS.faulty;
    this.#dueAt = this.#stamps === "" ? now : Math.min(this.#dueAt, now);
    this.#stamps = stamps;
    return isOverdue;
  }

  async #check(now: Millis): Promise<void> {
    const known = new Set(this.#faults.map(({ what }) => what));
    this.#faults = await this.#probe.check();
    this.#dueAt = now + (this.#faults.length === 0 ? RECHECK_MS.healthy : RECHECK_MS.faulty);
    for (const fault of this.#faults) if (!known.has(fault.what)) this.#onFault(fault);
  }
}
