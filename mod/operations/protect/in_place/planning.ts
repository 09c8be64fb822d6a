/** Decides whether a service's volume is protected where it lies, or says why it is copied. Pure. @module */
import { predates } from "../../../base/build/build.ts";
import { ANYWHERE } from "../../../base/cluster/disk_place.ts";
import {
  hasExternalMetadata,
  listMountOptions,
  type OwnVolume,
  sizeRenames,
  type VolumeFinding,
} from "../../../base/replication/in_place.ts";
import { isConfiguration } from "../../../base/requirements/places.ts";
import { describeUser } from "../../../base/shell/data_worker.ts";
import { formatBytes } from "../../../base/size.ts";
import { runTrials } from "../../abilities/trials.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { GIB, measure, measureTrees, mustFitExt4 } from "../directories.ts";
import { listUsers } from "../other_users.ts";
import { addEncryption, addNotes, listCopied, type Plan } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { askDataWorker } from "../task.ts";

const FIRST_VERSION = "0.4.0";
/** The other recipes write to the disk before the pause. */
const RECIPES = ["unit", "nfs"];
/** The service's other directories reach the volume only during the pause. */
const COPIED_BYTES_MAX = GIB;
const NOT_IN_PLACE = " cannot be protected where it lies, because ";

interface MeasuredPlan {
  readonly plan: Plan;
  readonly owners: readonly string[];
}

/** Gives a plan its disk. If that is not the service's largest volume, a note says why. */
export function* planDisk(plan: Plan, cluster: Cluster): Asking<MeasuredPlan> {
  const { service, request } = plan;
  const paths = service.directories.filter(({ role }) => role === "data").map(({ path }) => path);
  const findings = paths.length === 0 ? [] : yield* askDataWorker("inspect-volumes", { paths });
  const [largest] = findings.toSorted((a, b) => b.usedBytes - a.usedBytes);
  const outcome = largest && (yield* tryVolume(plan, largest, cluster));
  if (typeof outcome === "object") return outcome;

  const notes = largest === undefined ? [] : [largest.path + NOT_IN_PLACE + outcome];
  if (request.standby_device !== undefined) {
    const why = notes[0] ?? "none of its directories has a volume of its own";
    throw cannotProtect(`${why}; to copy the files instead, leave out --standby-device`);
  }
  const { disk, owners, notes: losses, encryption } = yield* measure(service, request.size);
  const measured = { ...plan, disk, service: addEncryption(service, encryption) };
  return { plan: addNotes(measured, [...notes, ...losses]), owners };
}

/** Returns that note, which may explain why a host lacks room. */
export function explainCopy({ service: { notes = [] } }: Plan): string[] {
  return notes.filter((note) => note.includes(NOT_IN_PLACE));
}

/** Returns the obstacle, if there is one. */
function* tryVolume(
  given: Plan,
  finding: VolumeFinding,
  cluster: Cluster,
): Asking<MeasuredPlan | string> {
  if ("obstacle" in finding) return finding.obstacle;
  const { volume, freeBytes, topEntries } = finding;
  const plan = { ...given, inPlace: volume };
  const obstacle = findObstacle(plan, volume, cluster) ?? (yield* findOtherUser(plan, volume)) ??
    (yield* findLackOfRoom(plan, volume, cluster));
  if (obstacle !== null) return obstacle;

  const { sums: { bytes, files }, owners, notes, misfits, encryption } = yield* measureTrees(
    listCopied(plan),
  );
  if (volume.type === "ext4") mustFitExt4(misfits);
  if (bytes > COPIED_BYTES_MAX) {
    return `the ${formatBytes(bytes)} of the other directories would be copied during the pause`;
  }
  const needed = 2 * bytes + sizeRenames(topEntries);
  if (needed > freeBytes) return `it needs ${formatBytes(needed)} of free space for that`;

  const isForeign = plan.service.directories
    .some(({ path, hasForeignOwners }) => path === volume.path && hasForeignOwners);
  const own = isForeign ? null : yield* measureTrees([volume]);
  const more = own?.owners ?? [];
  const service = addEncryption(plan.service, [...encryption, ...own?.encryption ?? []]);
  const disk = { size: volume.bytes, bytes, files: files + topEntries, busyBytes: bytes };
  return {
    plan: addNotes({ ...plan, disk, service }, notes),
    owners: [...new Set([...owners, ...more])],
  };
}

function findObstacle(plan: Plan, volume: OwnVolume, { status }: Cluster): string | null {
  const { request, recipe, service } = plan;
  if (request.size !== undefined) return "--size asks for a new disk";
  if (request.place !== undefined) return "--place asks for a new disk";
  if (!RECIPES.includes(recipe)) return "only systemd services and NFS servers can do that";

  const old = status.nodes.find(({ version }) => predates(version, FIRST_VERSION));
  if (old !== undefined) return `${old.name} runs an older version of pentad`;
  const misnamed = [volume.device, request.standby_device ?? volume.device]
    .find((device) => !hasExternalMetadata(service.name, { inPlace: volume }, device));
  if (misnamed !== undefined) return `${misnamed} is named like pentad's own volumes (see --name)`;

  const limit = listMountOptions(volume).find((option) => /^(noexec|users?)$/.test(option));
  const other = listCopied(plan).find(({ path }) => !isConfiguration(path));
  return limit && other ? `its mount option ${limit} would apply to ${other.path} too` : null;
}

/** Even a reader keeps a volume from being unmounted. */
export function* findOtherUser({ service }: Plan, { path }: OwnVolume): Asking<string | null> {
  const [user] = yield* listUsers([path], { units: service.units });
  return user === undefined ? null : describeUser(user);
}

function* findLackOfRoom(
  { request, standby }: Plan,
  { bytes: size }: OwnVolume,
  { status }: Cluster,
): Asking<string | null> {
  if (request.standby_device !== undefined) return null;
  const needs = new Map([[standby, { volume: { from: ANYWHERE, size } }]]);
  const { reports } = yield* runTrials(needs, [], status);
  if (reports.get(standby)?.roomBytes === undefined) return null;
  return `${standby} has no room for all its ${formatBytes(size)} (see --standby-device)`;
}
