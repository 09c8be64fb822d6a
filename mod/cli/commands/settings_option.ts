/** The `--settings` option, which several commands have. @module */
import { Option } from "@commander-js/extra-typings";

/** Creates the `--settings` option for a command. */
export function settingsOption() {
  return new Option("--settings <file>", "the settings file").default("/etc/pentad/settings.json");
}
