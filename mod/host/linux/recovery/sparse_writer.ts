/** Writes the contents of a sparse file from a stream, without ever giving its holes any room. @module */
import type { InventoryEntry } from "../../../base/recovery/inventory.ts";
import { resize, write } from "../data/copy/contents.ts";
import type { Descriptor } from "../data/copy/descriptor.ts";

/** Returns a stream that fills an empty file. The file gets the length of what the stream has got. */
export function writeAroundHoles(
  file: Descriptor,
  { holes = [] }: InventoryEntry,
): WritableStream<Uint8Array> {
  let [offset, next] = [0, 0];
  return new WritableStream({
    write(chunk) {
      const [first, end] = [offset, offset + chunk.length];
      while (offset < end) {
        const [holeStart, holeEnd] = holes[next] ?? [Infinity, Infinity];
        const dataEnd = Math.min(end, holeStart);
        if (offset < dataEnd) write(file, chunk.slice(offset - first, dataEnd - first), offset);
        offset = Math.max(offset, Math.min(end, holeEnd), dataEnd);
        if (offset >= holeEnd) next++;
      }
    },
    close: () => resize(file, offset),
  });
}
