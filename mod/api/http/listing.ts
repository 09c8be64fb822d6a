/**
 * Passes long lists, and file contents, from the node's thread to the API thread. A
 * directory may hold a hundred thousand files, and a cluster ten thousand resources. So the node
 * returns a list as a stream of small JSON arrays, and the API thread does the expensive work, such
 * as sorting.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { ContentRequest, RunningNode, TreeContent, TreeEntry } from "../node/running_node.ts";

/** Maximum number of items in one chunk of the stream. */
const PIECE_ITEMS = 512;

/**
 * Streams a list; items are taken from `items` only when their chunk is requested.
 */
export function streamItems<Item>(items: Iterable<Item>): ReadableStream<Uint8Array> {
  const left = items[Symbol.iterator]();
  return new ReadableStream<Uint8Array>({
    pull(controller) {
      const piece: Item[] = [];
      let next = left.next();
      while (next.done !== true) {
        piece.push(next.value);
        if (piece.length === PIECE_ITEMS) break;
        next = left.next();
      }
      if (piece.length > 0) controller.enqueue(encodeText(JSON.stringify(piece)));
      if (next.done === true) controller.close();
    },
  }, { highWaterMark: 0 });
}

/** Reads all items of a stream; other requests are served between chunks. */
export async function readItems<Item>(stream: ReadableStream<Uint8Array>): Promise<Item[]> {
  const items: Item[] = [];
  for await (const piece of stream) {
    items.push(...JSON.parse(new TextDecoder().decode(piece)) as Item[]);
  }
  return items;
}

/** Reads the entries of a directory and sorts them by path. */
export async function readEntries(stream: ReadableStream<Uint8Array>): Promise<TreeEntry[]> {
  return (await readItems<TreeEntry>(stream)).sort((a, b) => a.path < b.path ? -1 : 1);
}

/**
 * Returns the content of several paths. All of them are read synchronously, so the tree cannot
 * change in between and the results form a consistent snapshot.
 */
export function contentsIn(
  node: Pick<RunningNode, "entry" | "read">,
  asks: readonly ContentRequest[],
): readonly TreeContent[] {
  return asks.map(({ path, known }) => {
    const entry = node.entry(path);
    const data = entry === null || entry.version === known ? null : node.read(path);
    // Return a copy: a view of a larger buffer would be sent to the API thread in full.
    return { entry, data: data?.slice() ?? null };
  });
}
