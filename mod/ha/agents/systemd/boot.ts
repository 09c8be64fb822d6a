/**
 * Finds out whether systemd itself starts a unit at boot. The unit's own state shows this only if
 * the unit was enabled by name, but a line in /etc/fstab, a timer, a socket, a link in a `.wants`
 * directory or a dependency of another unit can start it as well. So this module follows whatever
 * starts the unit, up to the targets that systemd reaches at every boot.
 *
 * @module
 */
import { splitWords } from "../../../base/text/words.ts";
import type { OcfAction } from "../action.ts";
import type { Failure } from "../ocf/ocf.ts";
import { STARTERS, type UnitState } from "./unit.ts";
import { mountUnit } from "./unit_name.ts";

/**
 * Targets that systemd reaches at every boot, and device units, which become active when the device
 * appears (bootup(7)).
 */
const BOOT = /^(default|graphical|multi-user|basic|sysinit|local-fs)\.target$|\.device$/;
/** Maximum number of units that the search visits; a host has a few hundred. */
const UNITS_MAX = 2000;

/** Asks systemd for the state of the given units. */
export type ShowUnits = (
  units: readonly string[],
  done: (states: readonly UnitState[] | Failure) => void,
) => void;

/**
 * Reports why systemd starts the unit `first` at boot, and how to prevent that; null if it does
 * not.
 */
export function askBoot(
  show: ShowUnits,
  first: UnitState,
  done: (why: string | null) => void,
): void {
  const started = new Map<string, string>();
  const look = (states: readonly UnitState[] | Failure): void => {
    if ("why" in states) return done(states.why);
    const next: string[] = [];
    for (const state of states) {
      for (const starter of startersOf(state)) {
        if (started.has(starter) || starter === first.get("Id")) continue;
        started.set(starter, state.get("Id") ?? "");
        if (BOOT.test(starter)) return done(explain(first, starter, started));
        next.push(starter);
      }
    }
    if (next.length === 0 || started.size > UNITS_MAX) return done(null);
    show(next, look);
  };
  look([first]);
}

/** Filesystems that several nodes may mount at the same time. */
const SHARED: readonly string[] = ["gfs2", "gpfs", "lustre", "ocfs2"];

/**
 * Returns the name of the mount unit for a resource of the Filesystem OCF agent, if only one node
 * may mount its disk at a time; otherwise null.
 */
export function exclusiveMount({ type, parameters }: OcfAction): string | null {
  const { device = "", directory = "", fstype = "", options = "" } = parameters;
  const isBlock = /^(\/dev\/|-[LU]|LABEL=|UUID=|PART)/.test(device) && !/\bbind\b/.test(options);
  const isExclusive = type === "Filesystem" && isBlock && !SHARED.includes(fstype);
  return isExclusive && directory.startsWith("/") ? mountUnit(directory) : null;
}

function startersOf(state: UnitState): readonly string[] {
  if (state.get("LoadState") !== "loaded") return [];
  // Remove the quotes that systemd puts around unit names that contain a backslash.
  return STARTERS.flatMap((each) => splitWords(state.get(each) ?? "") ?? []);
}

/**
 * Explains which unit starts `unit` at boot, and how to prevent that. `started` holds the chain
 * from the target `boot` down to `unit`: it maps each unit to the one that it starts.
 */
function explain(unit: UnitState, boot: string, started: ReadonlyMap<string, string>): string {
  const id = unit.get("Id") ?? "";
  let starter = boot;
  for (let next = started.get(boot); next !== undefined && next !== id;) {
    starter = next;
    next = started.get(starter);
  }
  return `${starter} starts "${id}" at boot, on this node too; ${remedy(unit, starter)}`;
}

function remedy(unit: UnitState, starter: string): string {
  const id = unit.get("Id") ?? "";
  if (unit.get("SourcePath") === "/etc/fstab") {
    const change = starter.endsWith(".automount")
      ? 'replace "x-systemd.automount" with "noauto" in'
      : 'add the option "noauto" to';
    return `${change} its line in /etc/fstab, then run: systemctl daemon-reload`;
  }
  if (/\.(service|socket|timer|path|automount)$/.test(starter)) {
    return `run: systemctl disable --now ${starter}`;
  }
  return unit.get("UnitFileState") === "static"
    ? `remove it from ${starter}.wants, or from the unit file shown by: systemctl cat ${starter}`
    : `run: systemctl disable --now ${id}`;
}
