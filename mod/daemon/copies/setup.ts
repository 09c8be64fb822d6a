/** Sets up this host's copy of a replicated disk with DRBD's own programs, and takes it down. @module */
import { type CopyIdentity, findPools } from "../../base/cluster/disk_facts.ts";
import { decodePool, isFilePath, isToBeMade } from "../../base/cluster/disk_place.ts";
import { isReservedName, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { hasExternalMetadata } from "../../base/replication/in_place.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import {
  pathExists,
  readSmallText,
  removePath,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";
import { adviseInstall } from "../../base/platform/distribution.ts";
import { readDistribution } from "../../host/linux/footprint/distribution.ts";
import type { Finding } from "../../base/requirements/requirement.ts";
import { describeDispute, tuneActivityLog } from "../../storage/mod.ts";
import type { AttachBackoff } from "./attach_backoff.ts";
import {
  advanceGrowth,
  type GrowthParts,
  type GrowthReport,
  prepareDevice,
} from "./growth/growth.ts";
import { answersPath } from "./helper.ts";
import { measureCopy } from "./host/storage_report.ts";
import { identityOf, locate, signatureOf } from "./identity.ts";
import { guardVolume, releaseClaim, removeGuards, renewClaim } from "./in_place/guard.ts";
import { deleteMetadataFile, openMetadataFile } from "./in_place/metadata_file.ts";
import type { PeerSecret } from "./peer_secret.ts";
import { type CopyPlaces, installHelper, link } from "./places.ts";
import { must, run } from "./programs.ts";
import { readMarker, removeMarker, writeMarker } from "./marker.ts";
import {
  type CopyDevice,
  empty,
  isKnown,
  LostCopyError,
  provideMetadata,
  readCopyUuid,
} from "./metadata.ts";
import { deviceIn, hostsIn, pairIn, pairOf, resourceText, secretIn } from "./resource_file.ts";
import { adaptSectors } from "./sectors.ts";
import { limitDiscards, tuneForPool } from "./thin_pools.ts";
import {
  cloneVolume,
  closeVolume,
  createVolume,
  deleteVolume,
  makeVolume,
  measurePool,
  MissingVolumeError,
  openVolume,
  planVolume,
  remakeVolume,
} from "./volumes.ts";
import { nameSnapshot } from "./managers/manager.ts";
import type { CloneOrigin } from "../../base/volumes/volume.ts";

const FILES = "/etc/drbd.d";
/** Suffix for the backup of a resource file that existed before pentad; DRBD reads only `*.res`. */
const FORMER = ".before-pentad";
/** Suffix for a resource file that drbdadm has not accepted yet. */
const TRIED = ".tried";
/**
 * The module parameter that names the program that DRBD runs for each event. The default is
 * drbdadm, which looks up the configured handlers.
 */
const HELPER_PARAMETER = "/sys/module/drbd/parameters/usermode_helper";
const STATE_FILE = "/proc/drbd";

/** The path of the DRBD resource file of a disk. */
export function resourceFile(name: string): string {
  return `${FILES}/${name}.res`;
}

/**
 * Returns the id of the node pair ({@link pairOf}) in this host's DRBD resource file for a disk;
 * null if pentad has written no such file.
 */
export async function configuredPair(name: string): Promise<string | null> {
  return pairIn(await readSmallText(resourceFile(name)) ?? "");
}

/**
 * Loads DRBD, and configures it to query pentad. Throws an Error with the reason if this host has
 * no DRBD, or one that pentad cannot drive.
 */
export async function prepareHost(places: CopyPlaces): Promise<void> {
  await installHelper(places);
  const lack = await loadModule();
  if (lack !== null) throw new Error(`${lack.what}; ${lack.remedy}`);
  inMemory(HELPER_PARAMETER, (path) => Deno.writeTextFileSync(path, places.helper));
}

/** Loads the kernel's module drbd. Returns null if pentad can drive it. */
export async function loadModule(): Promise<Finding | null> {
  try {
    if (!inMemory(STATE_FILE, isThere)) await must("modprobe", "drbd");
    return whyUnsupported(inMemory(STATE_FILE, (path) => Deno.readTextFileSync(path)));
  } catch (error) {
    const [why, distribution] = [messageOf(error), await readDistribution()];
    const remedy = why.includes("not installed")
      ? adviseInstall(distribution, ["kmod"])
      : why.includes("not found")
      ? distribution.moduleRemedy
      : "make modprobe drbd work: a container, Secure Boot or /etc/modprobe.d may forbid it";
    return { key: "module", what: `the kernel's module drbd does not load (${why})`, remedy };
  }
}

/** Says why pentad cannot drive the DRBD that has this /proc/drbd; null if it can. */
export function whyUnsupported(state: string): Finding | null {
  const version = /^version: (\S+)/.exec(state)?.[1] ?? "of an unknown version";
  return version.startsWith("8.4.") ? null : {
    key: "module-version",
    what: `this host has DRBD ${version}, but pentad supports only DRBD 8.4`,
    remedy: "remove drbd-dkms, or replace kmod-drbd9x with kmod-drbd84, and restart the host",
  };
}

/** What {@link setUpCopy} needs to know besides the disk. */
export interface CopyParts extends GrowthParts {
  /** The IP address of each member. */
  readonly hosts: Readonly<Record<string, string>>;
  readonly secret: PeerSecret;
  /** True if the previous attempt failed, so DRBD may not have applied its file. */
  readonly isRetry: boolean;
  readonly backoff: AttachBackoff;
  /** Has DRBD apply the resource file. */
  readonly adjust: () => Promise<void>;
  /** True if the copy may be created in a pool that is nearly full. */
  readonly mayFill: boolean;
  /** Present if the disk is new, and starts with the data of a snapshot. */
  readonly origin?: CloneOrigin | undefined;
}

/** A copy that is set up. */
export interface SetUpCopy extends GrowthReport {
  /** Path of the device or file that holds the copy. */
  readonly place: string;
  /** Null if it cannot be read at present. */
  readonly identity: CopyIdentity | null;
}

/**
 * Creates this host's copy according to the disk's description, and connects it. Throws an Error
 * with the reason if that is impossible.
 */
export async function setUpCopy(
  name: string,
  disk: ReplicatedDisk,
  parts: CopyParts,
): Promise<SetUpCopy> {
  const { self } = parts;
  if (isReservedName(name)) throw new Error(`DRBD reserves the name "${name}"; choose another one`);
  const path = resourceFile(name);
  const old = await readSmallText(path);
  // When pentad adopts an existing DRBD disk, back up its resource file before replacing it.
  if (old !== null && !isOurs(old) && !disk.isNew) await writeDurably(`${path}${FORMER}`, old);
  else if (old !== null && !isOurs(old)) {
    throw new Error(
      `"${path}" was not written by pentad; to adopt the disk, run pentad disk adopt ${name}`,
    );
  }
  if (disk.rejected.includes(self)) {
    if (parts.state() !== null) await must("drbdsetup", "down", name);
    throw new Error(
      disk.disputed.includes(self)
        ? describeDispute(name, self)
        : "This copy has writes that were abandoned; to overwrite it, run pentad disk replace",
    );
  }
  const copy = await volumeOf(name, disk, parts);
  const { place, device, metadata } = copy;
  if (disk.inPlace) await guardVolume(name, disk.inPlace, metadata === undefined ? null : device);
  // A takeover must not wait for LVM, so a known copy's pool is measured only in the background.
  const pool = copy.identity === null || copy.isOverwritten
    ? await measurePool(place, decodePool(disk.devices[self] ?? "") !== null)
    : copy.identity.pool;
  if (pool !== undefined) await limitDiscards(device);
  const logged = { bytes: copy.bytes, state: parts.state(), file: old ?? "" };
  const tuning = tuneActivityLog(pool ? tuneForPool(disk.tuning) : disk.tuning, logged);
  await attach(name, { disk: { ...disk, tuning }, copy, old, parts });
  const lacksOrigin = parts.origin !== undefined && parts.origin.places[self] === undefined;
  const named = copy.identity?.path ? device : place;
  const marker = await readMarker(parts.places, name);
  const identity = isKnown(copy.identity, marker) ? copy.identity : await identityOf(
    named,
    device,
    await readCopyUuid({ name, device, metadata, places: parts.places }),
  );
  const traits = identity === copy.identity ? {} : await measureCopy(device);
  return {
    place,
    identity: identity &&
      {
        ...identity,
        ...traits,
        pool,
        isZeroed: pool && marker.goes === place && !lacksOrigin ? true : undefined,
      },
    ...await advanceGrowth(name, disk, { copy, parts }),
  };
}

/** Keeps a volume from being mounted if its setup has failed, and DRBD has let go of it. */
export async function claimDetachedCopy(name: string): Promise<void> {
  await renewClaim(name, deviceIn(await readSmallText(resourceFile(name)) ?? ""));
}

/** Brings DRBD in line with the record. */
async function attach(
  name: string,
  { disk, copy, old, parts }: {
    readonly disk: ReplicatedDisk;
    readonly copy: CopyDevice;
    /** The present resource file. */
    readonly old: string | null;
    readonly parts: CopyParts;
  },
): Promise<void> {
  const text = textOf(name, { disk, copy, old: old ?? "", parts });
  const isAttached = !["", "Diskless"].includes(parts.state()?.own ?? "");
  const former = deviceIn(old ?? "");
  const isMoved = former !== "" && former !== copy.device;
  const isAnew = isMoved || disk.overwritten.includes(parts.self);
  if (isAttached && isAnew) await must("drbdadm", "detach", name);
  if (old !== text) await install(name, text, old);
  // Only a disk with a resource file may take the number, because only that file gives it back.
  await takeMinor(name, disk.minor, parts.places);
  if (old === text && isAttached && !isAnew && !parts.isRetry) return;
  if (isAnew) parts.backoff.forget(name);
  if (old === text) refuseDuringBackoff(name, disk, parts);
  if (!isAttached || isAnew) {
    await adaptSectors(copy, disk);
    await provideMetadata(name, { disk, copy, parts });
  }
  if (disk.inPlace) await releaseClaim(name);
  await parts.adjust();
  if (!isAttached) parts.backoff.noteAttachment(name, performance.now());
}

/** A copy waits only while the disk can do without it. */
function refuseDuringBackoff(name: string, { current }: ReplicatedDisk, parts: CopyParts): void {
  const { self, state, backoff } = parts;
  const isSpare = current.length > 0 && !current.includes(self);
  if (state()?.own !== "Diskless" || !isSpare || backoff.isDue(name, performance.now())) return;
  throw new Error(
    "DRBD has detached this copy, as it does after an I/O error (see dmesg); " +
      `if the device is broken, run pentad disk replace ${name} --on ${self}=DEVICE`,
  );
}

/** Directs the queries in which DRBD names the disk by its minor number to the disk's pipe. */
async function takeMinor(name: string, number: number, places: CopyPlaces): Promise<void> {
  const minor = `minor-${number}`;
  const known = `${places.known}/${minor}`;
  if (!await pathExists(known)) await writeDurably(known, "");
  link(answersPath(places.run, name), answersPath(places.run, minor));
}

/** Returns the resource file. What is unknown about the other node stays as in the `old` file. */
function textOf(
  name: string,
  { disk, copy: { device, metadata }, old, parts }: {
    readonly disk: ReplicatedDisk;
    readonly copy: CopyDevice;
    readonly old: string;
    readonly parts: CopyParts;
  },
): string {
  const kept = pairIn(old) === pairOf(name, disk) ? old : "";
  const hosts = Object.fromEntries(disk.nodes.map((node, at) => {
    const host = disk.addresses[node] ?? parts.hosts[node] ?? hostsIn(kept)[at];
    if (host === undefined) throw new Error(`${node} has the other copy, but is not a member`);
    return [node, host];
  }));
  const secret = (parts.secret.isCertain ? null : secretIn(kept)) ?? parts.secret.value;
  return resourceText(name, disk, {
    hosts,
    helper: parts.places.helper,
    self: parts.self,
    device,
    metadata,
    secret,
  });
}

/**
 * Installs a resource file, unless drbdadm refuses it. drbdadm reads all files at each call, so one
 * bad file, such as one with a keyword as its name or a port that is taken, stops every disk.
 */
async function install(name: string, text: string, old: string | null): Promise<void> {
  const path = resourceFile(name);
  // drbdadm can try an additional file, but not the replacement of one.
  const tried = old === null ? `${path}${TRIED}` : path;
  await writeDurably(tried, text);
  const trial = old === null ? ["--config-to-test", tried] : [];
  const { code, errors } = await run("drbdadm", ...trial, "sh-nop").finally(async () => {
    if (old === null) await removePath(tried);
  });
  if (code === 0) return old === null ? await writeDurably(path, text) : undefined;
  if (old !== null) await writeDurably(path, old);
  const why = errors.trim().split("\n").slice(0, 2).join(" ");
  const hint = why.includes(`but got '${name}'`) ? `"${name}" is a keyword of DRBD: ` : "";
  throw new Error(`${hint}drbdadm refuses the configuration: ${why}`);
}

/** Opens the volume with this host's copy; first creates or enlarges it if pentad manages it. */
async function volumeOf(
  name: string,
  disk: ReplicatedDisk,
  parts: CopyParts,
): Promise<CopyDevice> {
  const { places, self, mayFill, origin } = parts;
  const { size, isNew } = disk;
  const wish = disk.devices[self] ?? "";
  const isMade = !isToBeMade(wish);
  const { made, goes, blank, chosen, replaced, metadataEnd } = await readMarker(places, name);
  const begun = chosen?.wish === wish ? chosen.place : "";
  const place = isMade ? wish : await planVolume(name, wish, { size: size ?? 0, begun, mayFill });
  // The volume of a new disk has never been used, so it can be deleted if creating the disk fails.
  await writeMarker(places, name, {
    made,
    goes: isNew && (!isMade || goes === place) ? place : "",
    blank: isNew ? blank : "",
    chosen: isMade ? null : { wish, place },
    replaced,
    metadataEnd: made === place || made === "" ? metadataEnd : 0,
  });
  const source = origin?.places[self];
  // DRBD gets the device only after the marker names it, so until then the work can be repeated.
  const isFreshClone = origin !== undefined && source !== undefined && !isMade && made !== place;
  if (isFreshClone) await cloneVolume(place, nameSnapshot(source, origin.snapshot));
  else if (!isMade && source === undefined) {
    await (begun ? makeVolume : createVolume)(place, size ?? 0, wish);
  }
  const identity = disk.identities[self] ?? null;
  const located = await locate(place, identity);
  const isOverwritten = disk.overwritten.includes(self);
  if ((isOverwritten || isNew) && size !== null && source === undefined) {
    await remakeVolume(name, place, size, findPools(disk)[self]);
  }
  if (located === null && !isOverwritten) {
    throw new Error(
      `the device ${identity?.path} is missing; if it was replaced, run pentad disk replace ` +
        `${name} --on ${self}=DEVICE`,
    );
  }
  const isInDoubt = disk.current.length === 0 && !isOverwritten && metadataEnd === 0;
  const device = await (isInDoubt ? openUnlessLost : openVolume)(located ?? place);
  const isExternal = hasExternalMetadata(name, disk, place);
  const metadata = isExternal ? await openMetadataFile(name, disk) : undefined;
  const room = await prepareDevice(name, disk, { copy: { place, device, metadata }, parts });
  // Another device that has taken over the name is used only if it is empty.
  return {
    place,
    device,
    metadata,
    identity,
    isOverwritten: isOverwritten && located !== null,
    isFreshClone,
    ...room,
  };
}

/**
 * While no copy is current, the record must show which ones are gone, so that nobody chooses them.
 * Otherwise a missing volume proves nothing: it may only be late, and its copy is still needed.
 */
async function openUnlessLost(place: string): Promise<string> {
  const device = await openVolume(place).catch((error) => {
    throw error instanceof MissingVolumeError ? new LostCopyError(error.message) : error;
  });
  if ((await signatureOf(device)).isBlank) throw empty(device);
  return device;
}

/**
 * Declares this node's copy authoritative, so that DRBD copies it to the other node. Use this only
 * for a new disk with two empty copies, because DRBD does not ask pentad for permission here. If
 * both copies are new files or thin volumes, they contain only zeros or the same snapshot, so nothing is copied.
 */
export async function beginFirstSync(name: string, disk: ReplicatedDisk | null): Promise<void> {
  const areNew = disk !== null && disk.size !== null && disk.unverified.length === 0;
  if (
    areNew &&
    disk.nodes.every((node) =>
      isFilePath(disk.devices[node] ?? "") || disk.identities[node]?.isZeroed
    )
  ) {
    return void await must("drbdadm", "new-current-uuid", "--clear-bitmap", name);
  }
  await useOldCopy(name);
}

/**
 * Forces DRBD to treat this node's copy as authoritative, regardless of what it knows about the
 * other copy.
 */
export async function useOldCopy(name: string): Promise<void> {
  await must("drbdadm", "primary", "--force", name);
  await must("drbdadm", "secondary", name);
}

/** Disconnects the copy of a disk that was removed; the device keeps its data. */
export async function takeDownCopy(name: string, places: CopyPlaces): Promise<void> {
  const path = resourceFile(name);
  const text = await readSmallText(path) ?? "";
  if (isOurs(text)) {
    // Unlike drbdadm, drbdsetup works whatever is wrong with a file. To both, `all` is every disk.
    if (name !== "all" && inMemory(STATE_FILE, isThere)) await must("drbdsetup", "down", name);
    const minor = /\/dev\/drbd(\d+);/.exec(text)?.[1];
    const answers = [name, `minor-${minor}`].map((each) => answersPath(places.run, each));
    await Promise.all([...answers, `${places.known}/minor-${minor}`].map(removePath));
    await removePath(path);
  }
  const { made, goes, blank } = await readMarker(places, name);
  await closeVolume(made);
  await deleteMetadataFile(name);
  await removeGuards(name);
  if (goes !== "") await deleteVolume(goes);
  // Wipe DRBD's signature, or the next attempt to create the disk would reject the device as not
  // empty.
  else if (blank !== "") await run("wipefs", "--all", "--types", "drbd", blank);
  await removeMarker(places, name);
}

function isOurs(text: string): boolean {
  return text.startsWith("# pentad writes this file");
}
