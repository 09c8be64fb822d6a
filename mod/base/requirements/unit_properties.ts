/** The properties of a systemd unit, from the lines of `systemctl show`. Pure. @module */
import { splitWords } from "../text/words.ts";
import { isWithin } from "./places.ts";

/** The values of a unit's properties. */
export type Shown = (property: string) => readonly string[];

/** The drop-in that a daemon keeps for a protected unit. The administrator's own ones override it. */
export function locateDropIn(unit: string): string {
  return `/run/systemd/system/${unit}.d/00-pentad.conf`;
}

export function parseProperties(lines: readonly string[]): Shown {
  return (property) =>
    lines.filter((line) => line.startsWith(`${property}=`) && line !== `${property}=`)
      .map((line) => line.slice(property.length + 1));
}

/** The items of a property that is a list. */
export function listed(shown: Shown, property: string): readonly string[] {
  return shown(property).flatMap((value) => splitWords(value) ?? []);
}

/** The unit's own files: its definition, its programs and its environment. */
export function filesOf(shown: Shown): readonly string[] {
  const programs = ["ExecStartPre", "ExecStart"].flatMap(shown)
    .flatMap((command) => /^\{ path=(\/.+?) ; argv/.exec(command)?.[1] ?? []);
  const environment = shown("EnvironmentFiles").map((file) => file.replace(/ \([^(]*\)$/, ""));
  const all = [...shown("FragmentPath"), ...listed(shown, "DropInPaths"), ...environment];
  return [...all, ...programs].filter((path) => !isWithin(path, "/run"));
}

/** The directories that a unit declares, and the one in /etc with its name. They need not exist. */
export function listUnitDirectories(
  unit: string,
  shown: Shown,
): Readonly<Record<"configuration" | "data", readonly string[]>> {
  const declare = (property: string, folder: string) =>
    listed(shown, property).map((name) => `${folder}/${name.split(":")[0]}`);
  const named = `/etc/${unit.replace(/\.service$/, "")}`;
  return {
    configuration: [named, ...declare("ConfigurationDirectory", "/etc")],
    data: declare("StateDirectory", "/var/lib"),
  };
}

/** The instances of templates that do the work of a wrapper unit. */
export function listInstances(shown: Shown): readonly string[] {
  if (!shown("SubState").includes("exited")) return [];
  return listed(shown, "ConsistsOf").filter((name) => /@.+\.service$/.test(name));
}
