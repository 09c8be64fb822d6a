/** Proxmox VE's `storage.cfg`. @module */
import type { PoolKind } from "../cluster/disk_place.ts";
import { STORAGE_TYPE } from "../volumes/volume.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const STORAGES_FILE = TREE_FILES.storages.path;
export const PLUGIN_FILE = "/usr/share/perl5/PVE/Storage/Custom/PentadPlugin.pm";
export const THIN_POOL = /^\w[\w.+-]{0,126}(\/\w[\w.+-]{0,126}){0,8}$/;
/** Proxmox VE's own type of storage for each kind of pool. */
export const PLAIN_TYPES = { lvm: "lvmthin", zfs: "zfspool" } as const;

/** Proxmox VE treats these as shared, whatever their section says. */
const SHARED_TYPES = "iscsi iscsidirect nfs cifs glusterfs rbd cephfs zfs drbd pbs".split(" ");
/** The types that keep each volume in a file of a known name. */
const FILE_TYPES = "dir nfs cifs glusterfs cephfs btrfs".split(" ");

export interface Storage {
  readonly id: string;
  readonly type: string;
  readonly isShared: boolean;
  readonly isDisabled: boolean;
  /** Null if all nodes may use it. */
  readonly nodes: readonly string[] | null;
  /** The kinds of content that it may hold; null if its type decides. */
  readonly content: readonly string[] | null;
  /** Null unless its volumes are files. */
  readonly path: string | null;
  /** Other directories for some kinds of content, as `KIND=DIRECTORY,…`. */
  readonly contentDirs: string;
  /** The ZFS pool; null for another type. */
  readonly pool: string | null;
  /** `GROUP/POOL`, or a dataset; null if it has none. */
  readonly thinPool: string | null;
  readonly poolKind: PoolKind;
  /** True if each new zvol reserves its whole size. */
  readonly isThick: boolean;
}

interface Section {
  /** Empty in the files of mappings. */
  readonly type: string;
  readonly id: string;
  readonly lines: (readonly [key: string, value: string])[];
}

/** The forms in which Proxmox VE accepts a boolean. */
export function isOn(value: string | null | undefined): boolean {
  return /^(1|on|yes|true)$/i.test(value ?? "");
}

export function storagesOf(text: string): ReadonlyMap<string, Storage> {
  const storages = new Map(sectionsOf(text).map((section) => [section.id, storageOf(section)]));
  // The storage `local` always exists, and on all nodes.
  const written = storages.get("local");
  const local = written?.type === "dir"
    ? written
    : storageOf({ type: "dir", id: "local", lines: [] });
  return storages.set("local", { ...local, path: "/var/lib/vz", nodes: null });
}

function storageOf({ type, id, lines }: Section): Storage {
  const values = new Map(lines);
  const path = (values.get("path") ?? `/mnt/pve/${id}`).replace(/\/+$/, "");
  const dataset = [PLAIN_TYPES.zfs, STORAGE_TYPE].includes(type)
    ? values.get("pool") ?? null
    : null;
  return {
    id,
    type,
    isShared: SHARED_TYPES.includes(type) || isOn(values.get("shared")),
    isDisabled: isOn(values.get("disable")),
    nodes: values.get("nodes")?.split(/[,;\s]+/) ?? null,
    content: values.get("content")?.split(/[,;\s]+/) ?? null,
    path: FILE_TYPES.includes(type) ? path : null,
    contentDirs: values.get("content-dirs") ?? "",
    pool: type === "zfspool" ? values.get("pool") ?? null : null,
    thinPool: values.has("thinpool")
      ? `${values.get("vgname")}/${values.get("thinpool")}`
      : dataset,
    poolKind: dataset === null ? "lvm" : "zfs",
    isThick: type === PLAIN_TYPES.zfs && !isOn(values.get("sparse")),
  };
}

/** As lenient as Proxmox VE: a section ends at an empty line, and a key without a value is a flag. */
export function sectionsOf(text: string): readonly Section[] {
  const sections: Section[] = [];
  let open: Section | null = null;
  for (const line of text.split("\n").map((each) => each.trim())) {
    if (line === "") open = null;
    if (line === "" || line.startsWith("#")) continue;
    const [word = "", ...rest] = line.split(/\s+/);
    if (open !== null) open.lines.push([word, rest.join(" ") || "1"]);
    else {
      const colon = line.indexOf(":");
      const type = line.slice(0, Math.max(0, colon)).toLowerCase();
      open = { type, id: line.slice(colon + 1).trim(), lines: [] };
      sections.push(open);
    }
  }
  return sections;
}

export function isEnabledOn({ isDisabled, nodes }: Storage, node: string): boolean {
  return !isDisabled && (nodes === null || nodes.includes(node));
}

/** Returns the options with which pvesm(1) names a pool. */
export function formatPoolOptions(pool: string, kind: PoolKind): string[] {
  const [group = "", name = ""] = pool.split("/");
  return kind === "zfs" ? ["--pool", pool] : ["--vgname", group, "--thinpool", name];
}

/** A dataset counts as a pool only if a storage names it. */
export function findPoolKind(pool: string, storages: ReadonlyMap<string, Storage>): PoolKind {
  return [...storages.values()].find(({ thinPool }) => thinPool === pool)?.poolKind ?? "lvm";
}

/** Returns the command that creates a replicated storage. */
export function buildAddCommand(
  { id, pool, kind }: { readonly id: string; readonly pool: string; readonly kind: PoolKind },
  nodes: readonly string[],
): string[] {
  return [
    ...["pvesm", "add", STORAGE_TYPE, id, ...formatPoolOptions(pool, kind)],
    ...["--content", "images,rootdir", "--shared", "1", "--nodes", nodes.toSorted().join()],
  ];
}

export function removeReplicatedStorages(text: string): string {
  return text.replace(new RegExp(`^${STORAGE_TYPE}:.*\\n?(?:.*\\S.*\\n?)*\\s*`, "gm"), "");
}
