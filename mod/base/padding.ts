/**
 * The padding of the `standard` profile: the part of its 60 s that follows the end of a silent
 * node's lease and watchdog. A cluster can turn it off; see "Padding" in `mod/ha/DESIGN.md`. Pure.
 *
 * @module
 */
import { decodeText } from "./codec/bytes.ts";
import type { BootId } from "./id.ts";
import type { Millis } from "./time.ts";
import type { Timing } from "./timing.ts";
import type { Vitals } from "./cluster/vitals.ts";
import { TREE_FILES } from "./stored/tree_files.ts";

/** Exists unless the setting is `auto`. */
export const PADDING_FILE = TREE_FILES.padding.path;
export const PADDING_OFF = "off\n";

/** With `auto`, everything has padding except what `protect` has set up. */
export type Padding = "on" | "off" | "auto";

/** Reads {@link PADDING_FILE}. Any content but `off` means the longer wait. */
export function parsePadding(bytes: Uint8Array | null): Padding {
  if (bytes === null) return "auto";
  return decodeText(bytes)?.trim() === "off" ? "off" : "on";
}

/** Requests and files give the setting as a flag; anything else stands for the default. */
export function toPadding(flag: unknown): Padding {
  return flag === true ? "on" : flag === false ? "off" : "auto";
}

/** The faster profiles have no padding to turn off. */
export function hasPadding({ profile }: Timing): boolean {
  return profile === "standard";
}

/** The silence that proves the death of a node with a watchdog. */
export function waitMsOf(timing: Timing, isUnpadded: boolean): Millis {
  const isShort = isUnpadded && hasPadding(timing);
  return timing.deadMs + (isShort ? timing.fenceWaitMinMs : timing.fenceWaitMs);
}

/** True if the last incarnation of a node is known, and has said that it shortens its watchdog. */
export function hasShortWatchdog(
  { boot, vitals }: { readonly boot: BootId | null; readonly vitals: Vitals | null },
): boolean {
  return boot !== null && vitals?.shortWatchdog === true;
}

/**
 * The timeout for a keepalive when `leftMs` of the lease remain. Linux restarts the countdown when
 * a daemon dies with the device open, so two of these must end within `watchdogMs` after the lease.
 */
export function shortWatchdogMs({ watchdogMs }: Timing, leftMs: Millis): Millis {
  const seconds = Math.floor((leftMs + watchdogMs) / 2 / 1000);
  return Math.min(watchdogMs, seconds * 1000);
}
