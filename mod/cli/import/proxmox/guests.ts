/** Imports guest definitions, and finds the paths of their disks. @module */
import { propertiesOf, type Section } from "../../../api/imported_sections.ts";
import type { Folder } from "../folder.ts";
import type { PlanWriter } from "../plan.ts";
import { linesOf, textOf } from "../text.ts";

/** Matches the path of a guest's definition. */
const DEFINITION = /^nodes\/([^/]+)\/(qemu-server|lxc)\/([1-9]\d*)\.conf$/;
/**
 * Matches a disk line in a guest definition, and captures its key, storage name, volume and
 * options.
 */
const DISK = /^((?:scsi|virtio|ide|sata|efidisk)\d+:\s*)(?:file=)?([\w.-]+):([^,\s]+)(.*)$/;
/** Storage types that keep their volumes as files in a directory. */
const WITH_FILES: readonly string[] = ["dir", "nfs", "cifs", "glusterfs", "cephfs"];

/** Returns each guest's node, keyed by guest ID. */
export function nodesOfGuests(files: Folder): ReadonlyMap<string, string> {
  return new Map([...files.keys()].flatMap((path) => {
    const [, node = "", , id = ""] = DEFINITION.exec(path) ?? [];
    return id === "" ? [] : [[id, node]];
  }));
}

/** Options for importing guest definitions. */
export interface GuestOptions {
  readonly storages: readonly Section[];
  /** True to refer to guest disks by path, for hosts without Proxmox VE's `qm` tool. */
  readonly byPath: boolean;
}

/**
 * Adds a guest's definition file to the import plan; returns false if `path` is not such a file.
 */
export function importDefinition(
  writer: PlanWriter,
  { path, bytes }: { readonly path: string; readonly bytes: Uint8Array },
  { storages, byPath }: GuestOptions,
): boolean {
  const [, , folder, id = ""] = DEFINITION.exec(path) ?? [];
  if (id === "") return false;
  if (folder === "lxc") {
    const remarks = ["only a host with pct can run it", ...idle(writer, `ct:${id}`)];
    const file = { path, text: textOf(path, bytes) };
    writer.file({ file: path, line: 1 }, `container ${id}`, file, remarks.join("; "));
    return true;
  }
  const disks: string[] = [];
  let isCurrent = true;
  const lines = linesOf(textOf(path, bytes)).map((line) => {
    // A line in brackets begins the snapshot sections, whose disks the guest does not currently
    // use.
    if (line.startsWith("[")) isCurrent = false;
    const [, key = "", storage = "", volume = "", rest = ""] = DISK.exec(line) ?? [];
    if (key === "" || !isCurrent || storage === "disk") return line;
    const place = volumePath(storages.find((each) => each.id === storage), volume);
    if (!byPath || place === null) {
      disks.push(`${storage}:${volume}${place === null ? "" : ` (${place})`}`);
    }
    return byPath && place !== null ? `${key}${place}${rest}` : line;
  });
  const remarks = [
    ...(disks.length === 0 ? [] : [`only a host with qm can open ${disks.join(", ")}`]),
    ...idle(writer, `vm:${id}`),
  ];
  const file = { path, text: lines.join("\n") };
  writer.file({ file: path, line: 1 }, `virtual machine ${id}`, file, remarks.join("; "));
  return true;
}

/** If a guest is not an HA resource, returns a note that tells the user how to start it. */
function idle(writer: PlanWriter, id: string): readonly string[] {
  return writer.has(id) ? [] : [`it will not start until you run pentad ha add ${id}`];
}

/** Returns the path of a volume in a Proxmox VE storage; null if it has no fixed path. */
export function volumePath(storage: Section | undefined, volume: string): string | null {
  if (storage === undefined) return null;
  const properties = propertiesOf(storage);
  const parts = volume.split("/");
  const last = parts.at(-1) ?? "";
  const inPool = (pool: string | undefined, folder: string) =>
    pool === undefined ? null : `${folder}/${pool}/${last}`;
  if (storage.type === "lvm" || storage.type === "lvmthin") {
    return inPool(properties.get("vgname"), "/dev");
  }
  if (storage.type === "zfspool") return inPool(properties.get("pool"), "/dev/zvol");
  if (!WITH_FILES.includes(storage.type)) return null;
  const root = properties.get("path") ?? `/mnt/pve/${storage.id}`;
  if (parts[0] === "iso") return `${root}/template/${volume}`;
  // A linked clone names its base first: 9000/base-9000-disk-0.qcow2/100/vm-100-disk-0.qcow2.
  return parts.length < 2 ? null : `${root}/images/${parts.slice(-2).join("/")}`;
}
