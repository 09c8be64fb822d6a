/**
 * Measures when a hardware watchdog resets this host, and keeps the result in the state directory.
 *
 * A host cannot record its own reset. So it records, many times a second, for how long it has
 * outlived the last keepalive. A record that an earlier boot has left unfinished is the result.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { ResetMeasurement } from "../../../base/platform/watchdog_proof.ts";
import type { Millis } from "../../../base/time.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { WatchdogFile } from "../../ffi/watchdog.ts";
import { sleep } from "../../waiting.ts";
import { withoutLease } from "../fs/lease_thread.ts";
import { readableText, readableValue } from "../fs/readable.ts";

const FILE = STATE_FILES.watchdogDrill.path;
const VERSION = STATE_FILES.watchdogDrill.version;
/** The record is overwritten in place, and fits into one sector, so a reset cannot tear it. */
const RECORD_BYTES = 512;
const STEP_MS: Millis = 50;
/** Devices round their timeout down by less than this. An earlier end had another cause. */
const EARLY_MS: Millis = 1500;
/** What tells one board and firmware from another, in /sys/class/dmi/id. */
const BOARD_FIELDS = ["product_uuid", "board_name", "bios_version"];

/** A watchdog that has not reset the host after this time counts as one that never does. */
export const MEASUREMENT_LIMIT_MS: Millis = 60_000;

/** The content of the file. */
interface DrillRecord {
  readonly version: number;
  readonly identity: string;
  readonly seconds: number;
  readonly board: string;
  /** The kernel's boot in which the drill ran. */
  readonly boot: string;
  /** When the next record would have been written at the latest; null if the host has survived. */
  readonly resetMs: Millis | null;
}

/** Returns what the last drill on this board has measured; null if none has. `root` is for tests. */
export function readMeasurement(state: string, root = ""): ResetMeasurement | null {
  const { version, identity, seconds = 0, board, boot, resetMs } = readRecord(`${root}${state}`);
  const isValid = version === VERSION && typeof identity === "string" &&
    Number.isInteger(seconds) && seconds >= 1;
  if (!isValid || board !== describeBoard(root)) return null;
  if (resetMs === null) return { identity, seconds, resetMs };

  const present = readBoot(root);
  const wasReset = present !== "" && typeof boot === "string" && boot !== present;
  if (!wasReset || typeof resetMs !== "number") return null;
  return resetMs >= 1000 * seconds - EARLY_MS ? { identity, seconds, resetMs } : null;
}

/** A device that is about to be measured, with the timeout that it has been given. */
export interface MeasuredDevice {
  readonly file: Pick<WatchdogFile, "keepAlive">;
  readonly identity: string;
  readonly seconds: number;
}

/**
 * Sends the last keepalive, and waits for the reset. Returns only if none comes, or if `signal`
 * aborts; the earlier result is then kept. The caller must stop the device afterwards.
 */
export async function awaitReset(
  state: string,
  { file, identity, seconds }: MeasuredDevice,
  signal: AbortSignal,
): Promise<void> {
  const earlier = readRecord(state);
  using output = await Deno.open(`${state}/${FILE}`, { create: true, write: true, mode: 0o600 });
  using folder = await Deno.open(state);
  await folder.sync();
  const known = {
    version: VERSION,
    identity,
    seconds,
    board: describeBoard(""),
    boot: readBoot(""),
  };

  let outcome = earlier;
  try {
    const began = boottime();
    file.keepAlive();
    let last = began;
    let longest = STEP_MS;
    while (!signal.aborted) {
      const now = boottime();
      if (now - began > MEASUREMENT_LIMIT_MS) {
        outcome = { ...known, resetMs: null };
        break;
      }
      longest = Math.max(longest, now - last);
      last = now;
      // The reset may come at any time until the next record is on the disk, two steps from now.
      await writeRecord(output, { ...known, resetMs: Math.ceil(now - began + 2 * longest) });
      await sleep(STEP_MS);
    }
  } finally {
    await writeRecord(output, outcome);
  }
}

async function writeRecord(file: Deno.FsFile, record: Partial<DrillRecord>): Promise<void> {
  const sector = Buffer.alloc(RECORD_BYTES, " ");
  sector.write(JSON.stringify(record));
  await file.seek(0, Deno.SeekMode.Start);
  await file.write(sector);
  await file.syncData();
}

/** A missing or damaged file has no fields. Their types are unchecked. */
function readRecord(state: string): Partial<DrillRecord> {
  try {
    return JSON.parse(withoutLease(() => readableText(`${state}/${FILE}`)) ?? "") ?? {};
  } catch {
    return {};
  }
}

function describeBoard(root: string): string {
  return BOARD_FIELDS.map((name) => readableValue(`${root}/sys/class/dmi/id/${name}`)).join(" ");
}

function readBoot(root: string): string {
  return readableValue(`${root}/proc/sys/kernel/random/boot_id`) ?? "";
}
