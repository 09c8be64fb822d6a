/** Reads what Proxmox VE's files in the tree say about storages, replication and mappings. @module */
import { isOn, sectionsOf, type Storage, storagesOf } from "../../base/proxmox/storages.ts";
import { propertyIn } from "../../base/text/property_string.ts";

export { isOn, type Storage };

export const SETTINGS_FILES = [
  "storage.cfg",
  "replication.cfg",
  "mapping/pci.cfg",
  "mapping/usb.cfg",
  "mapping/directory.cfg",
] as const;

export interface ReplicationJob {
  readonly id: string;
  readonly source: string | null;
  readonly target: string;
  readonly isDisabled: boolean;
}

export type MappingKind = "pci" | "usb" | "directory";

export interface PveSettings {
  readonly storages: ReadonlyMap<string, Storage>;
  /** By VMID. */
  readonly jobs: ReadonlyMap<number, readonly ReplicationJob[]>;
  /** By kind and name, the property strings that say which device each node uses. */
  readonly mappings: Readonly<Record<MappingKind, ReadonlyMap<string, readonly string[]>>>;
}

export function readSettings(
  textOf: (path: (typeof SETTINGS_FILES)[number]) => string,
): PveSettings {
  const mappingsOf = (kind: MappingKind) =>
    new Map(
      sectionsOf(textOf(`mapping/${kind}.cfg`)).map(({ id, lines }) => [
        id,
        lines.filter(([key]) => key === "map").map(([, value]) => value),
      ]),
    );
  return {
    storages: storagesOf(textOf("storage.cfg")),
    jobs: jobsOf(textOf("replication.cfg")),
    mappings: {
      pci: mappingsOf("pci"),
      usb: mappingsOf("usb"),
      directory: mappingsOf("directory"),
    },
  };
}

/** Returns a volume's file; null if its storage has none, or its name has an unknown form. */
export function fileOf({ type, path, contentDirs }: Storage, name: string): string | null {
  const [first = "", ...rest] = name.split("/");
  if (path === null || rest.length === 0 || rest.includes("..")) return null;
  const folder = (kind: string, usual: string) =>
    `${path}/${propertyIn(contentDirs, kind)?.replace(/^\/+/, "") ?? usual}`;
  if (first === "iso") return `${folder("iso", "template/iso")}/${rest.join("/")}`;
  if (first === "snippets") return `${folder("snippets", "snippets")}/${rest.join("/")}`;
  if (!/^\d+$/.test(first)) return null;
  // The name of a linked clone begins with that of its base.
  const image = `${folder("images", "images")}/${name.split("/").slice(-2).join("/")}`;
  return type === "btrfs" ? image.replace(/\.raw$/, "") : image;
}

/**
 * Returns the job that copies a guest from its owner to a node. After a takeover, the file still has
 * the former direction, until Proxmox VE's scheduler turns it round.
 */
export function jobFor(
  { jobs }: PveSettings,
  { vmid, owner, node }: { readonly vmid: number; readonly owner: string; readonly node: string },
): ReplicationJob | undefined {
  return jobs.get(vmid)?.find(({ source, target }) =>
    (target === owner ? source : target) === node
  );
}

function jobsOf(text: string): PveSettings["jobs"] {
  const jobs = sectionsOf(text).flatMap(({ id, lines }) => {
    const values = new Map(lines);
    const target = values.get("target");
    // A job that is being removed deletes its copy.
    if (!/^\d+-\d+$/.test(id) || target === undefined || values.has("remove_job")) return [];
    const source = values.get("source") ?? null;
    return [{ id, source, target, isDisabled: isOn(values.get("disable")) }];
  });
  return Map.groupBy(jobs, ({ id }) => Number.parseInt(id));
}
