/** What only a host knows about a guest and its thin pools. No Perl starts for it. Pure. @module */
import { type PoolKind, volumeIn } from "../../../base/cluster/disk_place.ts";
import { parseLabel } from "../../../base/volumes/labels.ts";
import { type Dataset, LIST_DATASETS, parseDatasets } from "../../../base/text/zfs_datasets.ts";
import { type Drive, findGuestAt } from "../../../base/proxmox/drives.ts";
import { findPoolKind, PLUGIN_FILE, type Storage } from "../../../base/proxmox/storages.ts";
import type { Asking } from "../../calls.ts";
import { lookForLines } from "../task.ts";
import type { Guest } from "./guest.ts";
import { findVolume } from "../../volumes/identity.ts";
import type { Draft } from "../../draft.ts";

/** Takes the VMID. A stale PID file may name any process. */
export const FIND_PROCESS = String
  .raw`words=/proc/$(cat "/run/qemu-server/$1.pid" 2>/dev/null || echo 0)/cmdline
if grep -qsF "/qemu-server/$1.pid" "$words" || grep -q " @/var/lib/lxc/$1/command$" /proc/net/unix
then echo running; fi
if grep -qszx -e -blockdev "$words"; then echo blockdev; fi`;

/** Takes the VMID, and the volumes that move. */
export const INSPECT_HOST = `${FIND_PROCESS}
if command -v qm >/dev/null; then echo proxmox; fi
if command -v drbdadm >/dev/null; then echo drbd; fi
if [ -e ${PLUGIN_FILE} ]; then echo plugin; fi
shift
for volume; do grep -lswF -e "$volume" /etc/pve/nodes/*/*/*.conf || :; done
if [ $# -gt 0 ] && command -v lvs >/dev/null; then
  lvs --noheadings --nosuffix --units b --separator ';' \\
    -o vg_name,lv_name,lv_attr,lv_size,data_percent,vg_extent_size
fi
[ $# = 0 ] || ${LIST_DATASETS}`;

/** Proxmox VE creates zvols in whole MiB. */
const ZVOL_EXTENT = 1024 ** 2;

export interface Pool {
  /** `GROUP/POOL`, or a dataset. */
  readonly name: string;
  readonly kind: PoolKind;
  readonly bytes: number;
  readonly used: number;
  /** A plain storage rounds each volume up to a multiple of this. */
  readonly extent: number;
}

export interface GuestHost {
  readonly isRunning: boolean;
  /** True if QEMU can be told to use only a part of a new volume. */
  readonly hasBlockdev: boolean;
  readonly hasProxmox: boolean;
  readonly hasDrbd: boolean;
  readonly hasPlugin: boolean;
  readonly pools: readonly Pool[];
  /** The bytes that each of the guest's thin volumes occupies. */
  readonly used: Readonly<Record<string, number>>;
  /** The same without compression. An older node does not report it. */
  readonly logical?: Readonly<Record<string, number>>;
  /** The other guests that name one of its volumes. */
  readonly sharers: readonly string[];
}

export function* isRunningHere({ vmid }: Guest): Asking<boolean> {
  return (yield* lookForLines(FIND_PROCESS, String(vmid))).includes("running");
}

export function* inspectHost(
  guest: Guest,
  drives: readonly Drive[],
  storages: ReadonlyMap<string, Storage>,
  files: Draft,
): Asking<GuestHost> {
  const sources = drives.map(({ source }) => source);
  const lines = yield* lookForLines(INSPECT_HOST, String(guest.vmid), ...sources);
  const listVolumes = (type: "t" | "V"): Pool[] =>
    lines.flatMap((line) => {
      const [group, name, attributes, size, percent, extent] = line.trim().split(";");
      if (attributes?.[0] !== type) return [];
      // LVM measures nothing that is inactive. A pool is so only while none of its volumes is used.
      const used = Math.ceil(Number(size) * Number(percent || (type === "t" ? 0 : 100)) / 100);
      return [{
        name: `${group}/${name}`,
        kind: "lvm",
        bytes: Number(size),
        used,
        extent: Number(extent),
      }];
    });
  const datasets = parseDatasets(lines);
  const zfsPools = datasets.filter(({ name }) => findPoolKind(name, storages) === "zfs")
    .map(measureDataset);
  const thin = [
    ...listVolumes("V").map(({ name, used }) => ({ name, used, logical: used })),
    // A container's plain volume is a dataset. Its files compress less in the small blocks of a zvol.
    ...datasets.map(({ name, logical }) => ({ name, used: logical, logical })),
    ...datasets.flatMap(({ zvols }) => zvols),
  ];
  const found = drives.flatMap(({ source, storage }) => {
    const { thinPool, poolKind } = storages.get(storage) ?? {};
    const group = (poolKind === "zfs" ? thinPool : thinPool?.split("/")[0]) ?? "";
    const disk = findVolume(files, parseLabel(source))?.disk ?? null;
    // The name of a linked clone begins with that of its base.
    const plain = `/dev/${group}/${source.split(/[:/]/).at(-1)}`;
    const path = disk === null ? plain : volumeIn(group, disk);
    return thin.filter(({ name }) => `/dev/${name}` === path).map((each) => ({ ...each, source }));
  });
  const users = lines.flatMap((line) => findGuestAt(line.replace("/etc/pve/", ""))?.id ?? []);
  return {
    isRunning: lines.includes("running"),
    hasBlockdev: lines.includes("blockdev"),
    hasProxmox: lines.includes("proxmox"),
    hasDrbd: lines.includes("drbd"),
    hasPlugin: lines.includes("plugin"),
    pools: [...listVolumes("t"), ...zfsPools],
    used: Object.fromEntries(found.map(({ source, used }) => [source, used])),
    logical: Object.fromEntries(found.map(({ source, logical }) => [source, logical])),
    sharers: [...new Set(users)].filter((id) => id !== guest.id),
  };
}

/** What else fills the ZFS pool, such as the root file system, counts as used. */
function measureDataset({ name, used, free, percent }: Dataset): Pool {
  const bytes = percent < 100 ? Math.round(free * 100 / (100 - percent)) : used + free;
  return { name, kind: "zfs", bytes, used: bytes - free, extent: ZVOL_EXTENT };
}
