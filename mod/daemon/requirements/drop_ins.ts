/** Keeps pentad's drop-ins for the protected units of this host, in /run. @module */
import { DPKG_AT_WORK, stripFileName } from "../../base/requirements/places.ts";
import { locateDropIn } from "../../base/requirements/unit_properties.ts";
import { readUnitName } from "../../ha/agents/systemd/unit_name.ts";
import { isAbsence } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { resultOf } from "../../host/linux/system/command.ts";

const BOUNDS = { limitMs: 120_000, bytesMax: 64 * 1024 } as const;

/**
 * `root` is the mount point of the service's disk. Without it, a start fails. But some packages restart
 * even a disabled unit, and their update must not fail on the standby, so theirs is only skipped.
 * systemd explains such a failure with nothing but the description, so that names the `other` node.
 */
export function formatDropIn(
  root: string | null,
  isIsolated: boolean,
  other = "another host",
): string {
  return [
    "# pentad starts this unit on one host at a time. pentad status says on which.",
    ...root === null ? [] : [
      "[Unit]",
      `Description=%N (pentad runs it either here or on ${other}; see pentad status)`,
      `ConditionPathIsMountPoint=|${root}`,
      `ConditionPathExists=|!${DPKG_AT_WORK}`,
      `AssertPathIsMountPoint=${root}`,
    ],
    ...isIsolated ? ["[Service]", "PrivateMounts=yes"] : [],
    "",
  ].join("\n");
}

/**
 * Writes these drop-ins, by unit, and removes the others. `ledger` is a file in the run directory that
 * lists them: a service may have been unprotected while no daemon ran.
 */
export async function convergeDropIns(
  wanted: ReadonlyMap<string, string>,
  ledger: string,
): Promise<void> {
  const units = [...new Set([...readFile(ledger).split("\n"), ...wanted.keys()])]
    .filter((unit) => unit.endsWith(".service") && typeof readUnitName(unit) !== "string");
  const changed = units.filter((unit) => readFile(locateDropIn(unit)) !== (wanted.get(unit) ?? ""));
  if (changed.length === 0) return;
  writeFile(ledger, units.join("\n"));
  for (const unit of changed) writeFile(locateDropIn(unit), wanted.get(unit) ?? "");
  // systemd keeps a stopped unit in memory only if another one refers to it.
  const show = ["systemctl", "show", "--property=NeedDaemonReload", "--", ...changed];
  if (!(await resultOf(show, BOUNDS)).out.includes("=yes")) return;
  await resultOf(["systemctl", "daemon-reload"], BOUNDS);
}

function readFile(path: string): string {
  try {
    return inMemory(path, Deno.readTextFileSync);
  } catch (error) {
    if (isAbsence(error)) return "";
    throw error;
  }
}

/** An empty text removes the file. */
function writeFile(path: string, text: string): void {
  inMemory(path, () => {
    if (text === "") return Deno.removeSync(path);
    Deno.mkdirSync(stripFileName(path), { recursive: true });
    Deno.writeTextFileSync(path, text, { mode: 0o644 });
  });
}
