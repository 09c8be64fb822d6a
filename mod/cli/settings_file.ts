/** The settings file of this host, for commands that work without the daemon. @module */
import { decodeText } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";
import type { Settings } from "../base/settings.ts";
import { type Io, unreadable } from "./io.ts";

/**
 * Maximum number of bytes to read: a longer file cannot be valid (`SETTINGS_BYTES_MAX`), and
 * reading from a device might never end.
 */
const FILE_BYTES_MAX = 1024 * 1024;

/**
 * Reads and validates the settings file. Throws a ProblemError that says what is wrong, and where.
 */
export async function readSettingsFile(io: Io, path: string): Promise<Settings> {
  // Load the schema library only here, so that other commands do not pay for it.
  const { parseSettings } = await import("../base/settings_parser.ts");
  return parseSettings(await read(io, path), path);
}

/**
 * Reads the settings that a daemon will run with, and warns if other users can read the token in
 * them.
 */
export async function daemonSettings(io: Io, path: string): Promise<Settings> {
  const settings = await readSettingsFile(io, path);
  if (settings.api !== null && io.openToOthers(path)) {
    io.err(`warning: every user can read the API token in "${path}"   fix: chmod o= "${path}"\n`);
  }
  return settings;
}

async function read(io: Io, path: string): Promise<string> {
  const refuse = (why: string, cause?: unknown) =>
    new ProblemError("settings.unreadable", `"${path}" ${why}`, { cause });
  let bytes: Uint8Array | null;
  let isSpecial = false;
  try {
    isSpecial = io.isSpecial(path);
    bytes = isSpecial ? null : await io.readFile(path, FILE_BYTES_MAX);
  } catch (error) {
    throw refuse(unreadable(error), error);
  }
  if (isSpecial) throw refuse("is not a regular file");
  if (bytes === null) throw refuse(`is longer than ${FILE_BYTES_MAX} bytes`);
  const text = decodeText(bytes);
  if (text === null) throw refuse("is not UTF-8");
  return text;
}
