/**
 * The format in which a node passes the messages that it sends and receives to a packet capture.
 * They are decrypted but not decoded, because the node's event loop has more urgent work.
 *
 * @module
 */
import {
  bool,
  bytes,
  choice,
  decode,
  f64,
  type Infer,
  list,
  struct,
  text,
  u32,
} from "../base/codec/schema.ts";

/** The kinds of captured messages. `unknown` means that the message could not be decrypted. */
const FORMS = [
  ...["unknown", "heartbeat", "config", "ha", "storage", "join-hello", "join-answer"] as const,
] as const;

/** Messages larger than this are captured without their content. */
export const EXCHANGE_BYTES_MAX = 2 * 1024 * 1024;

const END = struct({
  name: text(255),
  /** `HOST:PORT`; empty if unknown. */
  address: text(300),
});

export const EXCHANGE = struct({
  /** When the message was captured, in fractional milliseconds since 1970. */
  at: f64,
  form: choice(FORMS),
  /** The medium that carried the message: `link 0`, `peer channel`, or the path of a disk. */
  medium: text(1024),
  /** True if the capturing node sent this message. */
  sent: bool,
  from: END,
  to: END,
  /** Why the receiver dropped the message; empty if it did not. */
  dropped: text(63),
  bytes: bytes(EXCHANGE_BYTES_MAX),
});

/** One message between two nodes, or between a node and a disk. */
export type Exchange = Infer<typeof EXCHANGE>;

/** Maximum number of captured messages in one chunk. */
export const CHUNK_MAX = 4096;

/** One batch of captured messages. `lost`: the number of messages that are missing before it. */
export const CHUNK = struct({
  lost: u32,
  exchanges: list(bytes(EXCHANGE_BYTES_MAX + 8192), CHUNK_MAX),
});

/** Decodes the captured messages in a chunk. */
export function exchangesIn(chunk: Uint8Array): { lost: number; exchanges: readonly Exchange[] } {
  const { lost, exchanges } = decode(CHUNK, chunk) ?? { lost: 0, exchanges: [] };
  return { lost, exchanges: exchanges.flatMap((each) => decode(EXCHANGE, each) ?? []) };
}
