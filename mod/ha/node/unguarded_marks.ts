/**
 * Remembers when each node was last marked `unguarded`. Its addresses and gates need not end with
 * its lease meanwhile, so what it has said about them before no longer counts.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { MemberHealth } from "../../streams.ts";
import type { HaFiles } from "../files/ha_files.ts";

/** What decides whether a node's word about its addresses or gates still counts. */
export interface EvidenceParts {
  readonly files: HaFiles;
  readonly marks: UnguardedMarks;
  readonly health: (node: NodeId) => MemberHealth | null;
}

export class UnguardedMarks {
  /** For each node, the oldest version of the status under which its word counts. */
  readonly #oldest = new Map<NodeId, number>();

  /** Called when changes have been applied. A `whole` tree may hide a mark that has come and gone. */
  onApplied({ status, statusVersion }: HaFiles, whole: boolean): void {
    for (const [node, { unguarded }] of status.nodes) {
      if (unguarded) this.#oldest.set(node, statusVersion + 1);
      else if (whole) this.#oldest.set(node, statusVersion);
    }
  }

  /** True if all marks of the node are older than this version of the status. */
  precede(node: NodeId, statusVersion: number): boolean {
    return statusVersion >= (this.#oldest.get(node) ?? 0);
  }
}
