/**
 * New code may convert a service's data, and DRBD takes that to the standby at once. So an update
 * first copies the service's disk. The way back restores from that copy only what packages ship,
 * because everything else may hold writes that were acknowledged since.
 *
 * @module
 */
import { isWithin, stripFileName } from "../../../base/requirements/places.ts";
import { formatBytes } from "../../../base/size.ts";
import {
  REPEATED_SUFFIX,
  type RestorePointRequest,
} from "../../../base/updates/service_packages.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { openDisk } from "../data/service_disk.ts";
import { removeTree } from "../data/remove_tree.ts";
import { mustHaveRoom } from "../data/room.ts";
import { copyTree } from "../data/tree_copy.ts";
import { openWorkDirectory } from "../data/work_directory.ts";
import { Packages } from "../footprint/packages.ts";
import { listPids, locateControlGroup, nameUnit, showUnits } from "../footprint/units.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { openEntry } from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { commandOf } from "../system/command.ts";
import {
  listShippingPackages,
  lstatFile,
  readContent,
  REVERTED_FOLDER,
  sumContent,
  writeContent,
} from "./packaged_files.ts";

/** A larger copy would delay the update for longer than the standby is out of date. */
const COPY_BYTES_MAX = 16 * 1024 ** 3;
const SUSPENSION_S = 10;

/** Takes units. It suspends them until its input ends, and fails if that takes too long. */
const SUSPEND = `trap 'systemctl kill --signal=CONT -- "$@"' EXIT
trap "" PIPE
systemctl kill --signal=STOP -- "$@"; echo; timeout ${SUSPENSION_S} cat`;

/** Copies a running service's disk as it is at one moment. Throws if that is not to be had. */
export async function keepRestorePoint(request: RestorePointRequest): Promise<void> {
  const { root, copy, directories, units } = request;
  mustBeMounted(request);
  if (directories.some((path) => isWithin(copy, path))) {
    throw new Error(`${copy} is on the service's own disk`);
  }
  const { bytes = Infinity, availableBytes = 0 } = capacitySync(root) ?? {};
  const used = bytes - availableBytes;
  if (used > COPY_BYTES_MAX) throw new Error(`it has over ${formatBytes(COPY_BYTES_MAX)} of data`);

  for (const outdated of [copy, copy + REPEATED_SUFFIX]) await removeTree(outdated);
  // apt and the host's other programs need room too.
  mustHaveRoom(stripFileName(copy), 2 * used, "a copy with as much room to spare");
  try {
    using from = await openDisk(root);
    using work = await openWorkDirectory(copy);
    using to = await work.openChild("files", 0o700);
    const trees = { from, to, stamp: work.at("stamp") };
    await copyTree({ ...trees, pass: "live" });
    await whileSuspended(units, () => copyTree({ ...trees, pass: "last" }));
    await replaceFile(work.at("packaged"), [...(await readSums(directories)).keys()].join("\n"));
  } catch (error) {
    await removeTree(copy);
    throw error;
  }
}

/** Puts back the packaged files from before the update, unless they have been edited since. */
export async function revertPackagedFiles(request: RestorePointRequest): Promise<void> {
  const { root, copy, directories } = request;
  mustBeMounted(request);
  const sums = await readSums(directories);
  const former = Deno.readTextFileSync(`${copy}/packaged`).split("\n").filter(Boolean);
  using reverted = await openWorkDirectory(`${root}/${REVERTED_FOLDER}`);

  for (const path of new Set([...former, ...sums.keys()])) {
    const before = await readContent(`${copy}/files${path}`);
    const now = await readContent(path);
    const isFromUpdate = sums.has(path) ? sumContent(now) === sums.get(path) : !lstatFile(path);
    if (!isFromUpdate || sumContent(now) === sumContent(before)) continue;

    if (now !== null) await writeContent(reverted.path + path, now);
    if (before !== null) await writeContent(path, before);
    else if (lstatFile(`${copy}/files${path}`) === null) {
      using entry = await openEntry(path);
      await Deno.remove(entry.at);
    }
  }
}

function mustBeMounted({ root, directories }: RestorePointRequest): void {
  const mounts = readMounts();
  const missing = [root, ...directories].find((path) => mountAt(mounts, path) === null);
  if (missing !== undefined) throw new Error(`${missing} is not mounted`);
}

async function readSums(directories: readonly string[]): Promise<Map<string, string>> {
  const shipping = await listShippingPackages(directories, new Packages());
  return new Map(shipping.flatMap(({ files }) => files).map(({ path, sum }) => [path, sum]));
}

/** A scope and a session of its own let the script resume the units even if the daemon is killed. */
async function whileSuspended(names: readonly string[], work: () => Promise<void>): Promise<void> {
  const units = (await showUnits(names))
    .filter((unit) => listPids(locateControlGroup(unit)).length > 0).map(nameUnit);
  if (units.length === 0) return await work();

  const scope = ["systemd-run", "--quiet", "--collect", "--scope", "--"];
  const child = commandOf([...scope, "sh", "-ec", SUSPEND, "sh", ...units], {
    detached: true,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  try {
    const { done } = await child.stdout.getReader().read();
    if (done) throw new Error(`cannot suspend ${units.join(", ")}`);
    await work();
  } finally {
    await child.stdin.close();
  }
  if (!(await child.status).success) {
    throw new Error(`copying its last changes takes over ${SUSPENSION_S} s`);
  }
}
