/** The fields that the page reads from the API's answers, other than the status. @module */
import type { IncidentSummary } from "../../../explain/incident_summary.ts";

export interface FileDiff {
  readonly path: string;
  /** Unified; null for a file that is binary, secret or too large. */
  readonly diff: string | null;
}

export interface HistoryEntry {
  readonly txn_id: number;
  readonly author: string;
  readonly reason: string;
  /** Seconds since 1970. */
  readonly time: number;
  /** The operations, such as `write ha/rules.cfg +291`. */
  readonly diff: readonly string[];
  /** Why the transaction was refused. */
  readonly problem: string | null;
}

export interface HistoryPage {
  readonly entries: readonly HistoryEntry[];
  readonly next: number | null;
}

export interface Transaction extends HistoryEntry {
  readonly files: readonly FileDiff[];
  readonly omitted: number;
}

export interface Incident {
  readonly id: number;
  readonly prevention: readonly string[];
  readonly summary: IncidentSummary;
}

export interface Definition {
  readonly properties: Readonly<Record<string, string>>;
  readonly remarks: string;
}

export interface Story {
  readonly lines: readonly {
    readonly time: number;
    readonly author: string;
    readonly text: string;
    readonly why: string;
  }[];
}

export interface Finding {
  readonly level: "ok" | "warn" | "fail";
  readonly what: string;
  readonly fix: string;
}

/** Each kind of operation has only some of these fields. */
export interface OperationResult {
  readonly plan?: readonly string[];
  readonly plan_id?: string;
  readonly moves?: readonly {
    readonly id: string;
    readonly to: string;
    readonly startedMs: number;
  }[];
  readonly stays?: string | null;
  readonly host?: boolean;
  readonly outcome?: {
    readonly lessons: readonly Omit<Finding, "level">[];
  } | null;
  readonly findings?: readonly Finding[];
  readonly untested?: string;
}

export interface Operation {
  readonly schema: "pentad.operation/1";
  readonly id: string | null;
  readonly kind: string;
  readonly status: "planned" | "running" | "undoing" | "done" | "undone" | "failed";
  readonly changed: boolean;
  readonly progress: string;
  readonly notes: readonly string[];
  readonly result: OperationResult | null;
  readonly problem: { readonly code: string; readonly why: string; readonly remedy: string } | null;
}

/** The answer to a change or to its dry run. */
export type ChangeAnswer =
  | Operation
  | { readonly schema: "pentad.preview/1" | "pentad.undo/1"; readonly files: readonly FileDiff[] }
  | { readonly schema: "pentad.ticket/1"; readonly ticket: string; readonly minutes: number }
  | {
    readonly schema: "pentad.witness-place/1";
    readonly before: string | null;
    readonly after: string;
    readonly warnings: readonly string[];
  }
  | { readonly schema?: "pentad.done/1"; readonly warnings?: readonly { readonly why: string }[] };

export interface HostServices {
  readonly services: readonly { readonly name: string; readonly description: string }[];
}
