/**
 * Shell scripts that find out whether a host can take over the copies of a dead member. They need no
 * pentad there, and change no data. The daemon repeats what keeps data safe when it makes the copies.
 *
 * @module
 */
import type { DiskNeed, HostNeed } from "../../api/node/membership_node.ts";
import { decodePool, isToBeMade, volumeIn } from "../../base/cluster/disk_place.ts";
import { isThinPath } from "../../base/cluster/scheduled_copy.ts";
import { formatBytes } from "../../base/size.ts";
import { databaseScripts } from "./database_scripts.ts";
import { script } from "./host_script.ts";

const DRBD = `
command -v drbdadm >/dev/null || refuse "install the package drbd-utils"
version=$(sed -n 's/^version: //p' /proc/drbd 2>/dev/null || modinfo -F version drbd 2>/dev/null) ||
  refuse "its kernel has no module drbd"
case $version in 8.4.* | "") ;; *) refuse "it has DRBD $version, but pentad supports only 8.4" ;; esac
[ -z "$address" ] || ip -o address | grep -qF " $address/" ||
  refuse "the disk is replicated over the address $address: assign it to that host"
elsewhere="or choose another place with --place $name=PLACE"`;

const FILE = `
[ ! -e "$volume" ] || refuse "\\"$volume\\" exists, and may hold data: delete or rename it, $elsewhere"
folder=$place
until [ -d "$folder" ]; do folder=$(dirname "$folder"); done
stat -f -c '%a %b %S' "$folder" |
  awk -v need="$total" -v spare="$spare" '{ exit ($1 - $2 * spare) * $3 < need }' ||
  refuse "\\"$place\\" has no room for $amount: free some space, $elsewhere"`;

const GROUP = `
command -v vgs >/dev/null || refuse "install the package lvm2, $elsewhere"
free=$(vgs --noheadings --nosuffix --units b -o vg_free "$place" 2>/dev/null) ||
  refuse "there is no volume group \\"$place\\": create it, $elsewhere"
! lvs "$volume" >/dev/null 2>&1 ||
  refuse "\\"$volume\\" exists, and may hold data: remove or rename it, $elsewhere"
[ $free -ge "$total" ] ||
  refuse "the volume group \\"$place\\" has no room for $amount: extend it, $elsewhere"`;

const POOL = `
[ -n "$(lvs --noheadings -S segtype=thin-pool "$pool" 2>/dev/null)" ] ||
  refuse "there is no thin pool \\"$pool\\": create it, $elsewhere"
! lvs "$volume" >/dev/null 2>&1 ||
  refuse "\\"$volume\\" exists, and may hold data: remove or rename it, $elsewhere"`;

/** As in the daemon, a name means a dataset only if LVM does not know it. */
const IF_DATASET = `
if [ -d /sys/module/zfs ] && ! lvs "$pool" >/dev/null 2>&1 && zfs list "$pool" >/dev/null 2>&1; then
  ! zfs list "$pool/pentad-$name" >/dev/null 2>&1 ||
    refuse "\\"$pool/pentad-$name\\" exists, and may hold data: destroy or rename it, $elsewhere"`;

/** blkid(8) exits with 2 if it finds no signature. */
const DEVICE = `
[ -b "$place" ] || refuse "there is no device \\"$place\\": attach it, $elsewhere"
status=0; blkid -p "$place" >/dev/null || status=$?
[ $status = 2 ] ||
  refuse "\\"$place\\" is not empty: if its data is not needed, run wipefs -a $place, $elsewhere"
[ "$(blockdev --getsize64 "$place")" -ge "$total" ] ||
  refuse "\\"$place\\" is smaller than $amount: enlarge it, $elsewhere"`;

const SUBVOLUME = `
command -v btrfs >/dev/null || refuse "install the package btrfs-progs"
parent=$(dirname "$path")
[ "$(stat -f -c %T "$parent" 2>/dev/null)" = btrfs ] ||
  refuse "mount a btrfs file system on \\"$parent\\""
[ ! -e "$path" ] || { [ -z "$(ls -A "$path")" ] && [ "$(stat -c %i "$path")" != 256 ]; } ||
  refuse "\\"$path\\" exists, and may hold data: delete or rename it"`;

const THIN_VOLUME = `
command -v lvs >/dev/null || refuse "install the package lvm2"
command -v thin_delta >/dev/null || refuse "install the package thin-provisioning-tools"
group=$(basename "$(dirname "$path")")
[ -n "$(lvs --noheadings -S segtype=thin-pool -o lv_name "$group" 2>/dev/null)" ] ||
  refuse "create a volume group \\"$group\\" with a thin pool"
! lvs "$path" >/dev/null 2>&1 || refuse "\\"$path\\" exists, and may hold data: remove or rename it"`;

const WITNESS = `[ -d "$path" ] || refuse "mount the share that contains \\"$path\\""`;

/** Returns the script that checks `need`, which is one of `all`. */
export function checkScript(need: HostNeed, all: readonly HostNeed[]): string {
  switch (need.kind) {
    case "disk":
      return diskScript(need, all);
    case "scheduled":
      return script({ path: need.path }, isThinPath(need.path) ? THIN_VOLUME : SUBVOLUME);
    case "database":
      return databaseScripts(need).check;
    case "witness":
      return script({ path: need.path }, WITNESS);
  }
}

function diskScript({ name, place, spare, address }: DiskNeed, all: readonly HostNeed[]): string {
  const total = all.reduce(
    (sum, each) => each.kind === "disk" && each.place === place ? sum + each.bytes : sum,
    0,
  );
  const pool = decodePool(place);
  const values = {
    name,
    place,
    volume: volumeIn(pool?.split("/")[0] ?? place, name),
    total: String(total),
    amount: formatBytes(total),
    spare: String(spare),
    address: address ?? "",
  };
  if (place.startsWith("/")) return script(values, DRBD, isToBeMade(place) ? FILE : DEVICE);
  const check = `${IF_DATASET}\nelse${pool === null ? GROUP : POOL}\nfi`;
  return script({ ...values, pool: pool ?? place }, DRBD, check);
}

/** Returns what messages call a need. */
export function titleOf(need: HostNeed): string {
  if (need.kind === "witness") return "the witness";
  return `the ${need.kind === "database" ? "database" : "disk"} ${need.name}`;
}
