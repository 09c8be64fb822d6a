/** Lets `pentad capture` observe a node's traffic with other nodes and with disks. @module */
import type { NodeId } from "../base/id.ts";
import type { NodeEffect, NodeEvent } from "../node/mod.ts";

/** Observes everything that a node receives and sends while a capture is running. */
export interface Tap {
  /** Called after the node has processed the event. */
  received(event: NodeEvent): void;
  /** Called when the node carries out an effect (an I/O request), such as sending a packet. */
  sent(effect: NodeEffect): void;
  /**
   * Called when a message to another node is actually sent, which can be some time after it was
   * requested. If it was dropped instead, `dropped` gives the reason; otherwise it is null.
   */
  sentFrame(
    to: NodeId,
    stream: "config" | "ha",
    frame: { readonly bytes: Uint8Array; readonly dropped: string | null },
  ): void;
}
