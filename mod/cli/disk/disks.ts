/** Reads the files that describe the replicated disks. @module */
import {
  diskAt,
  DISKS_FOLDER,
  parseDisk,
  type ReplicatedDisk,
} from "../../base/cluster/replicated_disk.ts";
import type { Cli } from "../cli.ts";
import { readRecords } from "../client/tree_file.ts";

/** Disks by name; null if a disk's file cannot be read. */
export type Disks = ReadonlyMap<string, ReplicatedDisk | null>;

export async function allDisks(cli: Cli): Promise<Disks> {
  return await readRecords(cli, DISKS_FOLDER, { nameAt: diskAt, parse: parseDisk });
}
