/** Reads and updates the records of requirements. @module */
import { equalBytes } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  parseRequirements,
  printRequirements,
  REQUIREMENTS_FOLDER,
  requirementsPath,
  type RequirementsRecord,
  UNREADABLE_RECORD,
} from "../../base/requirements/record.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";

export type RecordEdit = (record: RequirementsRecord) => RequirementsRecord;

export function readRequirements({ runtime }: TreeParts, id: string): RequirementsRecord {
  return parseRequirements(runtime.node.config.read(requirementsPath(id))) ?? UNREADABLE_RECORD;
}

/** Commits nothing if `edit` changes nothing. */
export async function updateRequirements(
  parts: TreeParts,
  id: string,
  { edit, reason }: { readonly edit: RecordEdit; readonly reason: string },
): Promise<void> {
  await editFile(parts, {
    path: requirementsPath(id),
    folder: REQUIREMENTS_FOLDER,
    reason,
    edit(bytes) {
      const record = parseRequirements(bytes);
      if (record === null) return null;
      const next = printRequirements(edit(record));
      return equalBytes(next, printRequirements(record)) ? null : next;
    },
  }).catch((error) => {
    // Without a majority nothing can be stored, and the next inspection tries again.
    if (!(error instanceof ProblemError)) throw error;
  });
}
