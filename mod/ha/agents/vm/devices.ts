/** Parsers for the disks and network cards in a virtual machine's definition. @module */
import { isDiskName } from "../../../base/cluster/replicated_disk.ts";
import { readOneOf, readProperties, readSwitch } from "./config_values.ts";

/** Maximum number of disks on each bus, as in Proxmox VE. */
const COUNTS: Readonly<Record<string, number>> = { scsi: 31, virtio: 16, ide: 4, sata: 6 };
const NETS = 32;
const PATH_MAX = 1024;

export type DiskBus = "scsi" | "virtio" | "ide" | "sata";

/** A disk, or a drive for removable media. */
export interface VmDisk {
  readonly bus: DiskBus;
  readonly at: number;
  /**
   * Path of the disk's image file or device on the host, or `disk:NAME` for a replicated disk; null
   * if the drive is empty.
   */
  readonly path: string | null;
  readonly format: string;
  readonly media: "disk" | "cdrom";
  readonly cache: string;
  readonly discard: boolean;
  readonly readonly: boolean;
  readonly serial: string | null;
}

/**
 * The disk on which the UEFI firmware keeps its variables; `path` is an image file, a device, or
 * `disk:NAME` for a replicated disk.
 */
export interface VmFirmware {
  readonly path: string;
  readonly format: string;
  /** Size of the UEFI firmware's flash memory, 2 MB or 4 MB (`efitype` in Proxmox VE). */
  readonly flash: "2m" | "4m";
}

/** A network card of a virtual machine. */
export interface VmNet {
  readonly at: number;
  readonly model: string;
  /** The hardware address in lower case, with colons. */
  readonly mac: string;
  /**
   * The host's bridge to which the card is connected; if null, the guest uses QEMU's user-mode
   * networking and shares the host's address.
   */
  readonly bridge: string | null;
  readonly linkDown: boolean;
}

/** Prefix of the path of a replicated disk; the disk's name follows. */
const REPLICATED = "disk:";
const CACHES = ["none", "writeback", "writethrough", "directsync", "unsafe"] as const;
const FORMATS = ["raw", "qcow2", "vmdk", "qed"] as const;
/** Disk options that Proxmox VE uses for its own bookkeeping, and that do not affect QEMU. */
const DISK_NOTES: ReadonlySet<string> = new Set(["size", "backup", "replicate", "shared"]);
const DISK_KNOWN: ReadonlySet<string> = new Set([
  ...["file", "media", "format", "cache", "discard", "ro", "serial"],
]);
/** Maps each network card model in a definition to QEMU's device name. */
const MODELS: ReadonlyMap<string, string> = new Map([
  ["virtio", "virtio-net-pci"],
  ...["e1000", "e1000e", "rtl8139", "vmxnet3", "ne2k_pci", "pcnet", "i82551", "i82557b"].map(
    (name) => [name, name] as const,
  ),
  ["e1000-82540em", "e1000-82540em"],
  ["i82559er", "i82559er"],
]);
const NET_KNOWN: ReadonlySet<string> = new Set(["macaddr", "model", "bridge", "link_down"]);
/**
 * Network card options that select a VLAN; ignoring them would put the guest on the wrong network.
 */
const NET_PLACES = ["tag", "trunks"] as const;

/** Returns the path that refers to a replicated disk in a definition. */
export function replicatedPath(name: string): string {
  return `${REPLICATED}${name}`;
}

/** Returns the names of the replicated disks that a virtual machine uses. */
export function replicatedDisks({ bios, firmware, disks }: {
  readonly bios: string;
  readonly firmware: VmFirmware | null;
  readonly disks: readonly VmDisk[];
}): readonly string[] {
  const paths = [bios === "ovmf" ? firmware?.path : null, ...disks.map(({ path }) => path)];
  return paths.flatMap((path) => path?.startsWith(REPLICATED) ? path.slice(REPLICATED.length) : []);
}

/** True if `key` is the name of a disk, such as `scsi0`. */
export function isDiskKey(key: string): boolean {
  return placeOf(key) !== null;
}

function placeOf(key: string): { readonly bus: DiskBus; readonly at: number } | null {
  const [, bus = "", number = ""] = /^(scsi|virtio|ide|sata)(0|[1-9]\d?)$/.exec(key) ?? [];
  const at = Number(number);
  return number !== "" && at < (COUNTS[bus] ?? 0) ? { bus: bus as DiskBus, at } : null;
}

/** Parses `PATH,key=value,…`, the value of the disk `key`, or returns an error message. */
export function readDisk(
  key: string,
  text: string,
  warn: (why: string) => void,
): VmDisk | string {
  const place = placeOf(key);
  if (place === null) {
    const bus = key.replace(/\d+$/, "");
    return `only ${bus}0 to ${bus}${(COUNTS[bus] ?? 0) - 1} exist`;
  }
  const properties = readProperties(text, "file");
  if (typeof properties === "string") return properties;
  const media = readOneOf(properties.get("media") ?? "disk", ["disk", "cdrom"]);
  const cache = readOneOf(properties.get("cache") ?? "none", CACHES);
  const read = readSwitch(properties.get("ro") ?? "0");
  const serial = properties.get("serial") ?? null;
  if ("why" in media) return `media ${media.why}`;
  if ("why" in cache) return `cache ${cache.why}`;
  if ("why" in read) return `ro ${read.why}`;
  if (serial !== null && !/^[\w.-]{1,36}$/.test(serial)) {
    return `"${serial}" is not a valid serial number`;
  }
  const volume = readVolume(properties);
  if (typeof volume === "string") return volume;
  const isCdrom = media.value === "cdrom";
  if (volume.path === null && !isCdrom) return '"none" is valid only for a drive with media=cdrom';
  for (const name of properties.keys()) {
    if (!DISK_KNOWN.has(name) && !DISK_NOTES.has(name)) warn(`"${name}" has no effect here`);
  }
  return {
    ...place,
    ...volume,
    media: media.value,
    cache: volume.path?.startsWith(REPLICATED) ? avoidDirectWrites(cache.value) : cache.value,
    discard: properties.get("discard") === "on",
    readonly: read.value || isCdrom,
    serial,
  };
}

/**
 * Returns the cache mode for a replicated disk. With direct I/O, the device and the network each read
 * the guest's page, so the copies differ if the guest changes it meanwhile. `writethrough` copies the
 * page first, and still completes a write only once both nodes have it. No cached page outlives a
 * migration: DRBD demotes only a closed device, whose cache the kernel has dropped.
 */
function avoidDirectWrites(cache: string): string {
  return cache === "none" || cache === "directsync" ? "writethrough" : cache;
}

/** Reads `efidisk0`, the disk on which the firmware keeps its variables. */
export function readFirmware(
  text: string,
): { readonly value: VmFirmware } | { readonly why: string } {
  const properties = readProperties(text, "file");
  if (typeof properties === "string") return { why: properties };
  const volume = readVolume(properties);
  if (typeof volume === "string") return { why: volume };
  const { path, format } = volume;
  if (path === null) return { why: "the path is missing" };
  // An `efidisk0` setting with a `size` option was written by Proxmox VE, where `efitype` (the size
  // of the UEFI flash) defaults to 2 MB.
  const usual = properties.has("size") ? "2m" : "4m";
  const flash = readOneOf(properties.get("efitype") ?? usual, ["2m", "4m"]);
  return "why" in flash
    ? { why: `efitype ${flash.why}` }
    : { value: { path, format, flash: flash.value } };
}

/**
 * Returns the location of a disk's image file or device on this host, or an error message. A
 * replicated disk looks like a volume of a Proxmox VE storage with the name `disk`. All other
 * volumes are rejected, because only Proxmox VE can locate them.
 */
function readVolume(
  properties: ReadonlyMap<string, string>,
): { readonly path: string | null; readonly format: string } | string {
  const file = properties.get("file") ?? "";
  const suffix = /\.(qcow2|vmdk|qed)$/.exec(file)?.[1] ?? "raw";
  const format = readOneOf(properties.get("format") ?? suffix, FORMATS);
  if ("why" in format) return `format ${format.why}`;
  if (file === "none") return { path: null, format: "raw" };
  if (file.startsWith(REPLICATED) && isDiskName(file.slice(REPLICATED.length))) {
    const isRaw = format.value === "raw";
    return isRaw ? { path: file, format: "raw" } : "a replicated disk must use the raw format";
  }
  if (!file.startsWith("/")) {
    return `"${file.slice(0, 80)}" is a Proxmox VE storage volume, which only a host with qm ` +
      "can open; name a device or a file by its path, or a replicated disk as disk:NAME";
  }
  const odd = file.length > PATH_MAX || file.split("/").includes("..");
  return odd ? 'the path is too long, or contains ".."' : { path: file, format: format.value };
}

/** Parses `MODEL=MAC,bridge=NAME,…`, the value of a network card, or returns an error message. */
export function readNet(
  key: string,
  text: string,
  warn: (why: string) => void,
): VmNet | string {
  const at = Number(key.slice("net".length));
  if (key !== `net${at}` || at >= NETS) return `only net0 to net${NETS - 1} exist`;
  const properties = readProperties(text, "model");
  if (typeof properties === "string") return properties;
  const named = [...properties.keys()].find((name) => MODELS.has(name));
  const model = MODELS.get(named ?? properties.get("model") ?? "");
  if (model === undefined) {
    return `the model is missing or unknown; use MODEL=MAC, where MODEL is one of ${names()}`;
  }
  const mac = (properties.get(named ?? "macaddr") ?? "").toLowerCase();
  if (!/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(mac)) {
    return "the hardware address is missing; write MODEL=02:…, so that every node uses the same one";
  }
  if ((Number.parseInt(mac.slice(0, 2), 16) & 1) === 1) return `"${mac}" is a multicast address`;
  const place = NET_PLACES.find((name) => properties.has(name));
  if (place !== undefined) {
    return `pentad does not support "${place}", which needs a VLAN-aware bridge; name a bridge that belongs to ` +
      "that VLAN";
  }
  const bridge = properties.get("bridge") ?? null;
  if (bridge !== null && (!/^[^\s/,]{1,15}$/.test(bridge) || /^\.{1,2}$/.test(bridge))) {
    return `"${bridge}" is not a valid bridge name`;
  }
  const down = readSwitch(properties.get("link_down") ?? "0");
  if ("why" in down) return `link_down ${down.why}`;
  for (const name of properties.keys()) {
    if (!NET_KNOWN.has(name) && name !== named) warn(`"${name}" has no effect here`);
  }
  return { at, model, mac, bridge, linkDown: down.value };
}

function names(): string {
  return [...MODELS.keys()].join(", ");
}
