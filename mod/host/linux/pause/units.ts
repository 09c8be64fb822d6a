/**
 * Decides whether freezing a systemd unit stops all that it does. That is not so if the kernel or
 * another service does its work, or if systemd would restart it for standing still.
 *
 * @module
 */
import { findSystemGroups } from "../process/cgroup.ts";
import { isPopulated } from "./freezer.ts";
import { queryUrgently } from "./query.ts";

const PROPERTIES =
  "Id,ActiveState,Job,ConsistsOf,WatchdogUSec,RuntimeMaxUSec,ExecStop,ExecStopPost,RemainAfterExit";
/** A unit that is stopped with one of these programs has a part outside its control group. */
const DELEGATES =
  /\b(docker|podman|nerdctl|virsh|lxc|machinectl|systemctl|exportfs|nfsd|nfsdctl|ksmbd|targetctl|ip)\b/;
const UNLIMITED: readonly string[] = ["", "0", "infinity"];

/** Returns the control groups of the units and their parts. Throws if one of them cannot pause. */
export function findUnitGroups(units: readonly string[]): Promise<readonly string[]> {
  return findGroups(units, whyUnitCannotPause);
}

/** Returns the control groups of a unit and its parts. Throws if their work would outlive a kill. */
export function findKillableGroups(unit: string): Promise<readonly string[]> {
  return findGroups([unit], whyUnitOutlivesKill);
}

async function findGroups(
  units: readonly string[],
  findObjection: (properties: string, hasProcesses: boolean) => string | null,
): Promise<readonly string[]> {
  const shown = await showUnits(units);
  const parts = await showUnits(shown.flatMap(listParts));

  return [...shown, ...parts.filter((part) => !isDown(part))].flatMap((properties) => {
    const unit = valueOf(properties, "Id");
    const groups = findNamedGroups(unit);
    const why = findObjection(properties, groups.length > 0);
    if (why !== null) throw new Error(`${unit} ${why}`);
    return groups;
  });
}

/** Returns the group that has this unit's name and a process, without asking systemd. */
export function findNamedGroups(unit: string): readonly string[] {
  return findSystemGroups((name) => name === unit || name === `${unit}.service`).filter(
    isPopulated,
  );
}

/** Judges the output of `systemctl show` for one unit; null if freezing its group pauses it. */
export function whyUnitCannotPause(properties: string, hasProcesses: boolean): string | null {
  if (
    ["WatchdogUSec", "RuntimeMaxUSec"].some((key) => !UNLIMITED.includes(valueOf(properties, key)))
  ) {
    return "has a time limit, after which systemd would restart it";
  }

  return whyWorkIsElsewhere(properties, hasProcesses);
}

/** Judges a unit that may have lost its processes already; null if killing its group ends its work. */
export function whyUnitOutlivesKill(properties: string): string | null {
  const livesByProcesses = /\.(service|scope)$/.test(valueOf(properties, "Id")) &&
    valueOf(properties, "RemainAfterExit") !== "yes";
  const isStopped = isDown(properties) && valueOf(properties, "ActiveState") === "inactive";
  return isStopped ? null : whyWorkIsElsewhere(properties, livesByProcesses);
}

function whyWorkIsElsewhere(properties: string, hasProcesses: boolean): string | null {
  const stops = properties.split("\n").filter((line) => /^ExecStop(Post)?=./.test(line));
  if (stops.some((line) => DELEGATES.test(line))) return "does its work outside its control group";

  const isWrapper = stops.length === 0 && listParts(properties).length > 0;
  return hasProcesses || isWrapper ? null : "has no process to freeze";
}

async function showUnits(units: readonly string[]): Promise<readonly string[]> {
  if (units.length === 0) return [];
  const command = ["systemctl", "show", `--property=${PROPERTIES}`, "--", ...units];
  const { code, out, err } = await queryUrgently(command);
  if (code !== 0) throw new Error(`systemd does not answer: ${err.trim().split("\n")[0]}`);
  return out.trim().split("\n\n");
}

function listParts(properties: string): readonly string[] {
  return valueOf(properties, "ConsistsOf").split(" ").filter((unit) => unit !== "");
}

function isDown(properties: string): boolean {
  const isIdle = valueOf(properties, "Job") === "";
  return isIdle && ["inactive", "failed"].includes(valueOf(properties, "ActiveState"));
}

function valueOf(properties: string, key: string): string {
  return properties.split("\n").find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1) ??
    "";
}
