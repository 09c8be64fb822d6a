/**
 * Decides what becomes of a device with external metadata. That metadata does not go wherever the
 * data goes: it would call a new, empty device up to date. So what is on the device decides. Pure.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";

export interface ExternalCopy {
  /** `own` is the disk's file system. */
  readonly content: "own" | "blank" | "foreign";
  /** True if this host has the metadata that it made for this device. */
  readonly hasMetadata: boolean;
  /** True if an administrator has asked for a new copy on it. */
  readonly isOverwritten: boolean;
}

/**
 * `keep`: DRBD goes on with the metadata. `begin`: it gets new metadata, and nothing is lost by that.
 * `overwrite`: likewise, once the other copy is seen to be whole. `refuse`: DRBD must not get it.
 */
export type Attachment = "keep" | "begin" | "overwrite" | "refuse";

export function chooseAttachment(
  { content, hasMetadata, isOverwritten }: ExternalCopy,
  { current, isNew }: Pick<ReplicatedDisk, "current" | "isNew">,
  self: string,
): Attachment {
  if (content === "foreign") return "refuse";
  if (content === "blank") {
    return current.length > 0 && !current.includes(self) ? "begin" : "refuse";
  }
  if (isOverwritten) return "overwrite";
  if (hasMetadata) return "keep";
  return isNew && current.includes(self) ? "begin" : "refuse";
}
