/**
 * Decides whether a new disk gets a pool. Whatever stands in the way only makes the disk plain, so a
 * `protect` that would succeed without snapshots always does. Pure.
 *
 * @module
 */
import { predates } from "../../base/build/build.ts";
import type { TrialReport } from "../../base/platform/trial.ts";
import { formatBytes } from "../../base/size.ts";
import { readPolicy } from "../../base/snapshots/policy.ts";
import { sizeDeviceFor, VOLUME_BYTES_MAX } from "../../base/snapshots/layout.ts";
import { runTrials } from "../abilities/trials.ts";
import type { Asking } from "../calls.ts";
import { placeOf } from "../disks/new_disk.ts";
import { diskIn } from "../disks/stored.ts";
import type { Ground } from "../operation.ts";
import { addNotes, type DiskPlan, findPlace, type Plan } from "../protect/plan.ts";
import { cannotProtect } from "../protect/recipe.ts";
import { isGuestServer } from "../protect/server/plan_types.ts";
import { describePolicy } from "./settings.ts";
import { explainUnfitService, IN_PROXMOX, readSummary } from "./stored.ts";

/** An older daemon could not mount such a disk. */
export const POOLS_SINCE = "0.5.0";
export const TOO_LARGE = `a disk with snapshots holds at most ${formatBytes(VOLUME_BYTES_MAX)}`;

type Reports = ReadonlyMap<string, TrialReport>;

/** `reports` are those of the hosts' trials for a plain disk. Throws if a demanded pool cannot be had. */
export function* planPool(plan: Plan, reports: Reports, ground: Ground): Asking<Plan> {
  const { disk, request, service: { name } } = plan;
  const unfit = isGuestServer(plan)
    ? `${name} becomes a container of Proxmox VE; ${IN_PROXMOX}`
    : explainUnfitService(plan);
  if (unfit !== null && request.snapshots) throw cannotProtect(unfit);
  if (unfit !== null || disk === null) return plan;

  const kept = plan.attempt?.keptSize === undefined ? null : diskIn(ground.files, name);
  if (kept?.hasPool) return addPool(plan, { ...disk, deviceBytes: sizeDevice(plan, ground) });
  if (request.snapshots === false) return addNotes(plan, ["it gets no snapshots"]);

  const deviceBytes = sizeDeviceFor(disk.size);
  const whyPlain = (kept && "its disk is the plain one of an earlier attempt") ??
    (disk.size > VOLUME_BYTES_MAX ? TOO_LARGE : null) ??
    findHostObstacle(plan, reports, ground) ??
    (yield* findLackOfRoom({ plan, deviceBytes }, reports, ground));
  if (whyPlain === null) return addPool(plan, { ...disk, deviceBytes });
  if (request.snapshots) throw cannotProtect(`it can have no snapshots, because ${whyPlain}`);
  return addNotes({ ...plan, disk: { ...disk, whyPlain } }, [
    `it gets no snapshots, because ${whyPlain}; to add them later, run pentad protect ${name} ` +
    "--snapshots",
  ]);
}

function addPool(plan: Plan, disk: DiskPlan): Plan {
  return addNotes({ ...plan, disk }, [describePool({ ...plan, disk })]);
}

export function describePool({ request, disk }: Plan): string {
  const room = formatBytes(disk?.deviceBytes ?? 0);
  return `${
    describePolicy(readPolicy(request))
  }; with their room, the disk takes ${room} on each host`;
}

/** Returns the size of a device with a pool, whose file system is to have the size in the plan. */
export function sizeDevice({ service, disk, before }: Plan, { files }: Ground): number {
  const present = diskIn(files, service.name).size ?? 0;
  const needed = sizeDeviceFor(disk?.size ?? 0);
  // Named snapshots may have been promised the room that `disk grow` has added.
  const hasNamed = readSummary(files, service.name)?.snapshots.some(({ name }) => name !== null);
  const promised = before?.disk && hasNamed ? present - sizeDeviceFor(before.disk.size) : 0;
  return Math.max(present, needed + Math.max(0, promised));
}

/** Says why one of the two hosts could not mount a pool; null if both could. */
export function findHostObstacle(
  { source, standby }: Plan,
  reports: Reports,
  { status }: Ground,
): string | null {
  const old = status.nodes.find(({ version }) => predates(version, POOLS_SINCE));
  if (old !== undefined) return `${old.name} runs an older version of pentad`;

  for (const node of [source, standby]) {
    const obstacle = reports.get(node)?.poolObstacle;
    if (obstacle === undefined) return `${node} has not reported whether it can keep them`;
    if (obstacle !== null) return `on ${node}, ${obstacle}`;
  }
  return null;
}

/**
 * The larger disk must not end up in a file, if the plain one would get a volume, which is faster. Nor
 * does it overcommit a thin pool unasked: it returns no room, so in time it would fill that pool.
 */
function* findLackOfRoom(
  { plan, deviceBytes: size }: { readonly plan: Plan; readonly deviceBytes: number },
  plain: Reports,
  { status }: Ground,
): Asking<string | null> {
  const nodes = [plan.source, plan.standby];
  const needs = nodes.map((node) =>
    [node, { volume: { from: placeOf(findPlace(plan, node), true), size } }] as const
  );
  const { reports } = yield* runTrials(new Map(needs), [], status);

  const isFile = (report?: TrialReport) => report?.fasterPlaces !== undefined;
  const tight = nodes.find((node) => {
    const report = reports.get(node);
    return report === undefined || report.roomBytes !== undefined ||
      (isFile(report) && !isFile(plain.get(node)));
  });
  if (tight !== undefined) {
    return `the disk would take ${
      formatBytes(size)
    } with them, and its place on ${tight} has less room`;
  }

  const overcommitted = nodes.find((node) => reports.get(node)?.exceedsPool);
  if (overcommitted === undefined || plan.request.snapshots) return null;
  return `the disk would come to take ${
    formatBytes(size)
  } with them, however little data it holds, ` +
    `and its thin pool on ${overcommitted} has less room`;
}
