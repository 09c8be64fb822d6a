/**
 * Sets a restored server's backups up again, to the repository that it came from. A repository that is
 * good enough to restore from may be read-only, or within one host's reach, and that stops no restore.
 * Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { openRepository } from "../backups/access.ts";
import { writeBackupConfig } from "../backups/stored.ts";
import type { Cluster } from "../operation.ts";
import type { Plan } from "../protect/plan.ts";
import { DONE, type Task } from "../protect/task.ts";
import { hasPool } from "../snapshots/stored.ts";
import { PENDING_ACCESS_FILE, readPendingConfig } from "./pending_access.ts";

/** The first host has read the repository by now. The standby's trial adds its ID to the pending access. */
export function tryRepository(
  { standby: node }: Plan,
): Task<`trying the repository from ${string}`> {
  return {
    name: `trying the repository from ${node}`,
    runsOn: node,
    *run({ files, note }) {
      const { repository, ...pending } = readPendingConfig(files);
      const noteFailure = (why: string) => note(`the repository cannot take new backups: ${why}`);
      try {
        const { id, hostKeys } = yield* openRepository(repository, { node, mayCreate: false });
        if (id === null) {
          noteFailure(`${node} finds none there`);
          return DONE;
        }
        const ssh = repository.ssh && { ...repository.ssh, hostKeys };
        const tried = { ...pending, repository: { ...repository, ssh }, repositoryId: id };
        files.write(PENDING_ACCESS_FILE, JSON.stringify(tried));
      } catch (error) {
        if (!(error instanceof ProblemError)) throw error;
        noteFailure(error.problem.why);
      }
      return DONE;
    },
  };
}

/** Runs in the transaction that defines the server. */
export function resumeBackups(plan: Plan, cluster: Cluster): void {
  const { files, note } = cluster;
  const { name } = plan.service;
  // The check of a plan stores no access.
  if (files.read(PENDING_ACCESS_FILE) === null) return;

  const config = readPendingConfig(files);
  files.remove(PENDING_ACCESS_FILE);
  if (config.repositoryId !== undefined && hasPool(files, plan)) {
    return writeBackupConfig(cluster, name, config);
  }
  note(`ATTENTION: ${name} has NO BACKUPS from now on; set them up with pentad backup set ${name}`);
}
