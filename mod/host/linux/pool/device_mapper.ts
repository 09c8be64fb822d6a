/**
 * Runs dmsetup for a pool. Each call may hang while DRBD is suspended, but only in its own process.
 *
 * @module
 */
import type { PoolUsage } from "../../../base/snapshots/catalog.ts";
import {
  CHUNK_BYTES,
  type Extent,
  METADATA_BLOCK_BYTES,
  type PoolLayout,
  sumBytes,
} from "../../../base/snapshots/layout.ts";
import {
  DMSETUP,
  locateMapping,
  locateRunFile,
  nameMapping,
  type PoolPart,
  POOLS_FOLDER,
  RELEASE_POOL,
} from "../../../base/snapshots/mappings.ts";
import { SECTOR_BYTES } from "../../../base/volumes/fields.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableNames } from "../fs/readable.ts";
import { AS_ORDINARY } from "../process/cgroup.ts";
import { commandOf, outputOf, textOf } from "../system/command.ts";

const MODULE = "dm-thin-pool";
const ERROR_BYTES_MAX = 4096;
/** udev opens a new mapping briefly, and a process that has been killed needs a moment to end. */
const RELEASE = `${RELEASE_POOL}tries=25; until release_pool "$1"; do ` +
  'tries=$((tries - 1)); [ "$tries" -gt 0 ] && sleep 0.2 || exit 1; done';
/**
 * A volume that stayed suspended would stop its service for good. So these commands run outside the
 * caller's session and control group, and begin only once they hold a lock of their own. A suspension
 * that waits, as for a full pool, is given up.
 */
const WHILE_SUSPENDED = `${AS_ORDINARY}; trap "" HUP INT PIPE TERM; dm="${DMSETUP.join(" ")}"
exec 9>> "$1" && flock 9 && echo && read -r _ || exit
timeout -s KILL 10 $dm suspend --nolockfs "$2" && $dm message "$3" 0 "$4"
status=$?; $dm resume --nolockfs "$2" && exit $status`;

/** The lines of each mapping's table. A mapping comes after those that it uses. */
export type Tables = readonly (readonly [PoolPart, readonly string[]])[];

export interface PoolStatus extends PoolUsage {
  readonly metadataBytes: number;
  /** False once the kernel refuses to change the metadata, which is then full or damaged. */
  readonly isWritable: boolean;
  /** The block of a frozen copy of the metadata, which keeps deleted snapshots from being freed. */
  readonly heldRoot: string | null;
}

/** Returns the output of a program that may be in an sbin directory; throws its complaint. */
export async function runTool(...command: readonly string[]): Promise<string> {
  const { code, out, err } = await outputOf(command, { env: buildEnvironment() });
  if (code === 0) return out;
  throw new Error(err.trim().split("\n")[0] || `${command[0]} exited with ${code}`);
}

export function dmsetup(...words: readonly string[]): Promise<string> {
  return runTool(...DMSETUP, ...words);
}

/** Returns why this host cannot have disks with snapshots; null if it can. */
export async function findPoolObstacle(): Promise<string | null> {
  await loadModule();
  const targets = await dmsetup("targets").catch((error) => error);
  if (targets instanceof Deno.errors.NotFound) return "the package dmsetup is not installed";
  if (!/^thin-pool\s/m.test(String(targets))) return `the kernel lacks the module ${MODULE}`;

  return await runTool("thin_dump", "--version").then(
    () => null,
    () => "the package thin-provisioning-tools is not installed",
  );
}

/** Returns the tables of a pool, without those of its volumes. Discards stop at the pool. */
export function describePool(device: string, { metadata, data }: PoolLayout): Tables {
  const parts = `${locateMapping(device, "meta")} ${locateMapping(device, "data")}`;
  const options = `${CHUNK_BYTES / SECTOR_BYTES} 0 1 no_discard_passdown`;
  return [
    ["meta", concatenate(device, metadata)],
    ["data", concatenate(device, data)],
    ["pool", [`0 ${sumBytes(data) / SECTOR_BYTES} thin-pool ${parts} ${options}`]],
  ];
}

export function describeVolume(device: string, id: number, bytes: number): readonly string[] {
  return [`0 ${bytes / SECTOR_BYTES} thin ${locateMapping(device, "pool")} ${id}`];
}

/** Creates the mappings with one process. Fails if one of them exists. */
export async function createMappings(device: string, tables: Tables): Promise<void> {
  registerPool(device);
  await loadModule();
  const specifications = tables.map(([part, lines]) => {
    const name = nameMapping(device, part);
    // Neither LVM nor blkid reads a device with such a UUID, so they cannot hang on it.
    return [name, `LVM-${name}-private`, "", "rw", ...lines].join(",");
  });
  await dmsetup("create", "--concise", specifications.join(";"));
}

/** Replaces the tables of mappings that are in use. No mapping stays suspended between two calls. */
export async function reloadMappings(device: string, tables: Tables): Promise<void> {
  for (const [part, lines] of tables) {
    await dmsetup("reload", nameMapping(device, part), "--table", lines.join("\n"));
    await dmsetup("resume", "--nolockfs", nameMapping(device, part));
  }
}

/** Removes whatever a pool has mapped, as a demotion does. Throws while it is in use. */
export async function releaseMappings(device: string): Promise<void> {
  registerPool(device);
  await runTool("sh", "-c", RELEASE, "sh", device);
}

export async function tellPool(device: string, message: string): Promise<void> {
  await dmsetup("message", nameMapping(device, "pool"), "0", message);
}

/** Sends the message while the live volume's requests wait. */
export async function tellPoolAtRest(device: string, message: string): Promise<void> {
  const names = [nameMapping(device, "live"), nameMapping(device, "pool")];
  const words = [locateRunFile(device, "pause.lock"), ...names, message];
  const child = commandOf(["setsid", "--wait", "sh", "-c", WHILE_SUSPENDED, "sh", ...words], {
    cwd: "/",
    clearEnv: true,
    env: buildEnvironment(),
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const complaints = textOf(child.stderr, ERROR_BYTES_MAX);

  for await (const _isReady of child.stdout) {
    await ReadableStream.from([new TextEncoder().encode("\n")]).pipeTo(child.stdin);
    break;
  }

  const [{ success }, err] = await Promise.all([child.status, complaints]);
  if (!success) throw new Error(err.trim().split("\n")[0] || "the disk did not come to rest");
}

/** Returns the thin volume that a mapping shows; null if it has been closed by force, or is gone. */
export async function findMappedVolume(device: string, part: PoolPart): Promise<number | null> {
  const table = await dmsetup("table", nameMapping(device, part)).catch(() => "");
  const [, id] = /^0 \d+ thin \S+ (\d+)/.exec(table) ?? [];
  return id === undefined ? null : Number(id);
}

/** Takes no lock, so the daemon may call it. */
export async function readPoolStatus(device: string): Promise<PoolStatus> {
  const line = await dmsetup("status", "--noflush", nameMapping(device, "pool"));
  const fields = / thin-pool \d+ (\d+)\/(\d+) (\d+)\/(\d+) (\S+) (\S+)/.exec(line);
  if (fields === null) throw new Error(`the pool on ${device} has failed: ${line.trim()}`);

  const [usedBlocks = 0, blocks = 1, usedChunks = 0, chunks = 0] = fields.slice(1, 5).map(Number);
  const [heldRoot = "-", mode] = fields.slice(5);
  return {
    poolBytes: chunks * CHUNK_BYTES,
    usedBytes: usedChunks * CHUNK_BYTES,
    metadataShare: usedBlocks / blocks,
    metadataBytes: blocks * METADATA_BLOCK_BYTES,
    isWritable: mode !== "ro",
    heldRoot: heldRoot === "-" ? null : heldRoot,
  };
}

/** Creates the pool's main lock, by which the demotion knows that it has to look for mappings. */
export function registerPool(device: string): void {
  inMemory(POOLS_FOLDER, () => {
    Deno.mkdirSync(POOLS_FOLDER, { recursive: true, mode: 0o700 });
    Deno.writeTextFileSync(locateRunFile(device, "main.lock"), "");
  });
}

function concatenate(device: string, extents: readonly Extent[]): readonly string[] {
  return extents.map(({ offset, bytes }, index) => {
    const start = sumBytes(extents.slice(0, index));
    return `${start / SECTOR_BYTES} ${bytes / SECTOR_BYTES} linear ${device} ${
      offset / SECTOR_BYTES
    }`;
  });
}

/** The target may be built in, so a failure decides nothing. */
async function loadModule(): Promise<void> {
  if (readableNames(`/sys/module/${MODULE.replaceAll("-", "_")}`).length > 0) return;
  await runTool("modprobe", MODULE).catch(() => {});
}

export function buildEnvironment(): Record<string, string> {
  return { PATH: `${Deno.env.get("PATH") ?? "/usr/bin:/bin"}:/usr/sbin:/sbin`, LC_ALL: "C" };
}
