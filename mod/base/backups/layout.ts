/**
 * How a backup lies in its repository. Pure.
 *
 * A backup is two snapshots of restic's. The first has the service's files, and nothing else. The
 * second has its definition, and is written only after restic has called the first one complete. So
 * files without a definition are no backup, and no file of a service can pose as its definition.
 *
 * @module
 */
import * as z from "zod/mini";

/** The backups that one cluster makes of one service. */
export interface Series {
  /** The cluster's ID. */
  readonly cluster: string;
  readonly service: string;
}

export interface Backup extends Series {
  /** The ID of the snapshot with the files. Its first eight digits name the backup. */
  readonly id: string;
  /** The ID of the snapshot with the definition. */
  readonly definitionId: string;
  /** When the files were as the backup has them, in milliseconds since the epoch. */
  readonly takenAt: number;
  readonly bytes: number;
  /** The part of `bytes` that the repository did not have before. */
  readonly addedBytes: number;
}

/** What a repository holds of pentad's. */
export interface RepositoryContent {
  /** The oldest comes first. */
  readonly backups: readonly Backup[];
  /** The snapshots whose other half is missing. */
  readonly halves: readonly BackupHalf[];
}

export type BackupHalf = Series & Pick<Backup, "id" | "takenAt">;

export type BackupPart = "files" | "definition";

const SNAPSHOTS = z.nullable(z.array(z.object({
  id: z.string().check(z.regex(/^[\da-f]{64}$/)),
  time: z.string(),
  tags: z.nullish(z.array(z.string())),
})));

/** Returns restic's options for one part. `token` is new for each attempt, and joins the two parts. */
export function labelPart(
  part: BackupPart,
  { cluster, service, token, takenAt }: Series & { token: string; takenAt: number },
): string[] {
  // The definition is a second older, so that `latest` means the files.
  const time = new Date(part === "files" ? takenAt : takenAt - 1000).toISOString();
  return [
    `--host=${part === "files" ? service : `${service}.definition`}`,
    `--time=${time.slice(0, 19).replace("T", " ")}`,
    `--tag=pentad=${part},service=${service},cluster=${cluster},run=${token}`,
  ];
}

/** Reads the output of `restic snapshots --json`, and passes over what pentad has not made. */
export function parseRepositoryContent(output: string): RepositoryContent {
  const parts = (SNAPSHOTS.parse(JSON.parse(output)) ?? []).flatMap(({ id, time, tags }) => {
    const labels = new Map(tags?.map((tag) => tag.split("=", 2) as [string, string]));
    const [cluster, service, takenAt] = [
      labels.get("cluster"),
      labels.get("service"),
      Date.parse(time),
    ];
    if (!labels.has("pentad") || !labels.has("run") || !cluster || !service) return [];
    return Number.isNaN(takenAt) ? [] : [{ id, takenAt, cluster, service, labels }];
  });

  const backups: Backup[] = [];
  const halves: BackupHalf[] = [];
  const runs = Map.groupBy(
    parts,
    (each) => [each.cluster, each.service, each.labels.get("run")].join(),
  );
  for (const run of runs.values()) {
    const files = run.find(({ labels }) => labels.get("pentad") === "files");
    const definition = run.find(({ labels }) => labels.get("pentad") === "definition");
    if (files === undefined || definition === undefined) {
      halves.push(...run.map(({ labels: _, ...half }) => half));
      continue;
    }
    const { labels: _, ...backup } = files;
    const bytes = Number(definition.labels.get("bytes")) || 0;
    const addedBytes = Number(definition.labels.get("added")) || 0;
    backups.push({ ...backup, definitionId: definition.id, bytes, addedBytes });
  }
  return { backups: backups.sort((a, b) => a.takenAt - b.takenAt), halves };
}

export function isOfSeries(series: Series): (each: Series) => boolean {
  return ({ cluster, service }) => cluster === series.cluster && service === series.service;
}
