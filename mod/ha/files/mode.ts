/**
 * The cluster-wide HA mode, stored as a single word in the file `ha/disarmed`. `disarmed`: nothing
 * is started, stopped, moved or fenced. `arming`: not every node has reported yet that it holds its
 * lease again. If the file does not exist, HA is armed.
 *
 * Each node's entry in `ha/manager_status` records whether it may run resources without a lease.
 * Disarming is thus recorded in two files, so that if one of them is removed, the other still shows
 * that a node may be running resources without a lease.
 *
 * @module
 */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";

export const DISARM_FILE = TREE_FILES.disarmed.path;
const IGNORING = "disarmed ignore";

/** Whether HA is armed, disarmed or being armed again, cluster-wide. */
export type Mode = "armed" | "disarmed" | "arming";

/**
 * Returns the mode from the content of `ha/disarmed`; `bytes` is null if there is no such file. If
 * the file cannot be read, the mode is `disarmed`.
 */
export function modeIn(bytes: Uint8Array | null): Mode {
  if (bytes === null) return "armed";
  return decodeText(bytes)?.trim() === "arming" ? "arming" : "disarmed";
}

/** Returns the content of `ha/disarmed` for a mode; null if that file must be removed. */
export function printMode(mode: Mode, ignores = false): Uint8Array | null {
  if (mode === "armed") return null;
  return encodeText(`${mode === "disarmed" && ignores ? IGNORING : mode}\n`);
}

/**
 * True if HA was disarmed so that users can start, stop and move guests as if they had no HA. Only
 * Proxmox VE treats that differently from any other disarming.
 */
export function ignoresGuests(bytes: Uint8Array | null): boolean {
  return bytes !== null && decodeText(bytes)?.trim() === IGNORING;
}
