/** Reads a source's traits from the machine, and later from its record. @module */
import {
  DEVICE_PATH,
  DEVICES_MAX,
  NO_TRAITS,
  parseTraits,
  type RecordedTraits,
  SOURCE_TRAITS,
  type SourceTraits,
  TASK_LIMIT,
} from "../../../../base/server/source/traits.ts";
import type { ServerFiles } from "../../../../base/server/source/verbs.ts";
import { bytesDurable } from "../../fs/atomic_write.ts";
import { isThere, smallText } from "../../fs/files.ts";
import { Enrollment } from "./enrollment.ts";
import type { Machine } from "./machine.ts";

/** A restored server has no record of a source, so this file on its disk has the traits. */
const RESTORED_TRAITS = "traits.json";

/** Asks a machine for its traits. `fileSystems` are the mount points of those that are copied. */
export async function readTraits(
  machine: Machine,
  fileSystems: readonly string[],
): Promise<RecordedTraits> {
  const devices = new Set<string>();
  for (const path of fileSystems) {
    for (const name of await listDeviceNames(machine, path)) devices.add(name);
  }

  const shown = await machine.run(["systemctl", "show", "--property=DefaultTasksMax", "--value"]);
  const defaultTasksMax = TASK_LIMIT.exec(shown.trim())?.[0] ?? null;
  return { devices: [...devices].slice(0, DEVICES_MAX), defaultTasksMax };
}

/**
 * Returns the traits of a server's source. A damaged record must not keep the server down, so the
 * server then boots without them. `unprotect` reports the damage.
 */
export async function loadTraits(files: ServerFiles): Promise<SourceTraits> {
  try {
    const enrollment = await Enrollment.open(files);
    if (enrollment.exists) return parseTraits(enrollment.record);
    const restored = `${files.root}/${RESTORED_TRAITS}`;
    return isThere(restored) ? SOURCE_TRAITS.parse(JSON.parse(smallText(restored))) : NO_TRAITS;
  } catch {
    return { ...NO_TRAITS, inheritsSettings: true };
  }
}

/** Stores the traits that a restored server has brought along, on its disk at `root`. */
export function saveTraits(root: string, traits: SourceTraits): void {
  bytesDurable(`${root}/${RESTORED_TRAITS}`, new TextEncoder().encode(JSON.stringify(traits)));
}

/** Returns the device behind a mount point, and the links that udev has made to it. */
async function listDeviceNames(machine: Machine, path: string): Promise<string[]> {
  const find = ["findmnt", "--noheadings", "--nofsroot", "--output=SOURCE", "--mountpoint", path];
  const device = (await machine.run(find)).trim().split("\n").at(-1) ?? "";
  if (!DEVICE_PATH.test(device)) return [];

  const query = ["udevadm", "info", "--query=property", "--property=DEVNAME,DEVLINKS", "--value"];
  const { out } = await machine.attempt([...query, device]);
  return [device, ...out.split(/\s+/).filter((name) => DEVICE_PATH.test(name))];
}
