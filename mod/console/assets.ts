/** The files of the page. @module */
import { encodeText } from "../base/codec/bytes.ts";

/** Returns the files by their URL paths. */
export function consoleAssets(): Promise<ReadonlyMap<string, { type: string; bytes: Uint8Array }>> {
  const bytes = encodeText('<!doctype html><html lang="en"><title>pentad</title></html>\n');
  return Promise.resolve(new Map([["/", { type: "text/html; charset=utf-8", bytes }]]));
}
