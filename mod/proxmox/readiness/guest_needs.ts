/** Reads from a guest's definition what its host must have. @module */
import { CLOUD_INIT, type Drive, listStartDrives } from "../../base/proxmox/drives.ts";
import { mainValue, propertyIn } from "../../base/text/property_string.ts";
import { isOn, type MappingKind } from "./pve_settings.ts";

export interface Volume {
  /** Such as `scsi0`. */
  readonly key: string;
  /** `STORAGE:NAME`, or a path. */
  readonly source: string;
  /**
   * `data`: the guest writes to it. `generated`: a cloud-init drive, which each start fills. `iso`,
   * `snippet`, `script`: a file that is only read.
   */
  readonly role: "data" | "generated" | "iso" | "snippet" | "script";
  /** True if the definition claims that all nodes have it. */
  readonly isShared: boolean;
  readonly mayReplicate: boolean;
}

export type Device =
  | { readonly kind: "pci" | "usb" | "path"; readonly address: string }
  | { readonly kind: "mapping"; readonly of: MappingKind; readonly name: string };

/** The lines of a definition that are in force at its next start. */
export type GuestSettings = ReadonlyMap<string, string>;

export interface GuestNeeds {
  readonly settings: GuestSettings;
  readonly volumes: readonly Volume[];
  readonly bridges: readonly string[];
  readonly devices: readonly Device[];
}

export function needsOf(text: string): GuestNeeds {
  const settings = entriesOf(text);
  const entries = [...settings];
  return {
    settings,
    volumes: [
      ...listStartDrives(text).map(describeDrive),
      ...entries.flatMap(([key, value]) => listSnippets(key, value)),
    ],
    bridges: entries.filter(([key]) => /^net\d+$/.test(key))
      .flatMap(([, value]) => propertyIn(value, "bridge") ?? []),
    devices: entries.flatMap(([key, value]) => devicesOf(key, value)),
  };
}

/** The main section, with the pending changes, because a start applies them. */
function entriesOf(text: string): GuestSettings {
  const entries = new Map<string, string>();
  let isInForce = true;
  for (const line of text.split("\n").map((each) => each.trim())) {
    if (line.startsWith("[")) isInForce = /^\[(pve:)?pending\]$/i.test(line);
    const [, key, value] = /^([a-z][\w-]*):\s*(.+)$/.exec(line) ?? [];
    if (isInForce && key !== undefined && value !== undefined) entries.set(key, value);
  }
  for (const key of entries.get("delete")?.split(/[,;!\s]+/) ?? []) entries.delete(key);
  return entries;
}

function listSnippets(key: string, value: string): readonly Volume[] {
  const file = { key, isShared: false, mayReplicate: false };
  if (key === "hookscript") return [{ ...file, source: value, role: "script" }];
  if (key === "cicustom") {
    return ["meta", "network", "user", "vendor"].flatMap((part) => propertyIn(value, part) ?? [])
      .map((source) => ({ ...file, source, role: "snippet" }));
  }
  return [];
}

function describeDrive({ key, value, source }: Drive): Volume {
  const isDisc = propertyIn(value, "media") === "cdrom";
  return {
    key,
    source: source === "cdrom" ? "/dev/cdrom" : source,
    role: CLOUD_INIT.test(source) ? "generated" : isDisc ? "iso" : "data",
    isShared: isOn(propertyIn(value, "shared")),
    mayReplicate: isOn(propertyIn(value, "replicate") ?? "1"),
  };
}

function devicesOf(key: string, value: string): readonly Device[] {
  const family = /^(hostpci|usb|virtiofs|dev|serial|parallel|rng)\d+$/.exec(key)?.[1];
  if (family === undefined) return [];
  if (family === "virtiofs") {
    return [{ kind: "mapping", of: "directory", name: mainValue(value, "dirid") ?? "" }];
  }
  if (family !== "hostpci" && family !== "usb") {
    const address = mainValue(value, family === "rng" ? "source" : "path");
    return address?.startsWith("/") ? [{ kind: "path", address }] : [];
  }
  const kind = family === "usb" ? "usb" : "pci";
  const name = propertyIn(value, "mapping");
  if (name !== null) return [{ kind: "mapping", of: kind, name }];
  const addresses = mainValue(value, "host")?.split(";") ?? [];
  return addresses.filter((each) => !/^spice$/i.test(each)).map((address) => ({ kind, address }));
}
