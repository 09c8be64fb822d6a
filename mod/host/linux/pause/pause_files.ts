/**
 * The two files of a pause in the run directory. The daemon writes its plan into one. The keeper
 * writes the other before it freezes anything, so that a later keeper finds every frozen group.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { OTHER_FILES } from "../../../base/stored/other_files.ts";
import type { FreezeTarget, PauseRecord } from "../../ports.ts";
import { smallText } from "../fs/files.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { kernelBoot } from "../process/proc.ts";
import { replaceRunFile } from "../process/run_directory.ts";

const FORMAT = OTHER_FILES.pauses.version;
const BYTES_MAX = 4 * 1024 * 1024;

/** The content of either file. */
export interface StoredPause extends PauseRecord {
  readonly targets: Readonly<Record<ResourceId, FreezeTarget>>;
  /** The directories of the control groups that may be frozen. */
  readonly groups: readonly string[];
}

/** Returns null if the file is missing, damaged, or from an earlier boot. */
export function readPause(path: string): StoredPause | null {
  try {
    const { format, boot, pause } = JSON.parse(inMemory(path, () => smallText(path, BYTES_MAX)));
    const isWhole = Array.isArray(pause.groups) && Array.isArray(pause.plan.services);
    return format === FORMAT && boot === kernelBoot() && isWhole ? pause : null;
  } catch {
    return null;
  }
}

/** Replaces or removes the file. Returns false if there is none now: an outdated one never stays. */
export function writePause(path: string, pause: StoredPause | null): boolean {
  const text = pause && JSON.stringify({ format: FORMAT, boot: kernelBoot(), pause });
  return replaceRunFile(path, text);
}
