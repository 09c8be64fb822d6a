/** What the main thread and the status store's thread tell each other. @module */
import type { NodeId } from "../../base/id.ts";
import type { LogEntry, Members } from "../../config/mod.ts";
import type { LogMessage, StatusSummary } from "../../streams.ts";
import type { ActiveStorages } from "./storage_activity.ts";

export type ToStatus =
  | { readonly kind: "members"; readonly members: Members }
  | { readonly kind: "log"; readonly entries: readonly LogEntry[] }
  | { readonly kind: "frame"; readonly from: NodeId; readonly bytes: Uint8Array };

export type FromStatus =
  | { readonly kind: "frame"; readonly to: NodeId; readonly bytes: Uint8Array }
  | { readonly kind: "log"; readonly messages: readonly LogMessage[] }
  | { readonly kind: "summary"; readonly status: StatusSummary }
  | { readonly kind: "storages"; readonly storages: ActiveStorages }
  /** The IDs of the running guests that are not under HA. */
  | { readonly kind: "unmanaged"; readonly guests: readonly string[] }
  /** A line for the event log. */
  | { readonly kind: "say"; readonly text: string };
