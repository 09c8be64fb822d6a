/**
 * Makes a pool's file system available for its mount, and completes a conversion that has been
 * prepared. The header on the device decides, never a resource's text. This runs in the daemon and
 * takes no lock: every other user of a pool needs the mount, or is killed by the mappings' removal.
 * It needs no lease either, because DRBD refuses it on any host but the writer.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { formatWorkerProblem } from "../../../base/shell/worker_problem.ts";
import { CHUNK_BYTES } from "../../../base/snapshots/layout.ts";
import { locateMapping } from "../../../base/snapshots/mappings.ts";
import { findPressure } from "../../../base/snapshots/retention.ts";
import type { Millis } from "../../../base/time.ts";
import type { Activation, PoolPort } from "../../process_port.ts";
import { callDataWorker } from "../data/worker_call.ts";
import { printLine } from "../fs/off_thread.ts";
import { readMounts } from "../fuse/mountinfo.ts";
import {
  createMappings,
  describePool,
  describeVolume,
  readPoolStatus,
  releaseMappings,
  runTool,
  type Tables,
} from "./device_mapper.ts";
import {
  type Catalog,
  completeHeader,
  damaged,
  type Header,
  mustNotBeConverted,
  readAt,
  readContents,
  readHeader,
  readPreparation,
  writeAt,
} from "./header.ts";

/** These are fields of dm-thin's superblock. */
const THIN = { flagsAt: 4, needsCheck: 1, magicAt: 32, magic: 27022010n, bytes: 40 } as const;
/** This is how the C library words the error that the kernel returns for that. */
const BAD_CHECKSUM = "Invalid or incomplete multibyte";

/** The devices whose activation has outlasted its start, which the next start then waits for. */
const running = new Map<string, Promise<Activation>>();

export const LINUX_POOLS: PoolPort = { activate };

function activate(device: string, limitMs: Millis, done: (outcome: Activation) => void): void {
  const work = running.get(device) ?? activateDisk(device)
    .then((source) => ({ source }), (error) => ({ why: describeFailure(device, error) }))
    .finally(() => running.delete(device));
  running.set(device, work);

  const late = Promise.withResolvers<Activation>();
  const why = `${device} has not responded in ${limitMs} ms`;
  const timer = setTimeout(() => late.resolve({ why }), limitMs);
  Promise.race([work, late.promise]).finally(() => clearTimeout(timer)).then(done);
}

/** Returns the device that holds the disk's file system: for a plain disk, the given one. */
export async function activateDisk(device: string): Promise<string> {
  const live = locateMapping(device, "live");
  const mounted = readMounts().find(({ source }) => source === live || source === device);
  if (mounted !== undefined) return mounted.source;

  const contents = await readContents(device).catch((error) => {
    // The mount of a device that cannot be read says why, and fails on a pool's label anyway.
    if (error instanceof ProblemError) throw error;
    return null;
  });
  if (contents === null) return device;
  if (contents.kind === "plain") return await convertIfPrepared(device, contents.fileSystemBytes);

  const catalog = await completeHeader(device, await mapAfresh(device, () => readHeader(device)));
  await makeRoom(device, catalog).catch((error) => {
    printLine(`cannot make room in the pool on ${device}: ${messageOf(error)}`);
  });
  return live;
}

/** A mount writes, so on a full pool it would wait for the room that retention makes only after it. */
async function makeRoom(device: string, { volumeBytes }: Catalog): Promise<void> {
  if (findPressure({ ...await readPoolStatus(device), volumeBytes }) !== "critical") return;
  await callDataWorker("relieve-pool", { volume: locateMapping(device, "live") });
}

export function describeTables(device: string, catalog: Catalog): Tables {
  const live = describeVolume(device, catalog.live, catalog.volumeBytes);
  return [...describePool(device, catalog), ["live", live]];
}

/** Mappings that an earlier mount has left may show another volume, or a pool that has failed. */
async function mapAfresh(device: string, read: () => Promise<Header>): Promise<Header> {
  const map = async () => {
    const header = await read();
    await mapPool(device, header.catalog);
    return header;
  };
  return await map().catch(async () => {
    await releaseMappings(device);
    return await map().catch((error) => {
      if (!messageOf(error).includes(BAD_CHECKSUM)) throw error;
      throw damaged(device, "its metadata has a wrong checksum");
    });
  });
}

async function mapPool(device: string, catalog: Catalog): Promise<void> {
  const tables = describeTables(device, catalog);
  const { buffer } = await readAt(device, catalog.metadata[0]?.offset ?? 0, THIN.bytes);
  const superblock = new DataView(buffer);
  // The kernel would take zeros for a new pool, and format it.
  if (superblock.getBigUint64(THIN.magicAt, true) !== THIN.magic) {
    throw damaged(device, "the beginning of its metadata has been overwritten");
  }
  if ((superblock.getUint32(THIN.flagsAt, true) & THIN.needsCheck) === 0) {
    return await createMappings(device, tables);
  }

  // After an error, the kernel keeps the pool read-only until its metadata has been checked.
  await createMappings(device, tables.slice(0, 1));
  await runTool("thin_check", "--clear-needs-check-flag", locateMapping(device, "meta"))
    .catch((error) => {
      throw damaged(device, `thin_check does not accept its metadata: ${messageOf(error)}`);
    });
  await createMappings(device, tables.slice(1));
}

/** Until the label is written, the plain file system is untouched, and a failure leaves it in use. */
async function convertIfPrepared(device: string, bytes: number | null): Promise<string> {
  if (bytes === null) await mustNotBeConverted(device);
  const header = bytes === null ? null : await readPreparation(device, bytes).catch(() => null);
  if (header === null) return device;

  const live = locateMapping(device, "live");
  try {
    await mapAfresh(device, () => Promise.resolve(header));
    await writeAt(live, 0, await readAt(device, 0, CHUNK_BYTES));
  } catch (error) {
    printLine(`${device} stays without snapshots: ${messageOf(error)}`);
    await releaseMappings(device).catch(() => {});
    return device;
  }

  await completeHeader(device, header);
  return live;
}

function describeFailure(device: string, error: unknown): string {
  if (error instanceof ProblemError) return formatWorkerProblem(error.problem);
  const why = `the pool on ${device} cannot be activated: ${messageOf(error)}`;
  return formatWorkerProblem({ code: "storage.pool-inactive", why });
}
