/** Messages between the daemon and the Worker that answers history queries. @module */
import type { ProvenTiming } from "../../explain/mod.ts";
import type {
  PastEvents,
  PastEventsRequest,
  ResourceLog,
  ResourceLogRequest,
  SamplesRequest,
  TransactionDetail,
  TreeDiff,
} from "../../api/node/running_node.ts";
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import type { Problem } from "../../base/problem/problem.ts";
import type { Point } from "../../config/mod.ts";
import type { PowerReading } from "../../host/linux/system/power_counters.ts";
import type { Sample } from "../../node/view.ts";
import type { UndoPlan } from "./archive_undo.ts";
import type { BackupRequest } from "../backup/file.ts";
import type { Restored, RestoreInto } from "../backup/restore.ts";

/** The queries that the Worker answers, each with the types of its input and its answer. */
export interface Questions {
  readonly show: readonly [
    { readonly database: string; readonly txn: number; readonly spec: ClusterSpec },
    TransactionDetail,
  ];
  readonly diff: readonly [
    {
      readonly database: string;
      readonly from: Point;
      readonly to: Point;
      readonly path: string | null;
    },
    TreeDiff,
  ];
  readonly log: readonly [
    {
      readonly database: string;
      readonly ask: ResourceLogRequest;
      readonly spec: ClusterSpec;
      /**
       * True if the node has shut itself down: no process has the database open, and its disk may
       * have no space for the files that SQLite creates next to it.
       */
      readonly isClosed: boolean;
    },
    ResourceLog,
  ];
  readonly events: readonly [
    { readonly state: string; readonly ask: PastEventsRequest },
    PastEvents,
  ];
  readonly samples: readonly [
    { readonly state: string; readonly ask: SamplesRequest },
    readonly Sample[],
  ];
  readonly timing: readonly [{ readonly state: string; readonly from: number }, ProvenTiming];
  /**
   * Reads the host's power history. The input is the id of the newest known entry in the BMC's
   * event log, or null.
   */
  readonly power: readonly [number | null, PowerReading];
  readonly undo: readonly [
    { readonly database: string; readonly txn: number; readonly request: string },
    UndoPlan,
  ];
  readonly backup: readonly [BackupRequest, { readonly bytes: number; readonly applied: number }];
  readonly restore: readonly [RestoreInto, Restored];
  /**
   * Exports the configuration tree. The Worker sends one chunk per request; null follows the last
   * chunk.
   */
  readonly export: readonly [{ readonly database: string; readonly at: Point }, Uint8Array | null];
}

/** The name of a query. */
export type Question = keyof Questions;

/** Messages to the Worker: one query, then `next` for each further chunk of the answer. */
export type ArchiveRequest =
  | { [Q in Question]: { readonly ask: Q; readonly what: Questions[Q][0] } }[Question]
  | { readonly ask: "next" };

/** The Worker's answer to each message. */
export type ArchiveAnswer =
  | { readonly ok: true; readonly value: unknown }
  | { readonly ok: false; readonly problem: Problem };
