/**
 * The form in which short changes to the tree, and their successful outcomes, cross between the API
 * thread and the node's thread (`shared_queue.ts`). Everything else is an ordinary call.
 *
 * @module
 */
import { Reader, Writer } from "../../base/codec/bytes.ts";
import { bool, option, text, u32, u64 } from "../../base/codec/schema.ts";
import { TRANSACTION_FIELDS } from "../../config/mod.ts";
import type { Outcome } from "../../streams.ts";
import type { ChangeRequest, Stamp } from "../node/running_node.ts";

/** A change is short within these limits, so that a full queue does not occupy the node for long. */
const SHORT_BYTES = 4096;
const SHORT_STEPS = 4;

const { request, expect, operations, author, reason } = TRANSACTION_FIELDS;
const NODE = option(text(255));

/** A change that succeeded, with the ID of its call. */
export type Success = readonly [id: number, outcome: Extract<Outcome, { readonly ok: true }>];

/** Both encoders lend their result, which is valid until the next call of either. */
let writer = new Writer();

/** Encodes a change with the ID of its call; null if it must be sent as an ordinary call. */
export function encodeChange(id: number, ask: ChangeRequest): Uint8Array | null {
  if (ask.request === undefined || !isShort(ask)) return null;
  try {
    u64.write(writer, id);
    request.write(writer, ask.request);
    expect.write(writer, ask.expect);
    operations.write(writer, ask.operations);
    author.write(writer, ask.author);
    reason.write(writer, ask.reason);
    return writer.lend();
  } catch {
    // A field is out of range. The node refuses such a change, and explains why.
    writer = new Writer();
    return null;
  }
}

/** Also false if UTF-8 cannot represent one of the texts, because encoding would change it. */
function isShort(ask: ChangeRequest): boolean {
  if (ask.operations.length > SHORT_STEPS || ask.expect.length > SHORT_STEPS) return false;
  let bytes = 0;
  for (const each of ask.operations) {
    if (each.op === "rename" || !each.path.isWellFormed()) return false;
    if (each.op === "write") bytes += each.data.length;
  }
  return bytes <= SHORT_BYTES && ask.author.isWellFormed() && ask.reason.isWellFormed() &&
    ask.expect.every(({ path }) => path.isWellFormed());
}

/** Calls `visit` for each of the changes that {@link encodeChange} has encoded. */
export function readChanges(
  bytes: Uint8Array,
  visit: (id: number, ask: ChangeRequest) => void,
): void {
  for (const reader = new Reader(bytes); reader.ok() && reader.left() > 0;) {
    visit(u64.read(reader), {
      request: request.read(reader),
      expect: expect.read(reader),
      operations: operations.read(reader),
      author: author.read(reader),
      reason: reason.read(reader),
    });
  }
}

/** Encodes the outcomes of changes that completed together, and the node's state after them. */
export function encodeSuccesses(successes: readonly Success[], stamp: Stamp): Uint8Array {
  NODE.write(writer, stamp.node);
  bool.write(writer, stamp.quorate);
  writer.u64(stamp.version).u32(successes.length);
  for (const [id, { index, crc32 }] of successes) writer.u64(id).u64(index).u32(crc32);
  return writer.lend();
}

/** Calls `visit` for each of the outcomes that {@link encodeSuccesses} has encoded. */
export function readSuccesses(
  bytes: Uint8Array,
  visit: (id: number, value: Outcome, stamp: Stamp) => void,
): void {
  for (const reader = new Reader(bytes); reader.ok() && reader.left() > 0;) {
    const stamp = { node: NODE.read(reader), quorate: bool.read(reader), version: reader.u64() };
    for (let left = u32.read(reader); left > 0; left--) {
      visit(reader.u64(), { ok: true, index: reader.u64(), crc32: reader.u32() }, stamp);
    }
  }
}
