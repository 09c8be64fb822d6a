/** The messages between the API thread and the node's thread. @module */
import type { Problem } from "../../base/problem/problem.ts";
import type { MembershipNode } from "../node/membership_node.ts";
import type { RunningNode, Stamp } from "../node/running_node.ts";
import type { ServeOptions } from "../serve.ts";
import type { StorageNode } from "../node/storage_node.ts";
import type { TicketNode } from "../node/ticket_node.ts";

/** The interfaces whose methods the API thread calls on the node's thread. */
export interface NodeParts {
  readonly node: RunningNode;
  readonly membership: MembershipNode;
  readonly tickets: TicketNode;
  readonly storage: StorageNode;
}

/** A call of one method on the node's thread. */
export interface NodeCall {
  readonly part: keyof NodeParts;
  readonly name: string;
  readonly args: readonly unknown[];
}

/**
 * The answer to a call, along with the node's current status, which goes into the headers of every
 * HTTP response.
 */
export type NodeAnswer =
  & { readonly stamp: Stamp }
  & (
    | { readonly ok: true; readonly value: unknown }
    /**
     * Binary data. It is sent as an ArrayBuffer, because the receiving message port would examine
     * every byte of a typed array.
     */
    | { readonly ok: true; readonly bytes: ArrayBuffer }
    /** Non-binary data, sent as JSON, which is faster than a structured clone on both threads. */
    | { readonly ok: true; readonly json: string }
    | { readonly ok: false; readonly problem: Problem }
  );

/** Messages to the API thread. */
export type ToApi =
  /**
   * The first message, which starts the API. `now` carries the synchronous calls, which block the
   * API thread; `lock` wakes the thread when the answer has been sent. `changes` and
   * `successes` are the memory of the queues for short changes (`short_changes.ts`).
   */
  | {
    readonly kind: "serve";
    readonly options: ServeOptions;
    readonly now: MessagePort;
    readonly lock: SharedArrayBuffer;
    readonly changes: SharedArrayBuffer;
    readonly successes: SharedArrayBuffer;
  }
  | { readonly kind: "answer"; readonly id: number; readonly answer: NodeAnswer }
  /** The node's state, which the node's thread sends regularly unless it hangs. */
  | { readonly kind: "stamp"; readonly stamp: Stamp }
  /** Something that the API thread is watching has changed. */
  | { readonly kind: "wake"; readonly id: number }
  /** The daemon has become idle, so the thread should release the memory that it can spare. */
  | { readonly kind: "rest" }
  | { readonly kind: "close" };

/** Messages to the node's thread. */
export type ToNode =
  | { readonly kind: "listening"; readonly address: string | null }
  | { readonly kind: "refused"; readonly problem: Problem }
  | { readonly kind: "closed" }
  | { readonly kind: "call"; readonly id: number; readonly call: NodeCall }
  /** Requests the next chunk of a stream that a call returned, or cancels the stream. */
  | { readonly kind: "pull" | "cancel"; readonly id: number; readonly stream: number }
  /** Acknowledges a `wake` message, so that the next one may be sent. */
  | { readonly kind: "woken"; readonly id: number }
  /** Requests a `wake` message for every new event until `unwatch`. */
  | { readonly kind: "watch-events"; readonly id: number }
  | { readonly kind: "unwatch"; readonly id: number };

/**
 * Identifies a stream that stays on the node's thread; the API thread requests its chunks one by
 * one.
 */
export interface FarStream {
  readonly stream: number;
}
