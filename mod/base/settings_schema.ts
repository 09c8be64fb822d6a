/** The settings file as a JSON Schema. A separate file, so that the daemon does not load it. @module */
import { toJSONSchema } from "zod/mini";
import { SETTINGS_FILE } from "./settings_parser.ts";

/**
 * Returns the JSON Schema of the settings file. Keys that may be omitted are marked as optional.
 */
export function settingsSchema(): Readonly<Record<string, unknown>> {
  return toJSONSchema(SETTINGS_FILE, { io: "input" });
}
