/** The setting that turns the health URLs on. @module */
import { decodeText } from "./codec/bytes.ts";
import { TREE_FILES } from "./stored/tree_files.ts";

/** Holds the port; the URLs are off without it. */
export const HEALTH_PORT_FILE = TREE_FILES.healthPort.path;
export const HEALTH_PORT = 5408;

export function parseHealthPort(bytes: Uint8Array | null): number | null {
  const text = bytes === null ? "" : decodeText(bytes)?.trim() ?? "";
  return /^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65_535 ? Number(text) : null;
}
