/** Finds a backup in a repository, and reads its definition. @module */
import type { RepositoryAccess } from "../../../base/backups/repository.ts";
import { chooseBackup } from "../../../base/recovery/choice.ts";
import { DEFINITION_BYTES_MAX, parseDefinition } from "../../../base/recovery/definition.ts";
import type { BackupChoice, FoundBackup } from "../../../base/recovery/verbs.ts";
import { readRepository, runRestic } from "../restic/runner.ts";
import { textOf } from "../system/command.ts";
import { DEFINITION_FILE } from "./companions.ts";

/** Throws a `ProblemError` if there is no such backup, or if its definition cannot be trusted. */
export async function findBackup(
  access: RepositoryAccess,
  choice: BackupChoice,
): Promise<FoundBackup> {
  const found = chooseBackup((await readRepository(access)).backups, choice, Date.now());

  const { readable, writable: output } = new TransformStream<Uint8Array, Uint8Array>();
  const dump = ["dump", "--no-lock", found.backup.definitionId, `/${DEFINITION_FILE}`];
  const [text] = await Promise.all([
    textOf(readable, DEFINITION_BYTES_MAX),
    runRestic(access, dump, { output }),
  ]);
  return { ...found, definition: parseDefinition(text) };
}
