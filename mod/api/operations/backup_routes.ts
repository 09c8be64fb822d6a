/** The route that shows the backups of a service. Those that change them are operations. @module */
import * as z from "zod";
import { KEYS_FILE, parseBackupKeys } from "../../base/backups/config.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { mustHaveBackups, readBackupRecord } from "../../operations/backups/stored.ts";
import type { Draft } from "../../operations/draft.ts";
import { findSnapshotService } from "../../operations/snapshots/stored.ts";
import { json, type Route, route } from "../route.ts";
import { draftOf } from "./attempt.ts";

const DOCUMENT = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.service-backup/1"),
    service: z.string(),
    repository: z.string(),
    variables: z.array(z.string()).meta({ description: "Only their names" }),
    ssh_key: z.string().nullable().meta({ description: "The public key for an SFTP server" }),
    every_s: z.number(),
    at: z.string(),
    keep: z.strictObject({ daily: z.number(), weekly: z.number(), monthly: z.number() }).nullable(),
    bandwidth: z.number().nullable(),
    trial_every_s: z.number().nullable(),
    backups: z.array(z.strictObject({
      id: z.string().meta({ description: "restic's ID of the snapshot with the files" }),
      taken_at: z.string(),
      bytes: z.number(),
      added_bytes: z.number(),
      tried: z.boolean().meta({ description: "True for the last one that has passed a trial" }),
    })).meta({ description: "As of the last backup; the oldest comes first" }),
  })
);
export type ServiceBackupDocument = z.infer<typeof DOCUMENT>;

export const serviceBackupRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/services/{name}/backup",
    summary: "Returns the backups of a service and their settings, without any secret",
    answer: { status: 200, content: DOCUMENT },
    problems: [
      "backup.not-set",
      "storage.snapshots-unavailable",
      "ha.no-such-resource",
      "join.not-a-member",
    ],
    handle: async ({ node, parameters }) =>
      json(describe(parameters.name ?? "", await draftOf(node))),
  }),
];

function describe(given: string, files: Draft): ServiceBackupDocument {
  const { name } = findSnapshotService(given, { files }).service;
  const config = mustHaveBackups(files, name);
  const { repository: { location, variables = {}, ssh }, settings } = config;
  const { backups, tasks } = readBackupRecord(files, name, config);
  return {
    schema: "pentad.service-backup/1",
    service: name,
    repository: maskSecrets(location),
    variables: Object.keys(variables),
    ssh_key: ssh ? parseBackupKeys(files.text(KEYS_FILE))?.publicKey ?? null : null,
    every_s: settings.everyS,
    at: settings.at,
    keep: settings.keep,
    bandwidth: settings.bandwidth,
    trial_every_s: settings.trialEveryS,
    backups: backups.map(({ id, takenAt, bytes, addedBytes }) => ({
      id,
      taken_at: new Date(takenAt).toISOString(),
      bytes,
      added_bytes: addedBytes,
      tried: id === tasks.trial.backupId,
    })),
  };
}
