/** What is wrong with a running service or with its observation, although its unit is active. @module */
import type { DiskUsage, Outline } from "../../../base/requirements/inspector_calls.ts";
import { RUNS_REPLACED_CODE } from "../../../base/requirements/replaced_code.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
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

/** `observer` is a text if there is none, which says why. */
export function judgeObservation(
  observer: Observer | string,
  units: readonly Shown[],
  { name, isolable }: { readonly name: string; readonly isolable: readonly string[] },
): Requirement[] {
  const key = "observation";
  const sampled = "only its configuration and its open files are inspected";
  const accept = `accept that with pentad protect ${name} --waive ${key}`;
  const note = (what: string, remedy: string) => [{ kind: "note", key, what, remedy } as const];
  if (typeof observer === "string" || observer.sightings.isFull) {
    const why = typeof observer === "string" ? observer : "it uses too many that do not move";
    const what = `its accesses to files cannot be observed: ${why}; ${sampled}`;
    return [{ kind: "advice", key, what, remedy: accept }];
  }
  const hidden = units.find((unit) =>
    hasOwnRoot(unit) || listPids(locateControlGroup(unit)).slice(0, 1).some(sharesHostMounts)
  );
  if (hidden !== undefined) {
    return note(
      `the accesses of ${nameUnit(hidden)} to files are not observed; ${sampled}`,
      isolable.includes(nameUnit(hidden))
        ? `run pentad protect ${name}${
          hidden("PartOf").length > 0 ? ` ${nameUnit(hidden)}` : ""
        }; the observation then begins with its next start`
        : accept,
    );
  }
  const wholeMs = performance.now() - Math.max(observer.since, observer.overflowedAt);
  if (
    units.filter((unit) => unit("ActiveState")[0] === "active").every((unit) =>
      measureAgeMs(unit) <= wholeMs + SLACK_MS
    )
  ) return [];
  return note(
    "its observation has had a gap since it started, so a file that it used only then is unknown",
    "nothing; its next start or move closes the gap",
  );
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
