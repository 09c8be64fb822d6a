/** Compares the storage of a service, or of a whole server, with that of its two copies. Pure. @module */
import { ANYWHERE, encodePoolStrictly } from "../../base/cluster/disk_place.ts";
import {
  chooseSectorBytes,
  describeExposure,
  type EncryptionFinding,
  hasEncryptedData,
} from "../../base/replication/storage_traits.ts";
import type { Asking } from "../calls.ts";
import { placeOf } from "../disks/new_disk.ts";
import { diskIn, readDisk } from "../disks/stored.ts";
import type { Ground } from "../operation.ts";
import { readStorages } from "../protect/guests/guest.ts";
import {
  addNotes,
  findPlace,
  listCopied,
  needsNewVolume,
  type Plan,
  sizeOfDevice,
} from "../protect/plan.ts";
import { recipeOf } from "../protect/recipes.ts";
import { isGuestServer } from "../protect/server/plan_types.ts";
import { compareEncryption, compareSectors, type StorageVerdict } from "./comparison.ts";
import { findEnds } from "./disks.ts";
import { GUEST_REMEDIES } from "./guests.ts";
import { inspectCopies, inspectSources, type Places } from "./questions.ts";

const WIREGUARD = "connect the hosts with WireGuard";

/** Adds what is known about the source. Encrypted data then gets an encrypted place, if there is one. */
export function* inspectSourceStorage(plan: Plan, ground: Ground): Asking<Plan> {
  const { source, standby, service, request, disk } = plan;
  const found = [
    ...yield* inspectSources(source, listSources(plan), ground),
    ...service.encryption ?? [],
  ];
  const encryption = found.filter(({ state }) => state !== "plain");
  if (encryption.length === 0) return plan;

  const inspected = { ...plan, service: { ...service, encryption } };
  const isFree = disk !== null && request.place === undefined && plan.before === undefined;
  if (!isFree || isGuestServer(plan) || !encryption.some(hasEncryptedData)) return inspected;

  const nodes = [source, standby].filter((node) => needsNewVolume(plan, node));
  const anywhere = Object.fromEntries(nodes.map((node) => [node, ANYWHERE]));
  const wish = { size: disk.size, prefersEncrypted: true };
  const chosen = Object.entries(yield* inspectCopies(anywhere, wish, ground))
    .filter(([, { state }]) => state === "encrypted").map(([node, { place }]) => [node, place]);
  return { ...inspected, places: Object.fromEntries(chosen) };
}

/** Returns the directories whose data gets a copy. For a change, those are only the added ones. */
function listSources(plan: Plan): string[] {
  const { directories, extraPaths = [] } = plan.service;
  const paths = directories.map(({ path }) => path);
  if (plan.before !== undefined) return paths;
  const data = recipeOf(plan).locateData?.(plan);
  return data === undefined ? [...paths, ...extraPaths] : [data];
}

/** Returns the lines of a refusal, and the plan with its notes and the sector size of its disk. */
export function* compareStorage(
  plan: Plan,
  ground: Ground,
): Asking<{ readonly plan: Plan; readonly lacks: readonly string[] }> {
  const { service, request, disk, inPlace, before } = plan;
  const sources = service.encryption ?? [];
  const isNewDisk = disk !== null && before === undefined;
  if (!isNewDisk && sources.length === 0) return { plan, lacks: [] };

  const size = disk === null ? 0 : sizeOfDevice(disk);
  const copies = yield* inspectCopies(listPlaces(plan, ground), { size }, ground);
  const encryption = yield* compareEncryption({
    sources,
    copies,
    hosts: before === undefined
      ? plan.link?.hosts ?? null
      : yield* findEnds(diskIn(ground.files, service.name)),
    waivers: request.waive,
    remedies: chooseRemedies(plan),
  }, ground);

  const sectorBytes = inPlace?.sectorBytes ?? chooseSectorBytes(Object.values(copies));
  const option = inPlace === undefined ? "--place" : "--standby-device or --place";
  const sectors: StorageVerdict = isNewDisk
    ? compareSectors(copies, sectorBytes, option)
    : { lacks: [], notes: [] };

  const sized = isNewDisk && sectorBytes !== undefined ? { ...plan, sectorBytes } : plan;
  return {
    plan: addNotes(sized, [...encryption.notes, ...sectors.notes]),
    lacks: [...encryption.lacks, ...sectors.lacks],
  };
}

/** Leaves out a copy that stays where the data is now. */
function listPlaces(plan: Plan, ground: Ground): Places {
  const { source, standby, service, request } = plan;
  const hasKeptDisk = plan.attempt?.keptSize !== undefined && !isGuestServer(plan);
  if (plan.before !== undefined || hasKeptDisk) return diskIn(ground.files, service.name).devices;
  if (plan.disk === null) {
    const data = recipeOf(plan).locateData?.(plan);
    return data === undefined ? {} : { [standby]: data };
  }
  if (plan.inPlace !== undefined) {
    return { [standby]: request.standby_device ?? findPlace(plan, standby) };
  }

  const storages = readStorages(ground);
  const storage = isGuestServer(plan) ? storages.get(plan.service.details.guest.storage) : null;
  const pool = storage?.thinPool ? encodePoolStrictly(storage.thinPool) : null;
  return Object.fromEntries(
    [source, standby].map((node) => [node, pool ?? placeOf(findPlace(plan, node), true)]),
  );
}

function chooseRemedies(plan: Plan): { readonly copy: string; readonly link: string } {
  const { name } = plan.service;
  if (isGuestServer(plan)) return GUEST_REMEDIES;
  if (plan.before !== undefined) {
    return {
      copy: `first move that copy to an encrypted place, with pentad disk replace ${name}`,
      link: `${WIREGUARD}, and first run pentad storage link wg0 ${name}`,
    };
  }

  const link = `${WIREGUARD}, and add --link wg0`;
  if (plan.disk === null) return { copy: "mount an encrypted file system there", link };
  const group = "give that host a volume group on LUKS";
  if (plan.inPlace !== undefined) {
    return { copy: `${group}, or name an opened LUKS device with --standby-device`, link };
  }
  return { copy: `${group}, or name a directory that is encrypted on both with --place`, link };
}

/** Returns the lines of the plan of `unprotect` if the files of an encrypted disk would be exposed. */
export function* describeReturnedFiles(plan: Plan, ground: Ground): Asking<string[]> {
  const { source, service } = plan;
  if (readDisk(ground.files, service.name)?.identities[source]?.isEncrypted !== true) return [];

  // The disk is mounted at each directory, so only the one above shows where its files will go.
  const parents = listCopied(plan).map(({ path }) => path.replace(/\/[^/]*$/, "") || "/");
  const findings: EncryptionFinding[] = yield* inspectSources(
    source,
    [...new Set(parents)],
    ground,
  );
  return findings.flatMap((each) => describeExposure(each) ?? []).map((exposure) =>
    `the files leave an encrypted disk, and on ${source}, ${exposure}`
  );
}
