/** The rows of `pentad backup`. */
import { KEYS_FILE, parseBackupConfig } from "../../../mod/base/backups/config.ts";
import { type BackupRecord, parseBackupRecord } from "../../../mod/base/backups/record.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { CONFIG_FILE, RECORD_FILE, withBackups, withRepositories } from "../backups/world.ts";
import type { Row } from "./row.ts";

const PATH = "/v1/services/nginx/backup";

function putIdleRecord(node: FakeNode): void {
  const config = parseBackupConfig(node.text(CONFIG_FILE));
  if (config !== null) node.put(RECORD_FILE, JSON.stringify(parseBackupRecord("", config)));
}

/** Plays the host, which answers every request. A withdrawn one leaves the record as it was. */
export function answerRequests(node: FakeNode): void {
  const record: BackupRecord = JSON.parse(node.text(RECORD_FILE));
  for (const task of ["backup", "trial"] as const) {
    const answered = record.asked[task];
    if (answered <= record.tasks[task].answered) continue;
    record.tasks[task] = { serial: 1, answered, succeededAt: 5, backupId: "0123456789" };
    node.put(RECORD_FILE, JSON.stringify(record));
  }
}

function declareRun(word: string): Row {
  return {
    kind: `backup ${word}`,
    request: ["POST", `${PATH}/${word}`, {}],
    prepare(node) {
      withBackups(node);
      putIdleRecord(node);
    },
    react: answerRequests,
  };
}

export const BACKUP_ROWS: readonly Row[] = [
  {
    kind: "backup set",
    request: ["PUT", PATH, { repository: "sftp:backup@nas:/pentad" }],
    prepare: withRepositories,
    needsBothNodes: true,
  },
  {
    kind: "backup set",
    variant: "a directory",
    request: ["PUT", PATH, { repository: "/mnt/nas" }],
    prepare: withRepositories,
    needsBothNodes: true,
  },
  { kind: "backup unset", request: ["DELETE", PATH], prepare: withBackups },
  { kind: "backup password", request: ["POST", `${PATH}/password`, {}], prepare: withBackups },
  {
    kind: "backup key",
    request: ["POST", "/v1/service-backups/ssh-key", {}],
    prepare(node) {
      withRepositories(node);
      node.tree.delete(KEYS_FILE);
    },
  },
  declareRun("run"),
  declareRun("trial"),
];
