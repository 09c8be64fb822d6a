/**
 * The list of files that each backup carries. restic keeps the contents of files, but loses holes,
 * some hard links and some attributes, and what it loses depends on its version. So a restore
 * compares every file with its entry, and mends the difference. Pure.
 *
 * @module
 */
import * as z from "zod/mini";
import { parseJson } from "../codec/json.ts";
import { ProblemError } from "../problem/problem.ts";

const ID = z.uint32();
const OFFSET = z.int().check(z.nonnegative());
/** Each character stands for one byte, because the names of files have no encoding. */
const BYTES = z.string().check(z.regex(/^[^\0\u0100-\uffff]+$/));
const NAME = BYTES.check(z.regex(/^(?!\.\.?$)[^/]+$/));
const PATH = z.array(NAME);

const ENTRY = z.object({
  path: PATH,
  mode: ID,
  uid: ID,
  gid: ID,
  /** Seconds since 1970, and nanoseconds. */
  mtime: z.tuple([z.int(), ID]),
  /** The extended attributes, with the ACLs. Each value is in base 64. */
  attributes: z.optional(z.array(z.tuple([BYTES, z.base64()]))),
  size: z.optional(OFFSET),
  /** The start and the end of each hole. */
  holes: z.optional(z.array(z.tuple([OFFSET, OFFSET]))),
  /** Where a symbolic link points. */
  target: z.optional(BYTES),
  /** The number of a device, as mknod(2) takes it. */
  device: z.optional(ID),
  /** The path of an earlier entry for the same file. */
  sameAs: z.optional(PATH),
});

/** One name of a file. A directory's entry follows those of its files. */
export type InventoryEntry = z.infer<typeof ENTRY>;

/** Returns the entry in one line of an inventory. No path in it leads out of its tree. */
export function parseEntry(line: string): InventoryEntry {
  const { data } = ENTRY.safeParse(parseJson(line));
  if (data !== undefined) return data;
  throw new ProblemError("backup.bad-backup", "its list of files is damaged");
}

/** Returns the first field in which a file differs from its entry; null if there is none. */
export function findDifference(wanted: InventoryEntry, found: InventoryEntry): string | null {
  const fields = [
    "mode",
    "uid",
    "gid",
    "mtime",
    "attributes",
    "size",
    "holes",
    "target",
    "device",
  ] as const;
  return fields.find((key) => JSON.stringify(wanted[key]) !== JSON.stringify(found[key])) ?? null;
}

/** Returns how many bytes of a file are holes. */
export function measureHoles({ holes = [] }: InventoryEntry): number {
  return holes.reduce((sum, [start, end]) => sum + end - start, 0);
}
