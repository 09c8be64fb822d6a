#!/bin/sh
# Plays drbdadm, drbdsetup, losetup, blockdev and modprobe for one disk. Both hosts have the same loop device,
# so its two "copies" are always equal. The link `primary` names the only host that may use it.
cd /given/drbd || exit 20
read -r self < /etc/hostname
for last; do :; done

role() { [ "$(readlink primary)" = "$1" ] && echo Primary || echo Secondary; }
describe() {
  [ -e "$2.up" ] && read -r name < "$2.up" || return 0
  [ -e synced ] && disk=UpToDate || disk=Inconsistent
  echo "$1 resource name:$name role:$(role "$2") suspended:no
$1 connection name:$name connection:Connected role:Secondary
$1 device name:$name volume:0 minor:200 disk:$disk
$1 peer-device name:$name volume:0 replication:Established peer-disk:$disk"
}
announce() { for file in *.up; do describe change "${file%.up}" >> "${file%.up}.events"; done; }
refuse() { echo "State change failed: $1" >&2; exit 11; }

case "${0##*/} $1" in
  "drbdadm primary" | "drbdadm secondary" | "drbdadm role" | "drbdadm sh-dev") [ -e "$self.up" ] || exit 10 ;;
esac
case "${0##*/} $*" in
  losetup*--show*) echo "$last" ;;
  "blockdev --getsize64"*) stat -c %s "$last" ;;
  *"events2 --now"*) describe exists "$self"; echo "exists -" ;;
  *events2) : > "$self.events"; describe exists "$self"; echo "exists -"; exec tail -n +1 -f "$self.events" ;;
  *get-gi*) printf '%016d:%016d:%016d:%016d:1:1:0:1:0:0:0\n' 1000 0 0 0 ;;
  "drbdadm adjust"*) [ -e "$self.up" ] || echo "$last" > "$self.up"; announce ;;
  *new-current-uuid*) : > synced; announce ;;
  "drbdadm primary"*)
    [ "$(role "$self")" = Primary ] || ln -s "$self" primary || refuse "Multiple primaries not allowed by config"
    announce ;;
  "drbdadm secondary"*)
    [ "$(role "$self")" = Primary ] || exit 0
    perl -MFcntl -e 'sysopen(F, "/dev/drbd200", O_EXCL) or exit 1' || refuse "Device is held open by someone"
    rm primary; announce ;;
  "drbdadm role"*) echo "$(role "$self")/Secondary" ;;
  "drbdadm sh-dev"*) echo /dev/drbd200 ;;
  drbdadm*verify*) printf "change peer-device name:$last replication:%s\n" VerifyS Established >> "$self.events" ;;
  "drbdsetup status"*) echo out-of-sync:0 ;;
  "drbdsetup down"*) rm -f "$self.up" synced; echo "destroy resource name:$last" >> "$self.events" ;;
esac
