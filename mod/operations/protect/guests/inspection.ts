/** What only a host knows about a guest and its thin pools. No Perl starts for it. Pure. @module */
import { volumeIn } from "../../../base/cluster/disk_place.ts";
import { findDiskOfVolumeId } from "../../../base/volumes/volume.ts";
import { type Drive, findGuestAt } from "../../../base/proxmox/drives.ts";
import { PLUGIN_FILE, type Storage } from "../../../base/proxmox/storages.ts";
import type { Asking } from "../../calls.ts";
import { lookForLines } from "../task.ts";
import type { Guest } from "./guest.ts";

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
fi`;

export interface Pool {
  /** `GROUP/POOL`. */
  readonly name: string;
  readonly bytes: number;
  readonly used: number;
  /** LVM rounds each volume up to a multiple of this. */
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
): Asking<GuestHost> {
  const sources = drives.map(({ source }) => source);
  const lines = yield* lookForLines(INSPECT_HOST, String(guest.vmid), ...sources);
  const listVolumes = (type: "t" | "V") =>
    lines.flatMap((line) => {
      const [group, name, attributes, size, percent, extent] = line.trim().split(";");
      if (attributes?.[0] !== type) return [];
      // LVM measures nothing that is inactive. A pool is so only while none of its volumes is used.
      const used = Math.ceil(Number(size) * Number(percent || (type === "t" ? 0 : 100)) / 100);
      return [{ name: `${group}/${name}`, bytes: Number(size), used, extent: Number(extent) }];
    });
  const thin = listVolumes("V");
  const used = drives.flatMap(({ source, storage }) => {
    const [group = ""] = storages.get(storage)?.thinPool?.split("/") ?? [];
    const disk = findDiskOfVolumeId(source);
    const path = disk === null ? `/dev/${group}/${source.split(":")[1]}` : volumeIn(group, disk);
    return thin.filter(({ name }) => `/dev/${name}` === path).map(({ used }) => [source, used]);
  });
  const users = lines.flatMap((line) => findGuestAt(line.replace("/etc/pve/", ""))?.id ?? []);
  return {
    isRunning: lines.includes("running"),
    hasBlockdev: lines.includes("blockdev"),
    hasProxmox: lines.includes("proxmox"),
    hasDrbd: lines.includes("drbd"),
    hasPlugin: lines.includes("plugin"),
    pools: listVolumes("t"),
    used: Object.fromEntries(used),
    sharers: [...new Set(users)].filter((id) => id !== guest.id),
  };
}
