/** Lets go of a killed guest's volumes without the daemon, which may be what has failed. @module */
import { DEVICE_PREFIX, MINORS_FOLDER } from "../../base/volumes/volume.ts";

/**
 * Shell functions for the guest `$id`. `unblock_volumes` comes before the kill, because a process
 * that waits for a suspended mapping cannot end. `release_volumes` comes after it, and cannot fail:
 * a volume that stays here only keeps the guest from starting elsewhere.
 */
export const VOLUME_FUNCTIONS = String.raw`
unblock_volumes() {
  for mapping in ${DEVICE_PREFIX}vm-"$id"-*; do
    [ -e "$mapping" ] && [ "$(dmsetup info -c --noheadings -o suspended "$mapping")" = Suspended ] &&
      dmsetup wipe_table --noudevsync --force --nolockfs "$mapping"
  done
}
release_volumes() {
  set -- ${DEVICE_PREFIX}vm-"$id"-*
  [ ! -e "$1" ] || timeout 2 dmsetup remove --verifyudev --retry "$@"
  for file in ${MINORS_FOLDER}/vm-"$id"-*; do
    [ -e "$file" ] && read -r minor <"$file" && drbdsetup secondary "$minor"
  done
  return 0
}
`;
