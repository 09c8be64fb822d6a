/**
 * Forgets the source of a server whose container has been destroyed in Proxmox VE. Otherwise its key
 * would stay in the tree, and its name would lead to the next guest with that VMID.
 *
 * @module
 */
import { readProtectedRecord } from "../../base/requirements/protected_record.ts";
import { findServerAt, listWayBack } from "../../base/server/guest.ts";
import { OPERATIONS_INDEX } from "../../base/tree_paths.ts";
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import { Draft, type DraftSource } from "../../operations/draft.ts";
import type { Fact } from "../../streams.ts";

export interface SweepParts {
  readonly tree: DraftSource;
  /** Returns false if the transaction was not committed. */
  readonly commit: (draft: Draft, reason: string) => Promise<boolean>;
  readonly say: (text: string) => void;
}

export class DestroyedServers {
  readonly #parts: SweepParts;
  #isDue = true;

  constructor(parts: SweepParts) {
    this.#parts = parts;
  }

  /** Never rejects. What cannot be done now is tried again after the next change to the tree. */
  async onFact(fact: Fact): Promise<void> {
    if (fact.fact !== "config.applied") return;
    const hasLoss = fact.changes.some(({ kind, path }) =>
      kind === "gone" && path.endsWith(".conf")
    );
    if (!this.#isDue && !hasLoss && !fact.whole) return;

    this.#isDue = false;
    // The runtime must finish its step before it takes a request.
    await Promise.resolve();
    if (!await this.#sweep().catch(() => false)) this.#isDue = true;
  }

  async #sweep(): Promise<boolean> {
    const { tree, commit, say } = this.#parts;
    const files = new Draft(tree);
    const nodes = tree.list("nodes").map((path) => path.slice("nodes/".length));
    const isDestroyed = (path: string) =>
      readProtectedRecord(files.text(path)).entries.some((plan) => {
        const { vmid } = Object(plan).service.details.guest;
        return nodes.every((node) => files.version(definitionPath(node, vmid, "ct")) === 0);
      });
    const names = tree.list("priv").flatMap((path) => {
      const name = findServerAt(path);
      return name !== null && isDestroyed(path) ? [name] : [];
    });
    if (names.length === 0) return true;

    // An open operation may still need the key to unpark the source.
    if (JSON.parse(files.text(OPERATIONS_INDEX) || "{}").open?.length > 0) return false;
    for (const path of names.flatMap(listWayBack)) files.remove(path);
    if (!await commit(files, "the container of a server has been destroyed")) return false;
    for (const name of names) {
      say(
        `server:${name} has been destroyed; its source stays parked, and its console says how to end that`,
      );
    }
    return true;
  }
}
