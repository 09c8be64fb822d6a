/**
 * Keeps the records that bar a host with old code from a service. A bar is set before new code can
 * change the data. It ends when that host has the same versions, or a copy from before is kept. Pure.
 *
 * @module
 */
import {
  locateSkewRecord,
  parseSkewRecord,
  type SkewRecord,
} from "../../base/updates/skew_record.ts";
import type { Ground } from "../operation.ts";
import type { Round } from "./round.ts";
import { differInVersions, listPackages, listServices, type UpdatedService } from "./services.ts";

/** Returns the record of a service; null if no update has left its hosts unequal. */
export function readSkew({ files }: Ground, id: string): SkewRecord | null {
  return parseSkewRecord(files.read(locateSkewRecord(id)));
}

/** Records that new code on `given.node` meets the service's data. */
export function beginSkew(
  { files }: Ground,
  { id, resources }: UpdatedService,
  given: Pick<SkewRecord, "node" | "barred" | "copy" | "allowsOldCode" | "missed">,
): void {
  const record: SkewRecord = { ...given, resources, applied: [], isReverted: false };
  files.write(locateSkewRecord(id), `${JSON.stringify(record)}\n`);
}

/** Changes the record of a service, if it has one. */
export function amendSkew(cluster: Ground, id: string, change: Partial<SkewRecord>): void {
  const record = readSkew(cluster, id);
  if (record === null) return;
  cluster.files.write(locateSkewRecord(id), `${JSON.stringify({ ...record, ...change })}\n`);
}

/** Lifts the bars that are no longer needed. The facts about all hosts must be current. */
export function settleSkews(round: Round, cluster: Ground): void {
  for (const { id, nodes } of listServices(cluster)) {
    const record = readSkew(cluster, id);
    if (record === null) continue;

    const names = listPackages(round, id);
    const behind = nodes.filter((node) => differInVersions(round, [node, record.node], names));
    const barred = record.barred.filter((node) => !record.allowsOldCode && behind.includes(node));
    if (behind.length > 0 || record.isReverted || record.missed) amendSkew(cluster, id, { barred });
    else cluster.files.remove(locateSkewRecord(id));
  }
}

/** Returns true if an earlier update has stopped with the service on the host that it changed. */
export function isLeftUnfinished(cluster: Ground, id: string): boolean {
  const [service] = listServices(cluster, [id]);
  return service !== undefined && readSkew(cluster, id)?.node === service.node;
}
