/** Checks the fields that volumes and snapshots have in common. @module */
import { isBetween } from "../cluster/replicated_disk.ts";
import { isNodeName } from "../id.ts";

export const SECTOR_BYTES = 512;

export function isNode(value: unknown): boolean {
  return typeof value === "string" && isNodeName(value);
}

export function isSize(value: unknown): boolean {
  return isBetween(value, SECTOR_BYTES) && Number(value) % SECTOR_BYTES === 0;
}

export function matches(value: unknown, pattern: RegExp): boolean {
  return typeof value === "string" && pattern.test(value);
}
