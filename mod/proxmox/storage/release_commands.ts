/** Lets go of a killed guest's volumes without the daemon, which may be what has failed. @module */
import { DEVICE_PREFIX } from "../../base/volumes/volume.ts";

/**
 * Shell functions for the guest `$id`. `unblock_volumes` comes before the kill, because a process
 * that waits for a suspended mapping cannot end. `release_volumes` comes after it, and cannot fail:
 * a volume that stays here only keeps the guest from starting elsewhere.
 */
export const VOLUME_FUNCTIONS = String.raw`
unblock_volumes() {
  minors=
  for mapping in ${DEVICE_PREFIX}vm-"$id"-*; do
    [ -e "$mapping" ] || continue
    state=$(dmsetup info -c --noheadings -o suspended,blkdevs_used "$mapping")
    case $state in *:drbd*) minors="$minors ${"$"}{state#*:drbd}" ;; esac
    case $state in Suspended:*) dmsetup wipe_table --noudevsync --force --nolockfs "$mapping" ;; esac
  done
}
release_volumes() {
  set -- ${DEVICE_PREFIX}vm-"$id"-*
  [ ! -e "$1" ] || timeout 2 dmsetup remove --verifyudev --retry "$@"
  for minor in $minors; do drbdsetup secondary "$minor"; done
  return 0
}
`;
