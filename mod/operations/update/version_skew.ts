/**
 * Keeps the records that bar a host with old code from a service. A bar is set before new code can
 * change the data. It ends only when dpkg has reported the same versions on that host, or if a copy
 * from before is kept. Pure.
 *
 * @module
 */
import { firstOf } from "../../base/text/first_of.ts";
import {
  locateSkewRecord,
  parseSkewRecord,
  type SkewRecord,
} from "../../base/updates/skew_record.ts";
import type { Ground } from "../operation.ts";
import { listUnequalNodes } from "./installed_versions.ts";
import type { Versions } from "./packages.ts";
import type { Round } from "./round.ts";
import { differInVersions, listPackages, listServices, type UpdatedService } from "./services.ts";
import { stop } from "./stage.ts";

const NAMED_MAX = 12;

/** Returns the record of a service; null if no update has left its hosts unequal. */
export function readSkew({ files }: Ground, id: string): SkewRecord | null {
  return parseSkewRecord(files.read(locateSkewRecord(id)));
}

/** Stops the update at a damaged record, which may have said that the data is converted already. */
export function mustReadSkews(cluster: Ground): void {
  for (const { id, name } of listServices(cluster)) {
    const path = locateSkewRecord(id);
    if (cluster.files.read(path) === null || readSkew(cluster, id) !== null) continue;
    stop(
      `${path} is damaged, so it is unknown which versions the data of ${name} has met; undo the ` +
        `change that pentad config history ${path} shows, or install the same versions on its ` +
        `hosts and run pentad config rm ${path}`,
    );
  }
}

/** Returns the versions that dpkg has reported after their installation beside the service's data. */
export function readAppliedVersions(cluster: Ground, id: string): Versions {
  return Object.fromEntries(readSkew(cluster, id)?.applied.map((each) => each.split("=")) ?? []);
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
  for (const service of listServices(cluster)) {
    const { id, nodes } = service;
    const record = readSkew(cluster, id);
    if (record === null) continue;

    const unequal = listUnequalNodes(round, service, record.node);
    const barred = record.barred.filter((node) => !record.allowsOldCode && unequal.includes(node));
    const names = listPackages(round, id);
    const differs = nodes.some((node) => differInVersions(round, [node, record.node], names));
    const isOpen = barred.length > 0 || differs || record.isReverted || record.missed;
    if (isOpen) amendSkew(cluster, id, { barred });
    else cluster.files.remove(locateSkewRecord(id));
  }
}

/** Says where a service cannot start, and how that ends; null if no host is barred. */
export function describeBar(cluster: Ground, { id, name }: UpdatedService): string | null {
  const { node, barred = [] } = readSkew(cluster, id) ?? {};
  if (barred.length === 0) return null;
  return `a newer version may have changed the data of ${name}, so it cannot start on ` +
    `${barred.join(", ")} until pentad update finds the same package versions there as on ${node}`;
}

/** Stops an update that has had its last turn, and has still not given a barred host those versions. */
export function mustLeaveNoBar(round: Round, cluster: Ground): void {
  for (const service of listServices(cluster)) stopIfBarred(round, cluster, service);
}

/** Stops the update if one of these resources has to move, but is barred from all other hosts. */
export function mustHaveUnbarredHost(
  round: Round,
  cluster: Ground,
  moving: readonly string[],
): void {
  for (const service of listServices(cluster)) {
    const { barred = [] } = readSkew(cluster, service.id) ?? {};
    const isTrapped = service.nodes.every((node) => node === service.node || barred.includes(node));
    const mustMove = service.resources.some((id) => moving.includes(id));
    if (isTrapped && mustMove) stopIfBarred(round, cluster, service);
  }
}

function stopIfBarred(round: Round, cluster: Ground, service: UpdatedService): void {
  const bar = describeBar(cluster, service);
  if (bar === null) return;

  const names = firstOf(listPackages(round, service.id), NAMED_MAX) || "its packages";
  stop(`${bar}; compare the versions of ${names} with dpkg --list, and install the missing ones`);
}

/** Returns true if an earlier update has stopped with the service on the host that it changed. */
export function isLeftUnfinished(cluster: Ground, id: string): boolean {
  const [service] = listServices(cluster, [id]);
  return service !== undefined && readSkew(cluster, id)?.node === service.node;
}
