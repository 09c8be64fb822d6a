/** The lines of a guest's definition that name volumes. @module */
import { mainValue, propertyIn } from "../text/property_string.ts";

export const GUEST_ID = /^(vm|ct):([1-9]\d{0,8})$/;
export const CLOUD_INIT = /[:/](vm-\d+-)?cloudinit(\.\w+)?$/;
/**
 * It copies each page before the write, so a guest cannot change it between the two copies. Together
 * with {@link AIO_MODE}, it lets a host use direct I/O on a volume whose mapping makes that copy.
 */
export const CACHE_MODE = "cache=writethrough";
/**
 * Cached drives on such block devices have hung with io_uring, so Proxmox VE avoids it on LVM too. A QEMU
 * that loses writes with threads gets io_uring all the same (`ha/agents/vm/write_through.ts`).
 */
export const AIO_MODE = "aio=threads";

/** Older hosts open a volume in whatever mode its line has, and their mappings copy nothing. */
export const DIRECT_IO_SINCE = "0.5.0";

const DRIVE_LINE =
  /^((?:ide|sata|scsi|virtio|efidisk|tpmstate|mp|unused)\d+|rootfs|vmstate):\s*(\S.*)$/;

export interface Drive {
  /** Such as `scsi0`. */
  readonly key: string;
  readonly value: string;
  /** `STORAGE:NAME`, or a path. */
  readonly source: string;
  /** Empty for a path. */
  readonly storage: string;
  readonly isPending: boolean;
  readonly snapshot: string | null;
  /** Counted from 0. */
  readonly line: number;
}

/** A guest, and the node whose directory has its definition. */
export interface GuestPlace {
  /** Such as `vm:100`. */
  readonly id: `${"vm" | "ct"}:${string}`;
  readonly kind: "vm" | "ct";
  readonly vmid: number;
  readonly node: string;
}

export function listDrives(text: string): readonly Drive[] {
  return parseDrives(text).filter(({ source }) => source !== "none");
}

/**
 * Returns the drives that the guest's next start opens, which applies the pending changes. A drive
 * whose removal is pending stays, because detaching it may need its storage.
 */
export function listStartDrives(text: string): readonly Drive[] {
  const drives = parseDrives(text).filter((each) => each.snapshot === null && !isUnused(each));
  const byKey = new Map(drives.map((drive) => [drive.key, drive]));
  return [...byKey.values()].filter(({ source }) => source !== "none");
}

function parseDrives(text: string): readonly Drive[] {
  let section: string | null = null;
  return text.split("\n").flatMap((content, line) => {
    section = /^\[(.*)\]/.exec(content)?.[1] ?? section;
    const [, key, value = ""] = DRIVE_LINE.exec(content.trimEnd()) ?? [];
    if (key === undefined || section?.startsWith("special:")) return [];
    const source = mainValue(value, "file") ?? propertyIn(value, "volume") ?? "none";
    const isPending = /^(pve:)?pending$/i.test(section ?? "");
    const storage = /^([a-z][\w.-]*):/i.exec(source)?.[1] ?? "";
    return [{ key, value, source, storage, isPending, snapshot: isPending ? null : section, line }];
  });
}

/** Returns the guest that the file at `path` in the tree defines; null for other files. */
export function findGuestAt(path: string): GuestPlace | null {
  const [, node, folder, vmid] = /^nodes\/([^/]+)\/(qemu-server|lxc)\/(\d+)\.conf$/.exec(path) ??
    [];
  if (node === undefined) return null;
  const kind = folder === "lxc" ? "ct" : "vm";
  return { id: `${kind}:${vmid}`, kind, vmid: Number(vmid), node };
}

/** Returns the program of Proxmox VE for this kind of guest. */
export function nameProgram({ kind }: { readonly kind: string }): string {
  return kind === "vm" ? "qm" : "pct";
}

/** Reads a line of the main section. */
export function findSetting(text: string, key: string): string | null {
  const [main = ""] = text.split(/^\[/m, 1);
  return new RegExp(`^${key}:[ \\t]*(\\S+)`, "m").exec(main)?.[1] ?? null;
}

export function isUnused({ key }: Pick<Drive, "key">): boolean {
  return key.startsWith("unused");
}

export function isDisc({ value, source }: Drive): boolean {
  return propertyIn(value, "media") === "cdrom" && !CLOUD_INIT.test(source);
}

export function isHardDisk(drive: Drive): boolean {
  return /^(ide|sata|scsi|virtio)/.test(drive.key) && !isDisc(drive) &&
    !CLOUD_INIT.test(drive.source);
}

/** With `aio=native`, QEMU would refuse to start in {@link CACHE_MODE}. */
export function takesCacheMode(drive: Drive): boolean {
  return isHardDisk(drive) && propertyIn(drive.value, "cache") === null &&
    propertyIn(drive.value, "aio") !== "native";
}

/** Returns the option of a drive that does not suit replication; null if it has none. */
export function findUnfitMode(drive: Drive): string | null {
  if (!isHardDisk(drive) || takesCacheMode(drive)) return null;
  const mode = propertyIn(drive.value, "cache");
  return mode === null ? "aio=native" : mode.startsWith("write") ? null : `cache=${mode}`;
}

/** True if the line has both modes that pentad gives a drive. */
export function hasDefaultModes({ value }: Drive): boolean {
  return [CACHE_MODE, AIO_MODE].every((mode) => value.split(",").includes(mode));
}

/** True if the line asks for direct I/O, which harms only where no mapping copies the writes. */
export function asksForDirectIo(drive: Drive): boolean {
  return ![null, "cache=unsafe"].includes(findUnfitMode(drive));
}

/** Says what such an option leads to. */
export function describeHarm(mode: string | null): string {
  return mode === "cache=unsafe" ? "a takeover loses writes" : "its copies can differ";
}
