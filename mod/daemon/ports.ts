/** The Linux implementations of everything that a member needs from its host. @module */
import type { Settings } from "../base/settings.ts";
import { STATE_FILES } from "../base/stored/state_files.ts";
import { findStem } from "../base/stored/stored_file.ts";
import type { Ports, WatchdogPort } from "../host/ports.ts";
import { linuxClock } from "../host/linux/system/clock.ts";
import { linuxDatabase } from "../host/linux/database/port.ts";
import { HISTORY_LIMITS, type HistoryLimits } from "../host/linux/database/history.ts";
import { DiskProcessPort } from "../host/linux/disk/port.ts";
import { CheckedFencePort } from "./checked_fence_port.ts";
import { LinuxCheckPort } from "../host/linux/checks/port.ts";
import { LinuxFencePort } from "../host/linux/process/fence_agent.ts";
import { Keeper } from "../host/linux/keeper/client.ts";
import { readStat } from "../host/linux/process/proc.ts";
import { LinuxGatePort } from "../host/linux/gate/port.ts";
import { LinuxGuestPort } from "../host/linux/system/guest.ts";
import { LinuxBootNotes } from "../host/linux/fs/boot_notes.ts";
import type { FreeSpace } from "../host/linux/fs/free_space.ts";
import { LinuxInspectionPort } from "../host/linux/fs/inspection.ts";
import { LinuxLoadPort } from "../host/linux/system/load.ts";
import { ResourceMeter } from "../host/linux/process/usage.ts";
import { LinuxProcessPort } from "../host/linux/process/port.ts";
import { linuxRandom } from "../host/linux/system/random.ts";
import { linuxTcp } from "../host/linux/net/tcp.ts";
import { linuxUdp } from "../host/linux/net/udp.ts";
import { LinuxAddressPort } from "../host/linux/net/virtual_address.ts";
import { WitnessPlaces } from "./disks/witness_places.ts";
import { DeviceWatchdogPort } from "../host/linux/watchdog/port.ts";
import { ProcessWatchdogPort } from "../host/linux/keeper/software_watchdog.ts";

const MEGABYTE = 1024 * 1024;
const NONE_WANTED = 'the settings say "watchdog": "none"';
const DAY_SECONDS = 24 * 60 * 60;

/** The node's interfaces to this host (its ports), and a way to release them. */
export interface HostPorts extends Ports {
  readonly process: LinuxProcessPort;
  /** Opens witnesses that are not disks. */
  readonly places: WitnessPlaces;
  /** Calls `listener` when the keeper is lost; another one is started immediately. */
  onKeeperLost(listener: (why: string) => void): void;
  /**
   * Releases all ports, and resolves when that is done. Resources keep running under the keeper.
   */
  close(): Promise<void>;
}

/** Opens what a member needs from its host. */
export function linuxPorts(
  settings: Settings,
  selfCommand: readonly string[],
  space: FreeSpace,
): HostPorts {
  const keeper = new Keeper({ selfCommand, runDirectory: settings.run });
  const daemon = { pid: Deno.pid, start: readStat(Deno.pid)?.start ?? 0 };
  if (settings.mount !== "off") {
    keeper.onConnect(() => [{ verb: "mount", daemon, target: settings.mount }]);
  }
  const process = new LinuxProcessPort(keeper);
  const memory = `${settings.state}/${findStem(STATE_FILES.witnessRevisions)}`;
  const processes = new DiskProcessPort({ selfCommand, memory });
  const places = new WitnessPlaces(processes, memory);
  // A member's database is always created before its identity file, so a missing database has been
  // lost, and must not be silently recreated.
  const options = { limits: historyLimits(settings), mustExist: true };
  const database = linuxDatabase(settings.state, options);
  const watchdog = watchdogOf(settings, keeper);
  const address = new LinuxAddressPort();
  return {
    clock: linuxClock(),
    random: linuxRandom(),
    udp: linuxUdp(),
    tcp: linuxTcp(),
    load: new LinuxLoadPort(space, {
      ...{ proc: "/proc", processors: navigator.hardwareConcurrency },
      meter: ResourceMeter.of(keeper.token),
    }),
    watchdog,
    database,
    disk: places,
    places,
    process,
    address,
    gate: new LinuxGatePort(settings.run, () => keeper.needsGates = true),
    guest: new LinuxGuestPort(settings.run),
    inspection: new LinuxInspectionPort(settings.run),
    fence: new CheckedFencePort(new LinuxFencePort()),
    check: new LinuxCheckPort(),
    notes: new LinuxBootNotes(settings.run),
    onKeeperLost: (listener) => keeper.onLost(listener),
    close: async () => {
      process.close();
      address.close();
      await keeper.flushed();
      keeper.close();
      const settled = watchdog instanceof DeviceWatchdogPort ? watchdog.settled() : null;
      places.close();
      await Promise.all([processes.close(), database.settled(), settled]);
    },
  };
}

/** Returns the history limits that the settings define. */
export function historyLimits({ history }: Settings): HistoryLimits {
  const { megabytes, days } = history;
  return {
    ...HISTORY_LIMITS,
    ...{ bytes: megabytes * MEGABYTE, seconds: days * DAY_SECONDS },
  };
}

function watchdogOf({ watchdog, softdog, state }: Settings, keeper: Keeper): WatchdogPort {
  switch (watchdog) {
    case "auto":
      return new DeviceWatchdogPort({ softdog, state, run: keeper.runDirectory });
    case "process":
      return new ProcessWatchdogPort(keeper);
    case "none":
      return { open: findNone, probe: findNone, mayBeRunning: () => false };
  }
}

function findNone(_timeoutMs: number, done: (none: null, why: string) => void): void {
  queueMicrotask(() => done(null, NONE_WANTED));
}
