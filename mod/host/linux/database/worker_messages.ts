/** Messages between the node's thread and the Worker that runs SQLite. @module */
import type { VerifyReport } from "../../../base/cluster/verify_report.ts";
import type { HistoryLimits } from "./history.ts";
import type { PackedBatch } from "./packed_batch.ts";
import type { PackedState } from "./packed_state.ts";
import type {
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  HistoryPage,
  HistoryRequest,
} from "../../ports.ts";

/** A request to the database's Worker. */
export type DatabaseRequest =
  /** Opens the database or, if `beginning` is not null, replaces it with a new one. */
  | {
    readonly kind: "open";
    readonly path: string;
    readonly limits: HistoryLimits;
    readonly mustExist: boolean;
    readonly beginning: DatabaseBeginning | null;
  }
  | {
    readonly kind: "commit";
    readonly number: number;
    /**
     * The batch without the parts that are sent packed: the entries and applied changes, and the
     * rows and requests of any snapshot that it installs.
     */
    readonly batch: DatabaseBatch;
    readonly packed: PackedBatch | null;
    readonly state: PackedState | null;
    /**
     * The new epoch (generation number) of the file that holds the newest log entries, which
     * invalidates all records in that file; null if the epoch does not change.
     */
    readonly epoch: number | null;
  }
  | { readonly kind: "history"; readonly number: number; readonly ask: HistoryRequest }
  | { readonly kind: "verify" }
  | { readonly kind: "close" };

/**
 * A reply from the database's Worker. `number` identifies the request, because several may
 * be pending.
 */
export type DatabaseAnswer =
  /**
   * `epoch` is the number that valid records must carry in the tail file, which holds the newest
   * log entries; null if there is no such file.
   */
  | { readonly kind: "opened"; readonly content: DatabaseContent; readonly epoch: number | null }
  | { readonly kind: "damaged"; readonly damage: DatabaseDamage }
  /** Commits wait, because the disk is full or read-only; `why` is null when they go on. */
  | { readonly kind: "blocked"; readonly why: string | null }
  | { readonly kind: "committed"; readonly number: number; readonly failure: string | null }
  | {
    readonly kind: "history";
    readonly number: number;
    readonly page: HistoryPage | { readonly failure: string };
  }
  | {
    readonly kind: "verified";
    readonly report: VerifyReport | { readonly failure: string };
  }
  | { readonly kind: "closed" };

/**
 * Returns the buffers of these arrays, without duplicates, so that they can be transferred to
 * another thread. The sender can no longer use them after that.
 */
export function buffersOf(parts: Iterable<{ readonly buffer: ArrayBufferLike }>): ArrayBuffer[] {
  const buffers = new Set<ArrayBuffer>();
  for (const { buffer } of parts) {
    if (buffer instanceof ArrayBuffer && buffer.byteLength > 0) buffers.add(buffer);
  }
  return [...buffers];
}
