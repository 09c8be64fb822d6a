/** Reads which volumes belong to the snapshot that Proxmox VE is taking of a guest. Pure. @module */
import { propertyIn } from "../text/property_string.ts";
import { CLOUD_INIT, type Drive, findSetting, isDisc, isUnused, listDrives } from "./drives.ts";
import { isOn } from "./storages.ts";

export interface PreparedSnapshot {
  /** Differs between two attempts with the same name. */
  readonly attempt: string;
  /** The IDs of the volumes, on any storage. */
  readonly sources: readonly string[];
}

/** Returns null unless the definition announces a snapshot of this name. */
export function findPreparedSnapshot(definition: string, name: string): PreparedSnapshot | null {
  const [, section = ""] = definition.split(`\n[${name}]\n`);
  if (findSetting(section, "snapstate") !== "prepare") return null;

  const drives = listDrives(definition).filter((each) => each.snapshot === name && isTaken(each));
  return {
    attempt: `${name} ${findSetting(section, "snaptime")}`,
    sources: drives.map(({ source }) => source),
  };
}

function isTaken(drive: Drive): boolean {
  const { key, snapshot, source, value } = drive;
  if (snapshot === "vzdump" && key.startsWith("mp")) return isOn(propertyIn(value, "backup"));
  return key !== "vmstate" && !isUnused(drive) && !isDisc(drive) && !CLOUD_INIT.test(source);
}
