/**
 * Decodes files in the replicated tree, in whatever encoding a user's editor saved them.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import type { FileText } from "./last_good.ts";

const [LITTLE, BIG] = [new TextDecoder("utf-16le"), new TextDecoder("utf-16be")];
const LOSSY = new TextDecoder("utf-8");

/**
 * Returns the text of a file; empty if there is no file. UTF-16 is recognized by its byte order
 * mark.
 */
export function fileText(bytes: Uint8Array | null): FileText {
  if (bytes === null) return { text: "", lossy: false };
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return { text: LITTLE.decode(bytes), lossy: false };
  if (first === 0xfe && second === 0xff) return { text: BIG.decode(bytes), lossy: false };
  const text = decodeText(bytes);
  return text === null ? { text: LOSSY.decode(bytes), lossy: true } : { text, lossy: false };
}
