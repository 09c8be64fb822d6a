/** Lets go of a killed guest's volumes without the daemon, which may be what has failed. @module */
import { DEVICE_PREFIX, MINORS_FOLDER, OWNERS_FOLDER } from "../../base/volumes/volume.ts";

/**
 * Shell functions for the guest `$id`. `unblock_volumes` comes before the kill, because a process
 * that waits for a suspended mapping cannot end. `release_volumes` comes after it, and cannot fail:
 * a volume that stays here only keeps the guest from starting elsewhere.
 */
export const VOLUME_FUNCTIONS = String.raw`
list_devices() {
  devices=
  for file in ${OWNERS_FOLDER}/"$id".*; do
    [ ! -e "$file" ] || devices="$devices ${"${file#*.}"}"
  done
}
unblock_volumes() {
  list_devices
  for device in $devices; do
    mapping=${DEVICE_PREFIX}$device
    [ -e "$mapping" ] && [ "$(dmsetup info -c --noheadings -o suspended "$mapping")" = Suspended ] &&
      dmsetup wipe_table --noudevsync --force --nolockfs "$mapping"
  done
}
release_volumes() {
  list_devices
  set --
  for device in $devices; do
    for mapping in ${DEVICE_PREFIX}"$device" ${DEVICE_PREFIX}"$device"@*; do
      [ ! -e "$mapping" ] || set -- "$@" "$mapping"
    done
  done
  [ $# = 0 ] || timeout 2 dmsetup remove --verifyudev --retry "$@"
  for device in $devices; do
    file=${MINORS_FOLDER}/$device
    [ -e "$file" ] && read -r minor <"$file" && drbdsetup secondary "$minor"
  done
  return 0
}
`;
