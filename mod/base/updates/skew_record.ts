/**
 * While an update is under way, the hosts of a service have different versions, and old code may not
 * understand what new code has written. `ha/updates/KIND-NAME` exists from before dpkg meets the
 * service's data until all of its hosts have the same versions. Pure.
 *
 * @module
 */
import { decodeText } from "../codec/bytes.ts";
import { findStem } from "../stored/stored_file.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const SKEW_FOLDER = findStem(TREE_FILES.updates);

export interface SkewRecord {
  /** The node on which new code has met the data. */
  readonly node: string;
  readonly resources: readonly string[];
  /** The nodes on which those resources must not start. */
  readonly barred: readonly string[];
  /** True if old code may start, because a copy from before is kept or there is no data. */
  readonly allowsOldCode: boolean;
  /** The directory on `node` that has the copy. */
  readonly copy: string | null;
  /** Each `NAME=VERSION` whose installation beside the data has succeeded. */
  readonly applied: readonly string[];
  /** True if the way back has restored the files of the former packages. */
  readonly isReverted: boolean;
  /** The packages that a failover has kept from meeting the data, each with its former version. */
  readonly missed?: Readonly<Record<string, string>> | undefined;
}

/** Returns the path of the record for the resource or group that stands for a service. */
export function locateSkewRecord(service: string): string {
  return `${SKEW_FOLDER}/${service.replace(":", "-")}`;
}

/** Returns true for the path of such a record. */
export function isSkewRecordPath(path: string): boolean {
  return path.startsWith(`${SKEW_FOLDER}/`);
}

/** Returns null if the file is missing or damaged. */
export function parseSkewRecord(bytes: Uint8Array | null): SkewRecord | null {
  try {
    const record = JSON.parse(bytes === null ? "{}" : decodeText(bytes) ?? "");
    const hasLists = [record.resources, record.barred, record.applied].every(Array.isArray);
    return hasLists && typeof record.node === "string" ? record : null;
  } catch {
    return null;
  }
}
