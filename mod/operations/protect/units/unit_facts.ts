/** Finds out what a systemd unit consists of on its host. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { parseProperties, type Shown } from "../../../base/requirements/unit_properties.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import type { Asking } from "../../calls.ts";
import { cannotProtect } from "../recipe.ts";
import { lookForLines } from "../task.ts";

const LINKED_MAX = 5;
const SHOW = `systemctl show -- "$1"`;
const DIRECTORIES = `for path; do [ ! -d "$path" ] || echo "$path"; done`;

/** Prints the directories that links in some directories lead to. A loop is no reason to fail. */
const LINKED = `find "$@" -xdev -type l -xtype d -exec realpath -- {} + 2> /dev/null | sort -u`;

/** Throws unless the unit is installed on this node's host. */
export function* showUnit(unit: string): Asking<Shown> {
  const shown = parseProperties(yield* lookForLines(SHOW, unit));
  const [state = "not-found"] = shown("LoadState");
  if (state === "loaded") return shown;

  const vmid = /^(\d+)\.service$/.exec(unit)?.[1];
  const remedy = vmid === undefined
    ? "run the command on the host of the service"
    : `for a guest of Proxmox VE, specify vm:${vmid} or ct:${vmid}`;
  throw cannotProtect(
    state === "not-found"
      ? `this host has no unit ${unit}; ${remedy}`
      : `systemd reports ${unit} as ${state}; see systemctl status ${shellWord(unit)}`,
  );
}

export function mustRun(unit: string, shown: Shown): void {
  if (!shown("ActiveState").includes("active")) {
    throw cannotProtect(
      `${unit} is not running on this host; run the command on the host with the data, or ` +
        `first run systemctl start ${unit}`,
    );
  }
}

export function* existingDirectories(paths: readonly string[]): Asking<readonly string[]> {
  return yield* lookForLines(DIRECTORIES, ...new Set(paths));
}

/** The directories that links in these lead to, unless they are among them or belong to the system. */
export function* linkedElsewhere(directories: readonly string[]): Asking<readonly string[]> {
  if (directories.length === 0) return [];
  return (yield* lookForLines(LINKED, ...directories))
    .filter((path) => ![...directories, "/usr", "/run"].some((folder) => isWithin(path, folder)))
    .slice(0, LINKED_MAX);
}
