/** Evaluates the facts about a host to find out whether it is fit to run a node. Pure. @module */
import { creditHardware, softdogProof } from "../../base/platform/watchdog_proof.ts";
import { FREE_WATCHDOG } from "../../base/platform/systemd_watchdog.ts";
import { formatBytes } from "../../base/size.ts";
import { type ProfileName, timingOf } from "../../base/timing.ts";
import type { HostFacts, ModeFacts, WatchdogHost } from "../../host/linux/system/checkup.ts";
import { isSoftdog, SOFTDOG_FORBIDDEN } from "../../host/linux/watchdog/softdog.ts";
import type { WatchdogFacts } from "../../host/linux/watchdog/watchdog_choice.ts";
import { WATCHDOG_HOLDERS } from "../../host/linux/watchdog/watchdog_claims.ts";
import { type Finding, ill, well } from "./finding.ts";
import { isPmxcfsFolder } from "../../host/linux/fs/pmxcfs.ts";
import {
  ADOPT_HINT,
  PROXMOX_MOUNT,
  PROXMOX_MOUNT_FIX,
  SERVED_MOUNT_FIX,
} from "../../base/problem/proxmox_host.ts";

/**
 * The settings and other information that the findings depend on, besides the facts about the host.
 */
export interface HostMeans {
  readonly state: string;
  readonly mount: string | null;
  readonly watchdog: "auto" | "process" | "none";
  /** True if pentad may load the kernel's software watchdog. */
  readonly softdog: boolean;
  /**
   * True if a pentad daemon is running on this host. In that case, a watchdog or mount point that
   * is in use is assumed to belong to the daemon, not to another program.
   */
  readonly daemon: boolean;
  /** True if pentad serves Proxmox VE, whose programs then have findings of their own. */
  readonly proxmox?: boolean;
  /** The cluster's timing profile; default `standard`. */
  readonly profile?: ProfileName | undefined;
}

type WatchdogMeans = Pick<HostMeans, "watchdog" | "softdog" | "daemon" | "proxmox" | "profile">;

const GIB = 1024 ** 3;
/**
 * Warning threshold for free space: with less than this, a database of the maximum size would not
 * fit together with its history and backups.
 */
const FREE_WARN_BYTES = 2 * GIB;
/** Free space below which the check fails: the next snapshot might not fit. */
const FREE_FAIL_BYTES = GIB / 4;
/**
 * Warning threshold for the duration of a disk sync: slow syncs delay every commit, which has to
 * wait for a sync on two nodes.
 */
const SYNC_WARN_MS = 50;
/**
 * Failure threshold for the duration of a disk sync: this is as long as five heartbeat intervals in
 * the fast profile.
 */
const SYNC_FAIL_MS = 1000;
/**
 * File systems that lose their contents on reboot, including a database with changes that the node
 * has already acknowledged.
 */
const VOLATILE = ["tmpfs", "ramfs", "devtmpfs"];
/**
 * File systems on which the locks and shared memory of SQLite's WAL do not work:
 * sqlite.org/wal.html.
 */
const REMOTE = /^(nfs|nfs4|cifs|smb3|9p|ceph|glusterfs|fuse(\..*)?)$/;
/** Process names of other cluster programs, as /proc/PID/comm shows them. */
const OTHER_CLUSTERS = ["corosync", "pmxcfs", "pacemakerd", "sbd"];
/** The ones among them without which a Proxmox VE host does not work. */
const PROXMOX_PROGRAMS = ["corosync", "pmxcfs"];
const WITHOUT_WATCHDOG = "pentad adopt /etc/pve takes it over safely; to keep Proxmox VE's HA " +
  "manager instead, give this node a fence device: pentad node fence-device add";
const SOFTWARE = "softdog, a software watchdog, which may fail when the kernel hangs";

const PROOF = "the proof of this host's death rests on";
const MEASURE = "drain this node, and measure its hardware watchdog with pentad drill watchdog";
const REPLACE_SOFTDOG =
  "pentad loads softdog again before it relies on it; if this warning stays, " +
  "remove softdog's parameters from /etc/modprobe.d and the kernel's command line, and reboot";
/**
 * The driver of a hardware watchdog must be loaded at boot, before softdog: otherwise /dev/watchdog
 * is already taken, in which case the IPMI driver fails to load.
 */
const HARDWARE =
  "a hardware watchdog beside it resets a frozen kernel too: add its driver (or ipmi_watchdog) to " +
  "/etc/modules-load.d and reboot; if modprobe -c shows it as blacklisted, as on Ubuntu, run " +
  "systemctl edit pentad, and add ExecStartPre=-modprobe DRIVER to [Service] instead";
/** The kernel of Proxmox VE blacklists these drivers, so /etc/modules-load.d has no effect. */
const PROXMOX_HARDWARE =
  "a hardware watchdog beside it resets a frozen kernel too: name its driver as " +
  "WATCHDOG_MODULE in /etc/default/pve-ha-manager, and reboot";

/** All findings, in the order in which an administrator would fix them. */
export function hostFindings(facts: HostFacts, means: HostMeans): Finding[] {
  return [
    ofUser(facts),
    ...ofKernel(facts, means),
    watchdogFinding(facts, means),
    ofClock(facts),
    ...ofSleep(facts),
    ...ofStore(facts, means),
    ...ofModes(facts.modes),
    ...ofMount(facts, means),
    ofOthers(facts, means),
    ...facts.disks.map(ofDisk),
  ];
}

function ofUser({ root }: HostFacts): Finding {
  return root
    ? well("user", "this check is running as root")
    : ill("warn", "user", "some checks require root privileges", "run the command as root");
}

function ofKernel({ fuse, unifiedGroups, pressure }: HostFacts, { mount }: HostMeans): Finding[] {
  const found: Finding[] = [];
  if (mount !== null) {
    found.push(
      fuse ? well("fuse", "/dev/fuse exists") : ill(
        "fail",
        "fuse",
        "there is no /dev/fuse: the configuration cannot be mounted",
        'run modprobe fuse, or set "mount": "off" in the settings',
      ),
    );
  }
  found.push(
    unifiedGroups ? well("cgroup", "cgroup v2 is in use") : ill(
      "warn",
      "cgroup",
      "cgroup v2 is not in use: pentad cannot track a resource's processes as reliably",
      "boot with systemd.unified_cgroup_hierarchy=1",
    ),
    pressure ? well("pressure", "the kernel measures I/O pressure") : ill(
      "warn",
      "pressure",
      "/proc/pressure is missing: pentad estimates the I/O load of this node from iowait",
      "boot with psi=1",
    ),
  );
  return found;
}

/**
 * Checks which watchdog would reset this host if it hung. Without a watchdog, the other nodes
 * cannot conclude from a timeout that the host is dead.
 */
export function watchdogFinding(facts: WatchdogHost, means: WatchdogMeans): Finding {
  const { watchdog, softdog, daemon, proxmox } = means;
  const { watchdogs, systemdWatchdog, processes } = facts;
  const name = "watchdog";
  if (systemdWatchdog !== null) {
    const what = `systemd is using the watchdog: RuntimeWatchdogSec=${systemdWatchdog}`;
    return ill("fail", name, what, FREE_WATCHDOG);
  }
  const holder = WATCHDOG_HOLDERS.find((each) => processes.has(each));
  if (holder !== undefined) {
    // Stopping watchdog-mux resets the host if Proxmox VE's HA manager is using it.
    const onProxmox = proxmox && holder === "watchdog-mux"
      ? "run pentad install"
      : WITHOUT_WATCHDOG;
    const fix = facts.hasPmxcfs ? onProxmox : `stop and disable ${holder}`;
    return ill("fail", name, `"${holder}" is using the watchdog`, fix);
  }
  if (watchdog !== "auto") {
    const what =
      `"watchdog" is "${watchdog}" in the settings: nothing resets this host if it hangs`;
    return ill("warn", name, what, 'set "watchdog": "auto" in the settings');
  }
  // Choose as the daemon does: take the first hardware watchdog that is able to reset the host.
  const fit = watchdogs.filter(({ idle }) => idle === null);
  const first = fit.find(({ identity }) => !isSoftdog(identity)) ?? fit[0] ?? watchdogs[0];
  if (first === undefined) {
    const [manager = null] = rivalsOf(facts);
    return noWatchdog(softdog ? facts.softdogRefusal : SOFTDOG_FORBIDDEN, softdog ? manager : null);
  }
  if (first.active === true && !daemon) {
    const fix = "find it (fuser -v /dev/watchdog*), and stop it";
    return ill("fail", name, `${first.name} is in use by another program`, fix);
  }
  const identity = first.identity ?? first.name;
  if (first.idle !== null) {
    const instead = softdog && facts.softdogRefusal === null
      ? `; pentad will load ${SOFTWARE}`
      : "";
    const what = `${first.name} is "${identity}": ${first.idle}${instead}`;
    const fix = identity === "IPMI"
      ? 'add "options ipmi_watchdog action=reset" to a file in /etc/modprobe.d, and reload the module'
      : "load the driver for the board's watchdog, or softdog";
    return ill("warn", name, what, fix);
  }
  const proof = judgeProof(facts, means, first);
  const endless = [first, ...fit.filter((each) => isSoftdog(each.identity))]
    .find(({ nowayout }) => nowayout);
  if (endless === undefined) return proof;
  const what = `${endless.name} cannot be stopped (nowayout): it resets this host soon after ` +
    `pentad stops, even after a clean shutdown; ${proof.what}`;
  const fix = "load its driver with nowayout=0";
  return ill("warn", name, what, proof.level === "ok" ? fix : `${fix}; ${proof.fix}`);
}

/** Says what the proof of death rests on. `best` is the hardware watchdog, or else softdog. */
function judgeProof(facts: WatchdogHost, means: WatchdogMeans, best: WatchdogFacts): Finding {
  const name = "watchdog";
  const identity = best.identity ?? best.name;
  const noSoftdog = whyNoSoftdog(facts, means);
  if (isSoftdog(identity)) {
    const hardware = facts.hasPmxcfs ? PROXMOX_HARDWARE : HARDWARE;
    if (noSoftdog === null) return ill("warn", name, `${PROOF} ${SOFTWARE}`, hardware);
    return ill(
      "warn",
      name,
      `silence does not prove this host's death: ${noSoftdog}`,
      REPLACE_SOFTDOG,
    );
  }
  if (noSoftdog === null) return well(name, `${PROOF} ${softdogProof(identity).text}`);

  const credit = creditHardware({
    identity,
    timeoutMs: timingOf(means.profile ?? "standard").watchdogMs,
    measurement: facts.measurement,
    isSoftdogOff: !means.softdog,
  });
  const useSoftdog = means.softdog
    ? (facts.softdogFault === null ? "remove what keeps softdog from loading" : REPLACE_SOFTDOG)
    : 'remove "softdog": false from the settings';
  const fix = `${useSoftdog}; or ${MEASURE}`;
  if ("why" in credit) {
    const what = `silence does not prove this host's death: ${noSoftdog}, and ${credit.why}`;
    return ill("warn", name, what, fix);
  }
  const what = `${PROOF} ${credit.proof.text}`;
  return credit.proof.basis === "measured" ? well(name, what) : ill("warn", name, what, fix);
}

/** Returns why the daemon has no softdog that works, or will have none; null if it has or will. */
function whyNoSoftdog(facts: WatchdogHost, { softdog, daemon }: WatchdogMeans): string | null {
  const refusal = softdog ? facts.softdogRefusal : SOFTDOG_FORBIDDEN;
  const loaded = facts.watchdogs.find(({ identity }) => isSoftdog(identity));
  if (loaded === undefined) return refusal;
  if (loaded.active === true && !daemon) return "another program is using softdog";
  return facts.softdogFault;
}

/**
 * Returns the finding for a host without a watchdog. `manager` names any other cluster manager that
 * is running on the host; pentad does not load a watchdog driver until that manager has stopped.
 */
function noWatchdog(refusal: string | null, manager: string | null): Finding {
  if (refusal === null) {
    return ill(
      "warn",
      "watchdog",
      `there is no watchdog yet; pentad will load ${SOFTWARE}`,
      HARDWARE,
    );
  }
  const what =
    `there is no watchdog (${refusal}): if this node dies, its resources stay down until an ` +
    `administrator confirms that it is dead`;
  const fix = manager === null
    ? "load the driver for the board's watchdog, or add one to the virtual machine (i6300esb); " +
      "without a watchdog, run pentad node confirm-dead NAME after a node failure"
    : `once ${manager} has stopped, pentad checks for a watchdog again within a minute`;
  return ill("warn", "watchdog", what, fix);
}

function ofClock({ clockKept }: HostFacts): Finding {
  if (clockKept === true) return well("clock", "the clock is synchronized");
  const what = clockKept === null
    ? "the kernel does not report whether the clock is synchronized"
    : "the clock is not synchronized: event and history timestamps will differ between nodes";
  return ill(
    "warn",
    "clock",
    what,
    "install chrony, or run systemctl enable --now systemd-timesyncd",
  );
}

function ofSleep({ swap, sleeps }: HostFacts): Finding[] {
  return [
    swap
      ? ill(
        "warn",
        "swap",
        "swap is enabled: if the daemon is swapped out, its heartbeats will be late",
        "run swapoff -a, or run pentad under its systemd unit, which keeps it out of swap " +
          "(MemorySwapMax=0)",
      )
      : well("swap", "there is no swap"),
    sleeps
      ? ill(
        "warn",
        "sleep",
        "this host can be suspended, and the other nodes then consider it dead",
        "run systemctl mask sleep.target suspend.target hibernate.target hybrid-sleep.target",
      )
      : well("sleep", "this host cannot be suspended"),
  ];
}

function ofStore({ store, freeBytes, syncMs }: HostFacts, { state }: HostMeans): Finding[] {
  const found: Finding[] = [];
  const type = store?.type ?? "unknown";
  const moved = `set "state" in the settings to a directory on a local disk`;
  if (VOLATILE.includes(type)) {
    found.push(
      ill("fail", "file-system", `"${state}" is in memory (${type}): it is lost on reboot`, moved),
    );
  } else if (REMOTE.test(type)) {
    found.push(
      ill("fail", "file-system", `"${state}" is on "${type}", not on a local disk`, moved),
    );
  } else found.push(well("file-system", `"${state}" is on ${type}`));
  if (freeBytes !== null) {
    const what = `${formatBytes(freeBytes)} of free space for "${state}"`;
    const level = freeBytes < FREE_FAIL_BYTES
      ? "fail"
      : freeBytes < FREE_WARN_BYTES
      ? "warn"
      : "ok";
    const fix = 'free some space, or reduce "history" and "backup" in the settings';
    found.push(level === "ok" ? well("space", what) : ill(level, "space", what, fix));
  }
  if (syncMs !== null) {
    const what = `the slowest durable write took ${syncMs.toFixed(1)} ms`;
    const level = syncMs > SYNC_FAIL_MS ? "fail" : syncMs > SYNC_WARN_MS ? "warn" : "ok";
    const fix =
      "check what else is writing to that disk (iostat -x 1), or move the state directory to " +
      "another disk";
    found.push(level === "ok" ? well("latency", what) : ill(level, "latency", what, fix));
  }
  return found;
}

function ofModes(modes: readonly ModeFacts[]): Finding[] {
  const bad = modes.flatMap(({ path, mode, forbidden, owner }): Finding[] => {
    const octal = mode.toString(8).padStart(4, "0");
    if (owner !== 0) {
      return [
        ill("fail", "modes", `"${path}" belongs to user ${owner}`, `run chown root: "${path}"`),
      ];
    }
    if ((mode & forbidden) === 0) return [];
    const right = (mode & ~forbidden).toString(8).padStart(4, "0");
    return [ill("fail", "modes", `"${path}" has mode ${octal}`, `run chmod ${right} "${path}"`)];
  });
  return bad.length > 0
    ? bad
    : [well("modes", `only root has access to the ${modes.length} private files`)];
}

function ofMount({ mounted, hasPmxcfs }: HostFacts, means: HostMeans): Finding[] {
  const { mount, daemon, proxmox = false } = means;
  if (mount === null) return [];
  if (hasPmxcfs && isPmxcfsFolder(mount) && !proxmox) {
    return [ill("fail", "mount", PROXMOX_MOUNT, PROXMOX_MOUNT_FIX)];
  }
  if (proxmox && (mounted?.type !== "fuse.pentad" || !daemon)) {
    const isOnlyStopped = !daemon && (mounted === null || mounted.type === "fuse.pentad");
    const fix = isOnlyStopped ? "run systemctl start pentad" : SERVED_MOUNT_FIX;
    return [ill("fail", "mount", `pentad does not serve "${mount}"`, fix)];
  }
  if (mounted === null) return [well("mount", `nothing is mounted on "${mount}" yet`)];
  const { type, source } = mounted;
  if (type === "fuse.pentad" && daemon) {
    return [well("mount", `the configuration is mounted on "${mount}"`)];
  }
  const what = `"${type}" from "${source}" is mounted on "${mount}"`;
  const fix = type === "fuse.pentad"
    ? `its daemon is no longer running: start it, or run umount -l "${mount}"`
    : `unmount it, or set "mount" in the settings to another directory`;
  return [ill("fail", "mount", what, fix)];
}

/** The running programs of other cluster managers that have to stop before pentad takes over. */
function rivalsOf({ processes, hasPmxcfs }: WatchdogHost): readonly string[] {
  const running = OTHER_CLUSTERS.filter((name) => processes.has(name));
  return hasPmxcfs ? running.filter((name) => !PROXMOX_PROGRAMS.includes(name)) : running;
}

function ofOthers(facts: HostFacts, { proxmox = false }: HostMeans): Finding {
  const there = rivalsOf(facts);
  if (there.length === 0 && facts.hasPmxcfs && !proxmox) {
    const what = "this is a Proxmox VE host: beside pmxcfs, pentad cannot take over its guests";
    return ill("warn", "others", what, `leave them to Proxmox VE's HA manager, or ${ADOPT_HINT}`);
  }
  if (there.length === 0) return well("others", "no other cluster manager is running here");
  const what = `found ${there.join(", ")}: two cluster managers would both start the same services`;
  const fix =
    "run pentad adopt to take over running services; if there are none, stop and disable " +
    there.join(", ");
  return ill("fail", "others", what, fix);
}

function ofDisk({ path, isDevice }: HostFacts["disks"][number]): Finding {
  return isDevice
    ? well(
      "disk",
      `"${path}" is a device; to test whether it supports fencing, run pentad storage check`,
    )
    : ill("fail", "disk", `"${path}" is not a device on this host`, "see ls -l /dev/disk/by-id");
}
