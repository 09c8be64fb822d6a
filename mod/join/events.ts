/** Events, effects and options of the join core. @module */
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { BootId, NodeId } from "../base/id.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import type { Instant } from "../base/time.ts";
import type { Wall } from "../base/wall.ts";
import type { CommonEffect, CommonEvent } from "../streams.ts";

/** The input of the join core. */
export type JoinEvent =
  | CommonEvent
  /**
   * A decrypted frame from a host that has proved that it has a ticket; the content is still
   * untrusted.
   */
  | {
    readonly kind: "session-frame";
    readonly session: number;
    /** ID of the ticket that the session was opened with: 32 hex digits. */
    readonly ticket: string;
    readonly bytes: Uint8Array;
  }
  | { readonly kind: "session-closed"; readonly session: number }
  /**
   * The result of a `store-keys` request; `ok` is true if the cluster keys were stored durably.
   */
  | { readonly kind: "keys-stored"; readonly ok: boolean };

/** The output of the join core. */
export type JoinEffect =
  | CommonEffect
  | { readonly kind: "session-frame"; readonly session: number; readonly bytes: Uint8Array }
  /**
   * Stores these keys durably as the node's keys; `keys-stored` reports the result. Only one such
   * effect is in progress at a time.
   */
  | { readonly kind: "store-keys"; readonly keys: KeyRing };

export interface JoinOptions extends KeyRing {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly spec: ClusterSpec;
  /** The wall clock used to timestamp transactions; the timestamps are for display only. */
  readonly wall: Wall;
  readonly startedAt: Instant;
}
