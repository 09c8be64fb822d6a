/**
 * The frame in which a node reports its own problems to the other members, so that any of them can
 * show what happened. This frame on the peer channel is informational only: no core reads it, and
 * versions that do not support it ignore it.
 *
 * @module
 */
import {
  choice,
  decode,
  encode,
  f64,
  hex,
  type Infer,
  list,
  struct,
  text,
  u32,
  u8,
} from "../base/codec/schema.ts";
import { STREAMS } from "../streams.ts";

/**
 * First byte of the frame in which a node reports its problems. It differs from the first byte of
 * the other frames between HA cores, so that they can be told apart.
 */
const VERSION = 4;
/** Maximum number of events in one message. */
export const TROUBLE_MAX = 32;
const ARGS_MAX = 8;
/** Maximum length of an event's text, in characters. */
export const TROUBLE_TEXT_MAX = 500;

export const TROUBLE = struct({
  version: u8,
  /**
   * Identifies the run of the sender's daemon; event sequence numbers are valid only within one
   * run.
   */
  run: hex(8),
  /** The sender's wall clock, in milliseconds since 1970. */
  now: f64,
  events: list(
    struct({
      seq: u32,
      /** When the event occurred, according to the sender's wall clock. */
      at: f64,
      stream: choice([...STREAMS, "node"]),
      code: text(64),
      text: text(4 * TROUBLE_TEXT_MAX),
      /** The values for the placeholders in the message that explains the event. */
      args: list(struct({ name: text(32), value: text(400) }), ARGS_MAX),
    }),
    TROUBLE_MAX,
  ),
});

/** A node's most recent problem events, oldest first. */
export type Trouble = Infer<typeof TROUBLE>;

/** Encodes a node's problem report. */
export function encodeTrouble(trouble: Omit<Trouble, "version">): Uint8Array {
  return encode(TROUBLE, { version: VERSION, ...trouble });
}

/** Decodes another node's problem report from untrusted bytes; returns null for any other frame. */
export function decodeTrouble(input: Uint8Array): Trouble | null {
  return input[0] === VERSION ? decode(TROUBLE, input) : null;
}
