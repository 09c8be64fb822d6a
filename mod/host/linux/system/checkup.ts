/**
 * Checks everything on this host that a node depends on. It only reads, except for one temporary
 * file that it writes to measure the disk. Values that cannot be determined are null.
 *
 * @module
 */
import type { ResetMeasurement } from "../../../base/platform/watchdog_proof.ts";
import { isClockKept } from "../../ffi/clock_state.ts";
import { infoAt, linkAt } from "../fs/files.ts";
import { freeBytesAt } from "../fs/free_space.ts";
import { readableNames, readableText } from "../fs/readable.ts";
import { type Mount, mountAt, parseMounts } from "../fuse/mountinfo.ts";
import { runPaths } from "../process/run_directory.ts";
import { readMeasurement } from "../watchdog/reset_measurement.ts";
import { isSoftdog, softdogRefusal } from "../watchdog/softdog.ts";
import { softdogFault } from "../watchdog/softdog_action.ts";
import { type WatchdogFacts, watchdogsBelow } from "../watchdog/watchdog_choice.ts";
import { processNames, systemdWatchdog } from "../watchdog/watchdog_claims.ts";
import { hasPmxcfs } from "../fs/pmxcfs.ts";

/**
 * The paths to check. `root` is prepended to all of them: it is "" on a real host, and a directory
 * in tests.
 */
export interface CheckupOptions {
  readonly root: string;
  readonly state: string;
  /** The node's run directory, if it is not the usual one. */
  readonly run?: string | undefined;
  /** Mount point of the configuration tree; null if it is not to be mounted. */
  readonly mount: string | null;
  readonly disks: readonly string[];
  /** Files that must belong to root, and the mode bits that none of them may have. */
  readonly secrets: readonly { readonly path: string; readonly forbidden: number }[];
}

/** A file or directory with its mode and owner. */
export interface ModeFacts {
  readonly path: string;
  readonly mode: number;
  /** Mode bits that the file or directory should not have. */
  readonly forbidden: number;
  readonly owner: number;
}

/** The watchdogs on this host, and what else may use them. */
export interface WatchdogHost {
  readonly watchdogs: readonly WatchdogFacts[];
  /** systemd's `RuntimeWatchdogSec=` setting; null if it is not set. */
  readonly systemdWatchdog: string | null;
  /** Why the kernel's software watchdog (softdog) cannot be loaded; null if it can. */
  readonly softdogRefusal: string | null;
  /** Why the softdog that is loaded may not reset the host; null if it would, or if there is none. */
  readonly softdogFault: string | null;
  /** What `pentad drill watchdog` has measured on this host. */
  readonly measurement: ResetMeasurement | null;
  /** Names of all running processes. */
  readonly processes: ReadonlySet<string>;
  /** True on a Proxmox VE host, which needs its own cluster programs and their watchdog. */
  readonly hasPmxcfs: boolean;
}

/** The results of all checks. */
export interface HostFacts extends WatchdogHost {
  readonly root: boolean;
  readonly fuse: boolean;
  readonly unifiedGroups: boolean;
  readonly pressure: boolean;
  readonly clockKept: boolean | null;
  readonly swap: boolean;
  /** True if the kernel supports a sleep state, and systemd's targets for it are not masked. */
  readonly sleeps: boolean;
  /** The mount that contains the node's files, or will contain them. */
  readonly store: Mount | null;
  readonly freeBytes: number | null;
  /**
   * Duration of the slowest of a few small durable writes to the node's state directory, in
   * ms; null if nothing can be written there.
   */
  readonly syncMs: number | null;
  /** What is mounted at the tree's mount point; null if nothing is. */
  readonly mounted: Mount | null;
  readonly disks: readonly { readonly path: string; readonly isDevice: boolean }[];
  readonly modes: readonly ModeFacts[];
  readonly mtus: ReadonlyMap<string, number>;
}

const SYNCS = 8;
const SYNC_BYTES = 4096;

/** Runs all checks on this host, and returns their results. */
export function hostFacts(ask: CheckupOptions): HostFacts {
  const { root, state, mount } = ask;
  const text = (path: string) => readableText(`${root}${path}`);
  const mounts = parseMounts(text("/proc/self/mountinfo") ?? "");
  const folder = nearestFolder(root, state);
  return {
    root: Deno.uid() === 0,
    fuse: infoAt(`${root}/dev/fuse`) !== null,
    unifiedGroups: text("/sys/fs/cgroup/cgroup.controllers") !== null,
    pressure: text("/proc/pressure/io") !== null,
    clockKept: isClockKept(),
    swap: (text("/proc/swaps") ?? "").trim().split("\n").length > 1,
    sleeps: canSleep(root, text("/sys/power/state") ?? ""),
    ...watchdogHost(root, ask),
    store: holderOf(mounts, folder.slice(root.length) || "/"),
    freeBytes: freeBytesAt(folder),
    syncMs: syncMs(folder),
    mounted: mount === null ? null : mountAt(mounts, mount.replace(/\/+$/, "")),
    disks: ask.disks.map((path) => {
      const info = infoAt(`${root}${path}`);
      return { path, isDevice: info?.isBlockDevice === true || info?.isCharDevice === true };
    }),
    modes: ask.secrets.flatMap(({ path, forbidden }) => modeAt(root, path, forbidden)),
    mtus: mtusBelow(root),
  };
}

/** Runs only the checks that concern watchdogs, which `pentad install` needs. */
export function watchdogHost(
  root: string,
  { state = "/var/lib/pentad", run = "/run/pentad" }: Partial<
    Pick<CheckupOptions, "state" | "run">
  > = {},
): WatchdogHost {
  const watchdogs = watchdogsBelow(root);
  const hasSoftdog = watchdogs.some(({ identity }) => isSoftdog(identity));
  const note = runPaths(`${root}${run}`).softdogNote;
  return {
    watchdogs,
    softdogFault: hasSoftdog ? softdogFault({ root, note }) : null,
    measurement: readMeasurement(state, root),
    systemdWatchdog: systemdWatchdog(root),
    softdogRefusal: softdogRefusal(root),
    processes: processNames(root),
    hasPmxcfs: hasPmxcfs(root),
  };
}

/**
 * True if this host can be suspended. A masked systemd target is a link to /dev/null:
 * systemctl(1).
 */
function canSleep(root: string, states: string): boolean {
  if (!/\b(mem|disk|standby)\b/.test(states)) return false;
  return linkAt(`${root}/etc/systemd/system/sleep.target`) !== "/dev/null" &&
    linkAt(`${root}/etc/systemd/system/suspend.target`) !== "/dev/null";
}

/** Returns the directory at `path`, or the nearest existing one above it. */
function nearestFolder(root: string, path: string): string {
  for (let folder = path; folder !== ""; folder = folder.slice(0, folder.lastIndexOf("/"))) {
    if (infoAt(`${root}${folder}`)?.isDirectory) return `${root}${folder}`;
  }
  return root === "" ? "/" : root;
}

function holderOf(mounts: readonly Mount[], path: string): Mount | null {
  const above = mounts.filter(({ target }) =>
    target === "/" || path === target || path.startsWith(`${target}/`)
  );
  const longest = Math.max(...above.map(({ target }) => target.length));
  return above.findLast(({ target }) => target.length === longest) ?? null;
}

/**
 * Measures the slowest of a few small durable writes to a directory, in ms; null if nothing can be
 * written there.
 */
function syncMs(folder: string): number | null {
  const path = `${folder}/.pentad-check-${Deno.pid}`;
  try {
    using file = Deno.openSync(path, { createNew: true, write: true, mode: 0o600 });
    let slowest = 0;
    for (let at = 0; at < SYNCS; at++) {
      const started = performance.now();
      file.writeSync(new Uint8Array(SYNC_BYTES));
      file.syncDataSync();
      slowest = Math.max(slowest, performance.now() - started);
    }
    return slowest;
  } catch {
    return null;
  } finally {
    try {
      Deno.removeSync(path);
    } catch {
      // If the temporary file cannot be removed, it was never created.
    }
  }
}

function modeAt(root: string, path: string, forbidden: number): ModeFacts[] {
  const info = infoAt(`${root}${path}`);
  if (info === null || info.mode === null) return [];
  return [{ path, mode: info.mode & 0o777, forbidden, owner: info.uid ?? 0 }];
}

function mtusBelow(root: string): ReadonlyMap<string, number> {
  const folder = `${root}/sys/class/net`;
  const found = readableNames(folder).map((name) =>
    [name, Number(readableText(`${folder}/${name}/mtu`) ?? NaN)] as const
  );
  return new Map(found.filter(([, mtu]) => Number.isSafeInteger(mtu)));
}
