/**
 * Reads and updates the records of requirements. A finding that cannot be stored, as without a
 * majority, counts on this node at once, and is stored as soon as that is possible.
 *
 * @module
 */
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
import { mergeUnstored, type UnstoredRecord } from "../../base/requirements/unstored.ts";
import { editFile, type FileEdit, type TreeParts } from "../members/edit_tree_file.ts";

export type RecordEdit = (record: RequirementsRecord) => RequirementsRecord;

export interface RecordUpdate {
  readonly edit: RecordEdit;
  readonly reason: string;
  /** False once the service is gone, so that no late finding brings its record back. */
  readonly isWanted: () => boolean;
}

/** The part of the tree that {@link RequirementRecords} needs. */
export interface RecordTree {
  readonly read: (path: string) => Uint8Array | null;
  /** Throws a ProblemError if the commit is refused. */
  readonly edit: (edit: FileEdit) => Promise<void>;
  readonly hasMajority: () => boolean;
}

type Unstored = UnstoredRecord & Omit<RecordUpdate, "edit">;

/** Returns a record as it is stored. */
export function readRequirements({ runtime }: TreeParts, id: string): RequirementsRecord {
  return parseRequirements(runtime.node.config.read(requirementsPath(id))) ?? UNREADABLE_RECORD;
}

/** Opens the records of a running node. */
export function openRequirementRecords(parts: TreeParts): RequirementRecords {
  return new RequirementRecords({
    read: (path) => parts.runtime.node.config.read(path),
    edit: (edit) => editFile(parts, edit),
    hasMajority: () => parts.runtime.node.config.view().quorate,
  });
}

export class RequirementRecords {
  readonly #tree: RecordTree;
  readonly #unstored = new Map<string, Unstored>();
  #isFlushing = false;

  constructor(tree: RecordTree) {
    this.#tree = tree;
  }

  /** Returns a record with all that this node has found. */
  read(id: string): RequirementsRecord {
    const stored = parseRequirements(this.#tree.read(requirementsPath(id)));
    return stored === null ? UNREADABLE_RECORD : this.addUnstored(id, stored);
  }

  /** Like {@link read}, for a caller that has parsed the stored record already. */
  addUnstored(id: string, stored: RequirementsRecord): RequirementsRecord {
    const unstored = this.#unstored.get(id);
    return unstored === undefined ? stored : mergeUnstored(stored, unstored);
  }

  /** Commits nothing if `edit` changes nothing. */
  async update(id: string, { edit, reason, isWanted }: RecordUpdate): Promise<void> {
    if (!isWanted()) return void this.#unstored.delete(id);
    const path = requirementsPath(id);
    const carried = this.#unstored.get(id);
    try {
      await this.#tree.edit({
        path,
        folder: REQUIREMENTS_FOLDER,
        reason,
        edit: (bytes) => {
          const stored = parseRequirements(bytes);
          if (stored === null || !isWanted()) return null;
          const next = printRequirements(edit(this.addUnstored(id, stored)));
          return equalBytes(next, printRequirements(stored)) ? null : next;
        },
      });
      if (this.#unstored.get(id) === carried) this.#unstored.delete(id);
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      const base = parseRequirements(this.#tree.read(path));
      if (base === null) return;

      // Printing bounds the texts, and takes out their control characters.
      const seen = parseRequirements(printRequirements(edit(this.addUnstored(id, base)))) ?? base;
      this.#unstored.set(id, { base, seen, reason, isWanted });
    }
  }

  /** Stores what only this node knows, if it has a majority. Must be called frequently. */
  async flush(): Promise<void> {
    if (this.#unstored.size === 0 || this.#isFlushing || !this.#tree.hasMajority()) return;
    this.#isFlushing = true;
    try {
      for (const [id, { reason, isWanted }] of [...this.#unstored]) {
        await this.update(id, { edit: (same) => same, reason, isWanted });
      }
    } finally {
      this.#isFlushing = false;
    }
  }
}
