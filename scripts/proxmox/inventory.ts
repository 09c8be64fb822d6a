/** Lists the volumes of both storages as LVM or ZFS has them, and what belongs to no volume. @module */
import { ZVOLS } from "../../mod/base/cluster/disk_place.ts";
import {
  diskAt,
  MINORS,
  parseDisk,
  type ReplicatedDisk,
} from "../../mod/base/cluster/replicated_disk.ts";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import type { Storage } from "../../mod/base/proxmox/storages.ts";
import { nameDevice, parseVolume, type Volume, volumeAt } from "../../mod/base/volumes/volume.ts";
import type { Cluster } from "./cluster.ts";
import { TREE } from "./guests.ts";
import type { Host } from "./host.ts";

const GUEST_VOLUME = /^(?:vm|base|subvol|basevol)-(\d+)-[^@/]+$/;

/** A logical volume or a dataset. */
export interface Backing {
  readonly node: string;
  /** For ZFS, this is below `/dev/zvol` even if there is no such device. */
  readonly path: string;
  /** Where a file system of ZFS is mounted. */
  readonly directory?: string;
  readonly bytes: number;
  /** Null while a logical volume is inactive. */
  readonly allocated: number | null;
}

export interface ListedVolume {
  /** Such as `pentad:vm-100-disk-0`. */
  readonly id: string;
  readonly vmid: number;
  readonly bytes: number;
  readonly snapshots: readonly string[];
  /** The current copies on the hosts that have power. */
  readonly copies: readonly Backing[];
}

export interface Inventory {
  readonly volumes: readonly ListedVolume[];
  readonly leftovers: readonly string[];
}

/** pentad's records, by the name of the disk. */
export interface Records {
  readonly volumes: ReadonlyMap<string, Volume>;
  readonly disks: ReadonlyMap<string, ReplicatedDisk>;
}

export interface HostDevices {
  readonly node: string;
  readonly backings: readonly Backing[];
  readonly mappings: readonly string[];
  readonly minors: readonly number[];
}

export async function takeInventory(cluster: Cluster): Promise<Inventory> {
  const { reference, candidate } = cluster.storages;
  const [records, hosts] = await Promise.all([
    readRecords(cluster.first),
    Promise.all(cluster.hosts.map((host) => listDevices(host, [reference, candidate]))),
  ]);
  const locks = await cluster.first.readFiles(`${TREE}priv/lock/storage-${candidate.id}`);

  const backings = hosts.flatMap((host) => host.backings);
  const volumes = [...listPlain(reference, backings), ...listReplicated(records, backings)];
  return {
    volumes: volumes.filter(({ vmid }) => cluster.isInRange(vmid)),
    leftovers: [...Object.keys(locks), ...hosts.flatMap((host) => findLeftovers(records, host))],
  };
}

/** Returns what pentad has made on a host, although no record accounts for it. */
export function findLeftovers({ volumes, disks }: Records, host: HostDevices): string[] {
  const known = new Set<string | number>();
  for (const [name, { devices, minor }] of disks) {
    const device = devices[host.node] ?? "";
    const volume = volumes.get(name);
    const mapping = `pentad_${volume && nameDevice(volume)}`;
    known.add(device).add(minor).add(mapping);
    for (const { id, name } of volume?.snapshots ?? []) {
      known.add(`${device}_${id}`).add(`${device}@${id}`).add(`${mapping}@${name}`);
    }
  }

  const made = [
    ...host.backings.map(({ path }) => path).filter((path) => /\/pentad-[^/]+$/.test(path)),
    ...host.mappings.filter((name) => name.startsWith("pentad_")),
    ...host.minors.filter((minor) => minor >= MINORS.first && minor < MINORS.first + MINORS.count),
    ...[...volumes].filter(([, { remains }]) => remains?.[host.node]).map(([name]) =>
      `ha/volumes/${name}`
    ),
  ];
  return made.filter((each) => !known.has(each))
    .map((each) => `${typeof each === "number" ? "/dev/drbd" : ""}${each} on ${host.node}`);
}

function listPlain(
  { id, thinPool, poolKind }: Storage,
  backings: readonly Backing[],
): ListedVolume[] {
  const folder = poolKind === "zfs" ? `${ZVOLS}${thinPool}/` : `/dev/${thinPool?.split("/")[0]}/`;
  return backings.filter(({ path }) => path.startsWith(folder)).map((backing) => {
    const name = backing.path.slice(folder.length);
    const prefix = folder + (poolKind === "zfs" ? `${name}@` : `snap_${name}_`);
    const snapshots = backings.filter(({ path }) => path.startsWith(prefix))
      .map(({ path }) => path.slice(prefix.length));
    return {
      id: `${id}:${name}`,
      vmid: findVmid(name),
      bytes: backing.bytes,
      snapshots,
      copies: [backing],
    };
  });
}

function listReplicated({ volumes, disks }: Records, backings: readonly Backing[]): ListedVolume[] {
  return [...volumes].filter(([, { remains }]) => remains === null).map(([diskName, volume]) => {
    const disk = disks.get(diskName);

    return {
      id: `${volume.storage}:${volume.name}`,
      vmid: findVmid(volume.name),
      bytes: volume.bytes,
      snapshots: volume.snapshots.filter(({ state }) => state !== "deleting").map(({ name }) =>
        name
      ),
      copies: backings.filter(({ node, path }) =>
        disk?.devices[node] === path && disk.current.includes(node)
      ),
    };
  });
}

function findVmid(name: string): number {
  return Number(GUEST_VOLUME.exec(name)?.[1]);
}

async function readRecords(host: Host): Promise<Records> {
  const files = Object.entries(await host.readFiles(`${TREE}ha/{volumes,disks}/*`));
  const collect = <Value>(nameAt: typeof diskAt, parse: (bytes: Uint8Array) => Value | null) =>
    new Map(files.flatMap(([path, text]) => {
      const name = nameAt(path.slice(TREE.length));
      if (name === null || text === "") return [];
      const value = parse(encodeText(text));
      if (value === null) throw new Error(`This version cannot parse ${path}`);
      return [[name, value] as const];
    }));
  return { volumes: collect(volumeAt, parseVolume), disks: collect(diskAt, parseDisk) };
}

async function listDevices(host: Host, storages: readonly Storage[]): Promise<HostDevices> {
  const kinds = new Set(storages.map(({ poolKind }) => poolKind));
  const backings = [
    ...kinds.has("lvm") ? await listLogicalVolumes(host) : [],
    ...kinds.has("zfs") ? await listDatasets(host) : [],
  ];
  const { "/proc/drbd": drbd = "", ...names } = await host.readFiles(
    "/proc/drbd",
    "/sys/block/dm-*/dm/name",
  );
  return {
    node: host.name,
    backings,
    mappings: Object.values(names).map((name) => name.trim()),
    minors: [...drbd.matchAll(/^ *(\d+): cs:/gm)].map(([, minor]) => Number(minor)),
  };
}

export async function listLogicalVolumes(host: Host, paths = ""): Promise<Backing[]> {
  const format = "--noheadings --nosuffix --units b --separator , -o lv_path,lv_size,data_percent";
  const rows = (await host.must(`lvs ${format} ${paths}`)).matchAll(/^ *(\/\S+),(\d+),([\d.]*)$/gm);
  return [...rows].map(([, path = "", size, percent]) => ({
    node: host.name,
    path,
    bytes: Number(size),
    allocated: percent ? Number(size) * Number(percent) / 100 : null,
  }));
}

async function listDatasets(host: Host): Promise<Backing[]> {
  const output = await host.must(
    "zpool sync && zfs list -Hp -t all -o name,volsize,refquota,logicalreferenced,mountpoint",
  );
  return output.trim().split("\n").map((line) => {
    const [name, size, quota, allocated, directory = ""] = line.split("\t");
    return {
      node: host.name,
      path: `${ZVOLS}${name}`,
      ...directory.startsWith("/") && { directory },
      bytes: Number(size) || Number(quota),
      allocated: Number(allocated),
    };
  });
}
