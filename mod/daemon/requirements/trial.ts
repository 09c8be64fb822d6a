/** Tries what this host can do. Only the loaded modules remain of it. @module */
import { isFilePath, isToBeMade, volumeIn } from "../../base/cluster/disk_place.ts";
import { FIND_FIREWALL, parseFirewall } from "../../base/platform/firewall.ts";
import {
  FREE_WATCHDOG,
  parseWatchdogTimeout,
  SHOW_WATCHDOG,
} from "../../base/platform/systemd_watchdog.ts";
import type { Trial, TrialFinding, TrialReport, VolumeReport } from "../../base/platform/trial.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { readableNames, readableValue } from "../../host/linux/fs/readable.ts";
import { probePort } from "../../host/linux/net/port_probe.ts";
import { findPoolObstacle } from "../../host/linux/pool/device_mapper.ts";
import { within } from "../../host/waiting.ts";
import { listFasterPlaces } from "../copies/host/faster_place.ts";
import { run } from "../copies/programs.ts";
import { loadModule } from "../copies/setup.ts";
import {
  deleteVolume,
  exceedsPool,
  findNearest,
  makeVolume,
  openVolume,
  PlaceFullError,
  planVolume,
} from "../copies/volumes.ts";

/** No disk can have these names. The first is never created, so a leftover does not fail the plan. */
const [PLANNED, TRIED] = [".planned", ".trial"];
const TRIED_BYTES = 1024 ** 2;
/** Advice must not make the whole report late. */
const SEARCH_MS = 2000;

const SELINUX: TrialFinding = {
  key: "selinux",
  what: "SELinux is enforcing, and may keep DRBD from calling pentad, " +
    "which would freeze the disk when the other host fails",
  remedy: "make it permissive, with setenforce 0 and in /etc/selinux/config",
};
const UNSTABLE_WRITES: TrialFinding = {
  key: "stable-writes",
  what:
    "the kernel lets data change while DRBD sends it (queue/stable_writes is 0), so copies can come to differ",
  remedy: "upgrade the kernel, and then compare the copies with pentad disk verify NAME",
  isMinor: true,
};

/** All trials use the same volume. */
let lastVolume: Promise<VolumeReport | null> = Promise.resolve(null);

export async function runTrial({ module, volume, watchdog, targets }: Trial): Promise<TrialReport> {
  const [states, firewall, ofModule, place, ofWatchdog, poolObstacle] = await Promise.all([
    Promise.all(targets.map(({ host, port }) => probePort(host, port))),
    targets.length === 0 ? null : readOutput("sh", "-c", FIND_FIREWALL).then(parseFirewall),
    module ? tryModule() : [],
    volume === null ? null : lastVolume = lastVolume.then(() => tryPlace(volume)),
    watchdog ? askAboutWatchdog() : [],
    module ? findPoolObstacle() : null,
  ]);
  const findings = [...ofModule, ...place?.findings ?? [], ...ofWatchdog];
  return { ...place, states, firewall, findings, ...module && { poolObstacle } };
}

async function tryModule(): Promise<TrialFinding[]> {
  const lack = await loadModule();
  // A device gets its flags when a volume is attached to it.
  const isUnstable = readableNames("/sys/block").some((name) =>
    name.startsWith("drbd") && readableValue(`/sys/block/${name}/size`) !== "0" &&
    readableValue(`/sys/block/${name}/queue/stable_writes`) === "0"
  );
  return [
    ...lack === null ? [] : [lack],
    ...readableValue("/sys/fs/selinux/enforce") === "1" ? [SELINUX] : [],
    ...isUnstable ? [UNSTABLE_WRITES] : [],
  ];
}

async function tryPlace({ from, size }: NonNullable<Trial["volume"]>): Promise<VolumeReport> {
  const planned = isToBeMade(from) &&
    await planVolume(PLANNED, from, { size, begun: "" }).catch((error: Error) => error);
  if (planned instanceof PlaceFullError) return { findings: [], roomBytes: planned.roomBytes };
  // The plan of the real volume reports what is wrong.
  if (typeof planned !== "string") return { findings: [] };

  const findings = await tryVolume(planned, from);
  if (!isFilePath(planned)) {
    return await exceedsPool(from, size) ? { findings, exceedsPool: true } : { findings };
  }

  const fasterPlaces = await within(SEARCH_MS, listFasterPlaces().catch(() => []));
  return { findings, fasterPlaces: fasterPlaces ?? [] };
}

async function tryVolume(planned: string, from: string): Promise<TrialFinding[]> {
  const home = planned.slice(0, planned.lastIndexOf("/"));
  const remedy = "choose a volume group or another directory for the disk, with --place";
  try {
    const folder = isFilePath(planned) ? await findNearest(planned) : null;
    const path = volumeIn(folder ?? home.slice("/dev/".length), TRIED);
    await makeVolume(path, TRIED_BYTES, from).then(() => openVolume(path)).finally(() =>
      deleteVolume(path)
    );
    const type = folder === null ? "" : (await readOutput("stat", "-fc", "%T", folder)).trim();
    const what =
      `${home} is on ${type}, which reserves no room for a file, so a disk there fails when it fills up`;
    return /^(zfs|btrfs|bcachefs)$/.test(type)
      ? [{ key: "volume", what, remedy, isMinor: true }]
      : [];
  } catch (error) {
    return [{
      key: "volume",
      what: `a trial volume in ${home} fails (${messageOf(error)})`,
      remedy,
    }];
  }
}

async function askAboutWatchdog(): Promise<TrialFinding[]> {
  const timeout = parseWatchdogTimeout(await readOutput(...SHOW_WATCHDOG));
  const what =
    `systemd holds the watchdog (RuntimeWatchdogSec=${timeout}), so nobody could take over from this host`;
  return timeout === null ? [] : [{ key: "watchdog", what, remedy: FREE_WATCHDOG }];
}

/** A program that is missing or hangs has found nothing. */
function readOutput(...command: readonly string[]): Promise<string> {
  return run(...command).then(({ output }) => output, () => "");
}
