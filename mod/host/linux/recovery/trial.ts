/** Tries a service's newest backup: restores it, boots a server without a network, and removes it all. @module */
import type { Backup, Series } from "../../../base/backups/layout.ts";
import type { RepositoryAccess } from "../../../base/backups/repository.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { nameBackup } from "../../../base/recovery/choice.ts";
import { describeOutage } from "../../../base/recovery/outage.ts";
import { awaitUnitsAndPorts } from "../server/comparison.ts";
import { bootCopy, locateFiles } from "./copies.ts";
import { fetchBackup } from "./fetch.ts";
import { findBackup } from "./lookup.ts";
import { openScratch } from "./scratch.ts";

export interface BackupTrial extends Series {
  /** The service's waivers. With `trial` among them, a server is not booted. */
  readonly waived: readonly string[];
  readonly onProgress: (text: string) => void;
}

/**
 * Returns the backup that has passed, and what the trial has left untried. Throws a `ProblemError` if
 * the backup fails, and a `NoRoomError` if this host cannot spare the room.
 */
export async function tryBackup(
  access: RepositoryAccess,
  { cluster, service, waived, onProgress }: BackupTrial,
): Promise<{ readonly backup: Backup; readonly note: string | null }> {
  const { backup, definition } = await findBackup(access, { cluster, service, zone: "UTC" });
  const { server, disk } = definition;
  // No copy of a user's has a dot in its name.
  await using scratch = await openScratch(`${service}.trial`, disk);
  const target = locateFiles(scratch, server !== undefined);
  await fetchBackup({ access, backup, target, onProgress });

  if (server === undefined) return { backup, note: null };
  if (waived.includes("trial")) {
    return { backup, note: "it was not booted, because of --waive trial" };
  }

  onProgress("booting it without a network");
  const { boot, run } = await bootCopy(scratch, server);
  const isPrivileged = server.properties.privileges === "host";
  const workload = isPrivileged ? { units: [], ports: [] } : server.workload;
  const failure = await awaitUnitsAndPorts(run, { boot, workload, waived });
  if (failure !== null) {
    const why = `backup ${nameBackup(backup.id)} has all its files, but ${failure}`;
    throw new ProblemError("backup.trial-failed", why);
  }
  const note = "it booted without its privileges, so its units were not compared";
  return { backup, note: isPrivileged ? note : describeOutage(server.outage, waived) };
}
