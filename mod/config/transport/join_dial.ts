/** Opens a joining host's encrypted connection to a member, using a join ticket. @module */
import type { BootId } from "../../base/id.ts";
import { KEY_BYTES } from "../../base/codec/seal.ts";
import { PeerSession, type SessionPorts } from "./session.ts";
import { STREAMS_OF_MODE } from "./channel.ts";

/** A joining host has no boot id yet, because it is not a node. */
const NO_BOOT = "0".repeat(16) as BootId;

/** The events of a join session; none comes before {@link dialJoin} has returned. */
export interface JoinDialEvents {
  onOpen(): void;
  onFrame(bytes: Uint8Array): void;
  /** Called exactly once, whichever end closed the session. */
  onClose(): void;
}

/** An open or opening join session. */
export interface JoinDial {
  /** Sends one frame; to be called only after `onOpen`. */
  send(bytes: Uint8Array): void;
  close(): void;
}

/**
 * Dials a member with a ticket. `ticketId` is the ticket's id (32 hex digits), and `psk` the
 * session key that is derived from the ticket's secret.
 */
export function dialJoin(
  { tcp, clock, random }: SessionPorts,
  to: { readonly address: string; readonly ticketId: string; readonly psk: Uint8Array },
  events: JoinDialEvents,
): JoinDial {
  const session = new PeerSession(
    {
      role: "initiator",
      mode: "join",
      id: to.ticketId,
      psk: to.psk,
      self: { node: 0, boot: NO_BOOT },
      secret: random.bytes(KEY_BYTES),
    },
    clock,
    {
      onOpen: () => events.onOpen(),
      onFrame: (_stream, bytes) => events.onFrame(bytes),
      onClose: () => events.onClose(),
    },
  );
  session.attach(tcp.connect(to.address, session));
  return {
    send: (bytes) => {
      session.send(STREAMS_OF_MODE.join[0], bytes);
    },
    close: () => session.close("ended"),
  };
}
