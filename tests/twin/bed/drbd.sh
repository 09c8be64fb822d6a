#!/bin/sh
# Plays drbdadm, drbdsetup, losetup, blockdev, modprobe and modinfo. Both hosts have the same loop device for a disk,
# so its two "copies" are always equal. The link `DISK/primary` names the only host that may use it.
cd /given/drbd || exit 20
read -r self < /etc/hostname
for disk; do :; done

role() { [ "$(readlink "$disk/primary")" = "$1" ] && echo Primary || echo Secondary; }
describe() {
  [ -e "$disk/$2.up" ] && read -r minor < "$disk/minor" || return 0
  [ -e "$disk/synced" ] && state=UpToDate || state=Inconsistent
  [ -e cut ] && connection=Connecting || connection=Connected
  peer="replication:Established peer-disk:$state"
  [ ! -e alone ] || connection=Connecting peer="replication:Off peer-disk:DUnknown"
  echo "$1 resource name:$disk role:$(role "$2") suspended:no
$1 connection name:$disk connection:$connection role:Secondary
$1 device name:$disk volume:0 minor:$minor disk:$state
$1 peer-device name:$disk volume:0 $peer"
}
describe_all() { for disk in */; do disk=${disk%/}; describe exists "$self"; done; echo "exists -"; }
announce() { for file in *.events; do describe change "${file%.events}" >> "$file"; done; }
# Where the bed offers the device's image, the device grows to the volume, less DRBD's metadata.
fit() {
  read -r minor < "$disk/minor"
  bytes=$(stat -c %s "/var/lib/pentad-disks/$disk.img") || return
  if [ -e "$minor.img" ]; then
    truncate -s ">$(((bytes / 4096 - 9 - (bytes + 134217727) / 134217728) * 4096))" "$minor.img"
    perl -e 'open(F, "+<", $ARGV[0]) && ioctl(F, 0x4C07, 0) or die $!' "/dev/drbd$minor"
    bytes=$(stat -c %s "$minor.img")
  fi
  echo $((bytes / 512)) > "/sys/block/drbd$minor/size"
}
refuse() { echo "State change failed: $1" >&2; exit 11; }

case "${0##*/} $1" in
  "drbdadm primary" | "drbdadm secondary" | "drbdadm role" | "drbdadm sh-dev")
    [ -e "$disk/$self.up" ] && read -r minor < "$disk/minor" || exit 10 ;;
esac
case "${0##*/} $*" in
  modinfo*drbd) exit 1 ;;
  losetup*--show*) echo "$disk" ;;
  "blockdev --getsize64"*) perl -e 'open(F, $ARGV[0]) or die $!; print sysseek(F, 0, 2) + 0, "\n"' "$disk" ;;
  *"events2 --now") describe_all ;;
  *"events2 --now"*) describe exists "$self"; echo "exists -" ;;
  *events2) : > "$self.events"; describe_all; exec tail -n +1 -f "$self.events" ;;
  *get-gi*) printf '%016d:%016d:%016d:%016d:1:1:0:1:0:0:0\n' 1000 0 0 0 ;;
  "drbdadm adjust"*)
    mkdir -p "$disk"
    sed -nE '/device/ { s/.*(minor |drbd)([0-9]+).*/\2/p; q }' "/etc/drbd.d/$disk.res" 1<> "$disk/minor"
    [ ! -e "$(cat "$disk/minor").img" ] || fit
    : >> "$self.events" > "$disk/$self.up"; announce ;;
  *new-current-uuid*) : > "$disk/synced"; announce ;;
  "drbdadm primary"*)
    [ "$(role "$self")" = Primary ] || ln -s "$self" "$disk/primary" ||
      refuse "Multiple primaries not allowed by config"
    announce ;;
  "drbdadm secondary"*)
    [ "$(role "$self")" = Primary ] || exit 0
    perl -MFcntl -e 'sysopen(F, $ARGV[0], O_EXCL) or exit 1' "/dev/drbd$minor" ||
      refuse "Device is held open by someone"
    rm "$disk/primary"; announce ;;
  "drbdadm role"*) echo "$(role "$self")/Secondary" ;;
  "drbdadm sh-dev"*) echo "/dev/drbd$minor" ;;
  drbdadm*verify*) printf "change peer-device name:$disk replication:%s\n" VerifyS Established >> "$self.events" ;;
  drbdadm*resize*) fit ;;
  "drbdsetup status"*) echo out-of-sync:0 ;;
  "drbdsetup down"*)
    [ "$(systemctl is-system-running)" = stopping ] || rm -f "$disk/synced"
    rm -f "$disk/$self.up"; echo "destroy resource name:$disk" >> "$self.events" ;;
esac
