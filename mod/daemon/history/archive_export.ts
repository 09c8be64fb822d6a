/** Exports the tree at a point in the history, in the format of `api/http/export.ts`. @module */
import type { ExportEnd, ExportEntry, ExportHead } from "../../api/http/export.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { modeOf, type Point, rowsByPath } from "../../config/mod.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import { indexOf, isWithheld, rowsAt } from "./archive.ts";

/** Approximate number of characters in one chunk of an export. */
const PIECE_CHARACTERS = 256 * 1024;

/** Yields the export in chunks, each of which consists of whole lines. */
export function* exportPieces(view: DatabaseView, point: Point): Generator<Uint8Array> {
  const at = indexOf(view, point);
  const all = rowsByPath(rowsAt(view, at));
  const rows = new Map([...all].filter(([path]) => !isWithheld(path)));
  const head: ExportHead = { schema: "pentad.export/1", at, entries: rows.size };
  let piece = `${JSON.stringify(head)}\n`;
  // Sort by path, so that each directory comes before its contents.
  for (const [path, { kind, mtime, data }] of [...rows].sort(([a], [b]) => a < b ? -1 : 1)) {
    const mode = modeOf(kind, path);
    const entry: ExportEntry = { path, kind, mode, mtime, data: data.toBase64() };
    piece += `${JSON.stringify(entry)}\n`;
    if (piece.length < PIECE_CHARACTERS) continue;
    yield encodeText(piece);
    piece = "";
  }
  const end: ExportEnd = { end: true };
  yield encodeText(`${piece}${JSON.stringify(end)}\n`);
}
