/**
 * The messages between a node and a witness server, sent over an encrypted connection
 * (`sealed_stream.ts`). The node sends a greeting, which the server accepts or refuses. After that
 * they exchange the calls and answers of `disk/worker_messages.ts`.
 *
 * @module
 */
import { fromHex } from "../../base/codec/bytes.ts";
import { assert } from "../../base/assert.ts";
import { choice, hex, type Infer, struct, text, u64, union } from "../../base/codec/schema.ts";
import { deriveKey } from "../../base/codec/seal.ts";
import { DISK_ANSWER, FRAME_BYTES_MAX } from "../linux/disk/worker_messages.ts";

/** Default port of a witness server. */
export const WITNESS_PORT = 5407;
/** Maximum length of a cluster's or node's name in a claim. */
export const NAME_BYTES_MAX = 255;
/** Maximum length of a message: a response to a disk call, preceded by the volume's revision. */
export const MESSAGE_BYTES_MAX = FRAME_BYTES_MAX + 16;

/** The node's first message. */
export const GREETING = union({
  open: [
    1,
    struct({
      /**
       * Identifies the client that registers with the witness; generated each time a daemon starts.
       */
      nexus: hex(8),
      /** Increases with each new connection from the same client. */
      number: u64,
      /** The highest revision that this node has seen. */
      seen: u64,
      /** Whether to accept a volume that was restored from an older copy. */
      acceptCopy: choice(["no", "yes"]),
    }),
  ],
  claim: [
    2,
    struct({
      cluster: hex(16),
      name: text(NAME_BYTES_MAX),
      node: text(NAME_BYTES_MAX),
      /** The new secret of the volume. */
      secret: hex(32),
    }),
  ],
});

/** The server's first message. */
export const WELCOME = union({
  opened: [1, struct({ revision: u64, sizeBytes: u64 })],
  claimed: [2, struct({})],
  refused: [
    3,
    struct({
      why: choice(["used", "expired", "unclaimed", "copy", "overtaken", "damaged"]),
      /**
       * Values to show with the reason for a refusal, such as the time at which the ticket was
       * used.
       */
      detail: text(512),
    }),
  ],
});

/** The response to a disk call, and the volume revision that the server has saved durably. */
export const SERVER_ANSWER = struct({ revision: u64, answer: DISK_ANSWER });

/** A decoded {@link GREETING}. */
export type Greeting = Infer<typeof GREETING>;
/** A decoded {@link WELCOME}. */
export type Welcome = Infer<typeof WELCOME>;

/** Derives the pre-shared key from a secret of 64 hex digits. */
export function witnessKey(secret: string): Uint8Array {
  const bytes = fromHex(secret);
  assert(bytes?.length === 32, "A witness's secret is 32 bytes of hex");
  return deriveKey(bytes, "pentad witness");
}
