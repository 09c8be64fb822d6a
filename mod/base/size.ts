/** Human-readable disk sizes. Units are powers of 1024, as in LVM and Proxmox VE. @module */
import { counted } from "./text/counted.ts";

const UNITS = ["", "K", "M", "G", "T", "P"] as const;
const SIZE = /^(\d+(?:\.\d+)?)\s*([KMGTP]?)(?:i?B)?$/i;

/**
 * Parses a size such as `100G`, `1.5 TiB` or `4096`; null if it is invalid or not a whole number of
 * bytes.
 */
export function parseSize(text: string): number | null {
  const [, number = "", unit = ""] = SIZE.exec(text.trim()) ?? [];
  if (number === "") return null;
  const bytes = Math.round(
    Number(number) * 1024 ** UNITS.findIndex((each) => each === unit.toUpperCase()),
  );
  return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : null;
}

/** Formats a size in the largest unit that gives a value of at least 1, such as `1.5 GiB`. */
export function formatBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.max(0, Math.floor(Math.log2(bytes || 1) / 10)));
  const value = Number((bytes / 1024 ** power).toFixed(1));
  return `${value >= 100 ? value.toFixed(0) : value} ${
    power === 0 ? "bytes" : `${UNITS[power]}iB`
  }`;
}

/** Formats a resource's requirements, such as `4 GiB of memory and 2 cores`. */
export function formatNeeds(needs: { readonly memory: number; readonly cores: number }): string {
  const { memory } = needs;
  const cores = Number(needs.cores.toFixed(1));
  return [
    ...(memory > 0 ? [`${formatBytes(memory)} of memory`] : []),
    ...(cores > 0 ? [counted(cores, "core")] : []),
  ].join(" and ");
}
