/** Finds the service that a command about snapshots means, and what the tree knows of them. Pure. @module */
import { databasePath, databaseResource } from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { GUEST_ID } from "../../base/proxmox/drives.ts";
import { locateSummary, parseSummary, type SnapshotSummary } from "../../base/snapshots/summary.ts";
import { readDisk } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import type { Ground } from "../operation.ts";
import { listLivePlans } from "../protect/outline.ts";
import type { Plan } from "../protect/plan.ts";
import { listGuestServers, plansIn, writeRecord } from "../protect/record.ts";

export const IN_PROXMOX = "use the snapshots and backups of Proxmox VE, as for any other guest";

/** Returns the plan of a service that has snapshots. Otherwise the error says what it has instead. */
export function findSnapshotService(given: string, { files }: Pick<Ground, "files">): Plan {
  const plans = listLivePlans(files);
  const plan = plans.find(({ service }) => [service.name, service.resource].includes(given)) ??
    plans.find(({ request }) => request.service === given);

  if (plan !== undefined) {
    if (hasPool(files, plan)) return plan;
    const { name } = plan.service;
    throw noSnapshots(
      explainUnfitService(plan) ??
        `${name} has a plain disk; to give it snapshots, run pentad protect ${name} --snapshots`,
    );
  }

  if (GUEST_ID.test(given)) throw noSnapshots(`${given} is a guest; ${IN_PROXMOX}`);
  if (listGuestServers(files, given).length > 0) {
    throw noSnapshots(`${given} is a container of Proxmox VE; ${IN_PROXMOX}`);
  }
  const database = given.replace(/^ocf:/, "");
  if (/^[\w-]+$/.test(database) && files.read(databasePath(database)) !== null) {
    throw noSnapshots(explainDatabase(database));
  }
  const names = plans.map(({ service }) => service.name).join(", ") || "none";
  const why = `"${given}" is not among the protected services: ${names}`;
  throw new ProblemError("ha.no-such-resource", why);
}

/** Says why a service can never have snapshots, and what it has instead; null if it can have them. */
export function explainUnfitService({ service, disk, inPlace }: Plan): string | null {
  const { name, resource } = service;
  if (resource === databaseResource(name)) return explainDatabase(name);
  if (disk === null) return `${name} has no replicated disk; its files stay on each host`;
  if (inPlace === undefined) return null;
  return `${name} is protected in place, on your volume ${inPlace.device}, whose layout pentad ` +
    "does not change; take snapshots with its volume manager, or unprotect the service and " +
    "protect it again with --size";
}

export function hasPool(files: Draft, { service, disk }: Plan): boolean {
  return disk !== null && readDisk(files, service.name)?.hasPool === true;
}

/** Returns what the disk's host has last reported; null before its first report. */
export function readSummary(files: Draft, name: string): SnapshotSummary | null {
  return parseSummary(files.text(locateSummary(name)));
}

/**
 * Returns the size that a disk with a pool gives its service; null for any other disk. A cluster file
 * has this size, so that it also fits a cluster in which the same service gets a plain disk.
 */
export function findUsableSize(files: Draft, name: string): number | null {
  if (!readDisk(files, name)?.hasPool) return null;
  return plansIn(files).find(({ service }) => service.name === name)?.disk?.size ?? null;
}

/** Records that a service's disk begins again without a pool. Its new file system fills the device. */
export function forgetPool(files: Draft, name: string): void {
  const plan = plansIn(files).find(({ service }) => service.name === name);
  if (plan?.disk?.deviceBytes === undefined) return;
  const { deviceBytes: size, ...disk } = plan.disk;
  writeRecord(files, { ...plan, disk: { ...disk, size, whyPlain: "its disk was made again" } });
  files.remove(locateSummary(name));
}

function explainDatabase(name: string): string {
  return `${name} is a replicated database; it has its dumps instead, and PostgreSQL has ` +
    "pgBackRest too (see docs/backups.md)";
}

function noSnapshots(why: string): ProblemError {
  return new ProblemError("storage.snapshots-unavailable", why);
}
