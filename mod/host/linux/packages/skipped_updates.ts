/**
 * A package that is only ever installed on standbys never meets the service's files. Nothing records
 * that, and dpkg takes an outdated conffile for an edited one. The times of the files tell them apart:
 *
 * - dpkg changes each directory into which a package ships a file. So a directory that has not
 *   changed since the package was built has not met it.
 * - dpkg gives a file the time that it has in the package, in whole seconds. An edit gives it another.
 *
 * In doubt a file counts as edited. It is named only if this host has its replacement.
 *
 * @module
 */
import { DPKG_AT_WORK, isWithin, stripFileName } from "../../../base/requirements/places.ts";
import type { ReplicatedFiles, SkippedUpdate } from "../../../base/updates/service_packages.ts";
import { Packages } from "../footprint/packages.ts";
import { findUntrustedLink } from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { updateCoveredConffiles } from "./covered_conffiles.ts";
import { noteConffileSums, wasShipped } from "./former_sums.ts";
import { readArchivedFiles, readCoveredFile } from "./host_copies.ts";
import {
  type FileContent,
  listShippingPackages,
  lstatFile,
  type PackagedFile,
  readContent,
  REVERTED_FOLDER,
  type ShippingPackage,
  sumContent,
} from "./packaged_files.ts";

/** dpkg writes a package's files at most this long before its list of them. */
const UNPACK_MS = 600_000;

export interface FoundSkip extends SkippedUpdate {
  readonly shipping: ShippingPackage;
  /** True if the package's `postinst` has not met the files either. */
  readonly lacksScript: boolean;
  /** Reads the content that one of `paths` should have. */
  readReplacement(path: string): Promise<FileContent | null>;
}

interface Evidence extends ReplicatedFiles {
  /** The files of all packages in the directories. */
  readonly neighbours: readonly PackagedFile[];
  /** True if the installed version is known not to have met the directories. */
  readonly isUnmet: boolean;
}

/**
 * Returns the skipped updates of a service that runs on this host. It is called after each change of
 * the packages, so it also keeps the ledger of checksums and the covered conffiles up to date.
 */
export async function findSkippedUpdates(
  service: ReplicatedFiles,
  packages = new Packages(),
): Promise<FoundSkip[]> {
  const mounts = readMounts();
  const directories = service.directories
    .filter((path) => service.backups !== undefined || mountAt(mounts, path) !== null);
  if (lstatFile(DPKG_AT_WORK) !== null) return [];

  const all = await listShippingPackages(directories, packages, Object.keys(service.missed ?? {}));
  const neighbours = all.flatMap(({ files }) => files);
  noteConffileSums(service, neighbours);
  if (service.root !== null) await updateCoveredConffiles({ ...service, directories }, neighbours);

  const found: FoundSkip[] = [];
  for (const shipping of all) {
    const isMissed = (service.missed?.[shipping.name] ?? shipping.version) !== shipping.version;
    const isUnmet = isMissed ||
      (service.root !== null && findLastContact(shipping) < findBuildTime(shipping));
    const skip = await inspectPackage(shipping, { ...service, neighbours, isUnmet });
    if (skip.lacksScript || skip.paths.length > 0) found.push(skip);
  }
  return found;
}

/** Returns the file that exists while a repair still owes the run of a package's script. */
export function locateScriptDebt(root: string, name: string): string {
  return `${root}/.unconfigured-${name}`;
}

/** Returns the latest time at which dpkg can have unpacked the package into the real directories. */
export function findLastContact({ files }: ShippingPackage): number {
  const present = files.filter(({ path }) => lstatFile(path)?.isFile);
  return new Set(present.map(({ path }) => stripFileName(path))).values()
    .reduce((oldest, path) => Math.min(oldest, Number(lstatFile(path)?.ctime ?? oldest)), Infinity);
}

/** Control files keep their time from the package, except for sums that dpkg has had to compute. */
function findBuildTime({ control }: ShippingPackage): number {
  const installedAt = Number(lstatFile(`${control}.list`)?.mtime);
  const times = ["postinst", "conffiles", "md5sums"]
    .map((kind) => Number(lstatFile(`${control}.${kind}`)?.mtime));
  return Math.max(...times.filter((time) => time % 1000 === 0 && time < installedAt));
}

async function inspectPackage(shipping: ShippingPackage, evidence: Evidence): Promise<FoundSkip> {
  const { name, version, control, files } = shipping;
  const { root } = evidence;
  const installedAt = Number(lstatFile(`${control}.list`)?.mtime);
  const readers = new Map<string, () => Promise<FileContent | null>>();
  let isUnmet = evidence.isUnmet;

  // The files that exist go first, because they may show that the missing ones were never unpacked.
  const missing = new Set(files.filter(({ path }) => lstatFile(path) === null));
  for (const file of [...files.filter((each) => !missing.has(each)), ...missing]) {
    const real = lstatFile(file.path);
    if (real !== null && (!real.isFile || Number(real.mtime) % 1000 !== 0)) continue;
    if (real !== null && sumContent(await readContent(file.path)) === file.sum) continue;
    if (await findUntrustedLink(file.path) !== null) continue;

    const readReverted = () => readContent(`${root}/${REVERTED_FOLDER}${file.path}`);
    if (root !== null && sumContent(await readReverted()) === file.sum) {
      readers.set(file.path, readReverted);
      continue;
    }

    if (await readRefusedConffile(file, evidence) !== null) {
      readers.set(file.path, () => readRefusedConffile(file, evidence));
      continue;
    }

    const own = await readHostCopy(file, evidence);
    if (own === null || !await isOutdated(file, own.info, { ...evidence, isUnmet })) continue;
    readers.set(file.path, () => readHostCopy(file, evidence));
    isUnmet ||= root !== null && Number(own.info.ctime) > installedAt - UNPACK_MS;
  }

  const isOwed = root !== null && lstatFile(locateScriptDebt(root, name)) !== null;
  return {
    name,
    version,
    shipping,
    paths: [...readers.keys()],
    lacksScript: (isUnmet || isOwed) && lstatFile(`${control}.postinst`) !== null,
    readReplacement: async (path) => await readers.get(path)?.() ?? null,
  };
}

/**
 * Returns the new version of an unedited conffile that dpkg has kept nevertheless; null for any other
 * file. dpkg does that if its checksum is of another version than the one that the peer has installed.
 */
async function readRefusedConffile(
  { path, sum, isConffile }: PackagedFile,
  service: ReplicatedFiles,
): Promise<FileContent | null> {
  const offered = isConffile ? await readContent(`${path}.dpkg-dist`) : null;
  if (sumContent(offered) !== sum) return null;
  return await wasShipped(service, path, sumContent(await readContent(path))) ? offered : null;
}

/** Returns the file as dpkg has installed it for this host alone; null if that is not to be had. */
async function readHostCopy(
  { path, sum }: PackagedFile,
  { directories, backups, isUnmet }: Evidence,
): Promise<FileContent | null> {
  const directory = directories.find((each) => isWithin(path, each)) ?? "/";
  if (backups === undefined) {
    // If the covered conffile is edited or outdated, dpkg has put the new one beside it.
    return [path, `${path}.dpkg-dist`].map((each) => readCoveredFile(directory, each))
      .find((covered) => sumContent(covered) === sum) ?? null;
  }

  const real = lstatFile(path);
  const like = real ?? (isUnmet ? lstatFile(directory) : null);
  if (like === null) return null;
  // An older archive may have a file that the administrator has deleted since.
  const count = real === null ? 1 : Infinity;
  for await (const each of readArchivedFiles(backups, `.${path.slice(directory.length)}`, count)) {
    if (sumContent(each) !== sum) continue;
    return { bytes: each.bytes, info: { ...like, mode: each.mode, mtime: each.mtime } };
  }
  return null;
}

/** Decides whether a file differs from its package because of a skipped update, and not of an edit. */
async function isOutdated(
  { path, isConffile }: PackagedFile,
  own: Deno.FileInfo,
  evidence: Evidence,
): Promise<boolean> {
  const { neighbours, isUnmet, root } = evidence;
  const real = lstatFile(path);
  if (real !== null && Number(real.mtime) > Number(own.mtime)) return false;
  if (!isConffile) return real !== null || isUnmet;

  // dpkg leaves a conffile alone unless the package has changed it.
  const touchedAt = Number((real ?? lstatFile(stripFileName(path)))?.ctime ?? 0);
  const isNewer = isUnmet && Number(own.ctime) > touchedAt;
  if (real === null) return isNewer || root === null;
  if (await wasShipped(evidence, path, sumContent(await readContent(path)))) return true;

  // Some copies round the time of an edit, but only a package gives several files the same one.
  let hasUneditedNeighbour = false;
  for (const neighbour of neighbours.filter((each) => each.isConffile)) {
    const content = await readContent(neighbour.path);
    if (sumContent(content) !== neighbour.sum) continue;
    if (Number(content?.info.mtime) === Number(real.mtime)) return true;
    hasUneditedNeighbour = true;
  }
  return isNewer && !hasUneditedNeighbour;
}
