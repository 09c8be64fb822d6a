/** The operations on the backups of services. Those that are one transaction are here. Pure. @module */
import * as z from "zod";
import { locateBackupConfig } from "../../base/backups/config.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { operation } from "../operation.ts";
import { findSnapshotService } from "../snapshots/stored.ts";
import { provideSftpKey } from "./access.ts";
import { BACKUP_RUN, BACKUP_TRIAL } from "./run.ts";
import { BACKUP_SET, SET_LOCK } from "./set.ts";
import { mustHaveBackups, removeBackupConfig } from "./stored.ts";

const COMMON = {
  input: () => ({ name: z.string().min(1).max(128) }),
  subject: ({ name }: { readonly name: string }) => name,
  locks: () => [SET_LOCK],
};

const UNSET = operation({
  ...COMMON,
  name: "backup unset",
  method: "DELETE",
  path: "/v1/services/{name}/backup",
  summary: "Ends the backups of a service, and forgets the password; the repository stays",
  result: () => z.strictObject({ service: z.string() }),
  problems: ["backup.not-set", "storage.snapshots-unavailable", "ha.no-such-resource"],
  begin(input, cluster) {
    const { name } = findSnapshotService(input.name, cluster).service;
    // A damaged file is removed too.
    if (cluster.files.read(locateBackupConfig(name)) === null) mustHaveBackups(cluster.files, name);
    removeBackupConfig(cluster.files, name);
    return { result: { service: name } };
  },
});

/** It is one transaction, so its result is stored nowhere. */
const PASSWORD = operation({
  ...COMMON,
  name: "backup password",
  method: "POST",
  path: "/v1/services/{name}/backup/password",
  summary: "Returns the password that pentad has generated for a service's repository, once",
  result: () => z.strictObject({ password: z.string().nullable() }),
  problems: ["backup.not-set", "backup.password-shown", "ha.no-such-resource"],
  locks: () => [],
  begin(input, cluster) {
    const { name } = findSnapshotService(input.name, cluster).service;
    const { isPasswordUnseen, ...config } = mustHaveBackups(cluster.files, name);
    const path = locateBackupConfig(name);
    if (!isPasswordUnseen) {
      throw new ProblemError(
        "backup.password-shown",
        `it is now only in the cluster's file ${path}`,
      );
    }
    cluster.files.write(path, JSON.stringify(config));
    return { result: { password: cluster.isDryRun ? null : config.repository.password } };
  },
});

const KEY = operation({
  name: "backup key",
  method: "POST",
  path: "/v1/service-backups/ssh-key",
  summary: "Returns the public key with which the cluster logs in to SFTP servers",
  input: () => ({}),
  result: () => z.strictObject({ public_key: z.string() }),
  problems: [],
  subject: () => "",
  locks: () => [],
  *begin(_, { files }) {
    const { publicKey } = yield* provideSftpKey(files);
    return { result: { public_key: publicKey } };
  },
});

export const BACKUP_OPERATIONS = [BACKUP_SET, UNSET, PASSWORD, KEY, BACKUP_RUN, BACKUP_TRIAL];
