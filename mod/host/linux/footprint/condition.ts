/** What is wrong with a running service or with its observation, although its unit is active. @module */
import { reportGap } from "../../../base/requirements/classify.ts";
import type { DiskUsage, Outline } from "../../../base/requirements/inspector_calls.ts";
import { RUNS_REPLACED_CODE } from "../../../base/requirements/replaced_code.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { readProcessFile } from "../data/processes.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { listCommandLines } from "./configuration.ts";
import type { Observer } from "./observer.ts";
import type { Sample } from "./sample.ts";
import { listPids, locateControlGroup, measureAgeMs, nameUnit, sharesHostMounts } from "./units.ts";

const FULL_PERCENT = 90;
const GIB = 1024 ** 3;
/** The host's uptime comes in whole seconds. */
const SLACK_MS = 1000;
const MOUNTING = /mount|\b(docker|podman|runc|crun|lxc|nspawn|netns)\b/;

export function measureDisk({ root }: Outline): DiskUsage | null {
  const found = root !== null && mountAt(readMounts(), root) !== null ? capacitySync(root) : null;
  return found && {
    size_bytes: found.bytes,
    free_bytes: found.availableBytes,
    inodes: found.inodes,
    free_inodes: found.freeInodes,
  };
}

/** The text has no present figure, because each change of it is a commit. */
export function judgeDisk(disk: DiskUsage | null, { name }: Outline): Requirement[] {
  if (disk === null) return [];
  const isLow = (free: number, all: number) => 100 * (all - free) > FULL_PERCENT * all;
  const lacksRoom = isLow(disk.free_bytes, disk.size_bytes);
  if (!lacksRoom && !isLow(disk.free_inodes, disk.inodes)) return [];
  return [{
    kind: "advice",
    key: "space",
    what: `over ${FULL_PERCENT} % of the ${lacksRoom ? "room" : "inodes"} on its disk are used`,
    remedy: `run pentad protect ${name} --size ${Math.ceil(2 * disk.size_bytes / GIB)}G`,
  }];
}

/** With a root directory of its own, a unit's paths are not this host's. */
export function hasOwnRoot(unit: Shown): boolean {
  return ["RootDirectory", "RootImage"].flatMap(unit).length > 0;
}

/**
 * What a unit mounts in a namespace of its own, nobody else would see. And unless the host's unmounts
 * reach that namespace, it would keep the other services' disks busy.
 */
export function isIsolable(unit: Shown, { files }: Sample): boolean {
  const isShared = /^(\S+ ){4}\/ \S+ shared:/m.test(readProcessFile(Deno.pid, "mountinfo"));
  return isShared && !unit("Delegate").includes("yes") && !files.has("/dev/fuse") &&
    !listCommandLines(unit).some((line) => MOUNTING.test(line));
}

interface Observation {
  readonly name: string;
  /** A text says why there is none; null before the service is protected. */
  readonly observer: Observer | string | null;
  readonly isolable: readonly string[];
  /** The instances that a wrapper has got since it was protected. */
  readonly newer: readonly string[];
}

/** Names the first unit that is not observed, or that will not be once it is protected. */
export function judgeObservation(
  units: readonly Shown[],
  { name, observer, isolable, newer }: Observation,
): Requirement[] {
  const key = "observation";
  if (typeof observer === "string") {
    return [reportGap(key, `its accesses to files cannot be observed: ${observer}`)];
  }

  const hidden = units.find((unit) => {
    const group = locateControlGroup(unit);
    const willBeIsolated = !observer?.controlGroups.includes(group) &&
      isolable.includes(nameUnit(unit));
    const pids = listPids(group);
    return hasOwnRoot(unit) || (pids.length > 0 && newer.includes(nameUnit(unit))) ||
      (!willBeIsolated && pids.slice(0, 1).some(sharesHostMounts));
  });
  if (hidden === undefined) return [];

  const unit = nameUnit(hidden);
  const what = `the accesses of ${unit} to files are not observed`;
  if (!isolable.includes(unit)) return [reportGap(key, what)];
  const remedy = newer.includes(unit)
    ? `run pentad protect ${name} ${shellWord(unit)}`
    : `run pentad protect ${name}, and then systemctl restart ${shellWord(unit)} on its host`;
  return [reportGap(key, what, remedy)];
}

/** Names what an observer has missed of the units that it observes. */
export function judgeObserver(observer: Observer, units: readonly Shown[]): Requirement[] {
  const gaps = [
    ...observer.coverage.gaps.map((path) =>
      reportGap(`mount:${path}`, `its accesses to the file system at ${path} cannot be observed`)
    ),
    ...observer.unplaced.values().map((path) =>
      reportGap(`mount:${path}`, `it uses files in its ${path} that its host does not have there`)
    ),
  ];
  if (observer.sightings.isFull) {
    gaps.push(reportGap("files", "it uses too many files that do not move to follow them all"));
  }

  const listOlder = (time: number) =>
    units.filter((unit) =>
      unit("ActiveState")[0] === "active" &&
      measureAgeMs(unit) > performance.now() - time + SLACK_MS
    ).map(nameUnit);
  const missed = listOlder(observer.overflowedAt + 2 * SLACK_MS).map(shellWord).join(" ");
  if (missed !== "") {
    const what = "the kernel has dropped reports of its accesses to files";
    gaps.push(reportGap("events", what, `on its host, run systemctl restart ${missed}`));
  }
  return listOlder(observer.since).length === 0 ? gaps : [...gaps, {
    kind: "note",
    key: "observation",
    what:
      "its observation has had a gap since it started, so a file that it used only then is unknown",
    remedy: "nothing; its next start or move closes the gap",
  }];
}

export function judgeCode({ isStale }: Sample): Requirement[] {
  const what = `it ${RUNS_REPLACED_CODE}`;
  return isStale ? [{ kind: "advice", key: "restart", what, remedy: "run pentad update" }] : [];
}

/** The server goes on with what it has in memory, which no other host gets. */
export function judgeReloads(units: readonly Shown[]): Requirement[] {
  return units.filter((unit) => unit("ReloadResult").includes("exit-code")).map(nameUnit).map((
    unit,
  ) => ({
    kind: "unreplicated",
    key: `reload:${unit}`,
    what: `the last reload of ${unit} has failed, so it would probably not start again`,
    remedy: `correct its configuration, and run systemctl reload ${unit} on its host`,
  }));
}
