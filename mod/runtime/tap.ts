/** Lets a capture see what a node exchanges with other nodes and with disks. @module */
import type { NodeId } from "../base/id.ts";
import type { NodeEffect, NodeEvent } from "../node/mod.ts";

/** Observes everything that a node receives and sends while a capture is running. */
export interface Tap {
  /** Called after the node has processed the event. */
  received(event: NodeEvent): void;
  /** Called when the effect is carried out. */
  sent(effect: NodeEffect): void;
  /**
   * Called when a frame leaves on the peer channel, which may be later than its effect; `dropped`
   * is the reason if the frame was dropped instead, or null.
   */
  sentFrame(
    to: NodeId,
    stream: "config" | "ha",
    frame: { readonly bytes: Uint8Array; readonly dropped: string | null },
  ): void;
}
