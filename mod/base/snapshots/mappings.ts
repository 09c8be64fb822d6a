/**
 * The names of a pool's mappings, and the script that removes them. DRBD cannot be demoted while any
 * of them exists, so that script is a part of the demotion itself. Pure.
 *
 * @module
 */

/** Holds the pools' locks and opened snapshots. It exists before a host's first mapping does. */
export const POOLS_FOLDER = "/run/pentad-pools";
/** With these options, dmsetup makes and removes the nodes itself, and never waits for udev. */
export const DMSETUP = ["dmsetup", "--noudevsync", "--noudevrules", "--verifyudev"] as const;

/** `live` holds the service's file system. A view is a throw-away clone of a snapshot. */
export type PoolPart = "meta" | "data" | "pool" | "live" | `view${number}`;

/** `device` is the replicated device, such as `/dev/drbd200`. */
export function nameMapping(device: string, part: PoolPart): string {
  return `pentad.${device.slice("/dev/".length)}.${part}`;
}

export function locateMapping(device: string, part: PoolPart): string {
  return `/dev/mapper/${nameMapping(device, part)}`;
}

/** Returns the replicated device below a pool's file system; null for any other source of a mount. */
export function findPoolDevice(source: string): string | null {
  const [, name] = /^\/dev\/mapper\/pentad\.(drbd\d+)\.live$/.exec(source) ?? [];
  return name === undefined ? null : `/dev/${name}`;
}

/** Returns the path of a pool's lock, or of the mount point of one of its views. */
export function locateRunFile(device: string, name: string): string {
  return `${POOLS_FOLDER}/${device.slice("/dev/".length)}.${name}`;
}

/**
 * Defines the shell function `release_pool DEVICE`, which succeeds once the pool has let go of the
 * device. It changes nothing while the file system is mounted. A view that is in use fails its
 * readers from then on, and whoever holds one of the pool's locks is killed, as by a crash.
 * The usual case comes first, because each program lengthens the pause of a move.
 */
export const RELEASE_POOL = `release_pool() {
  dm="${DMSETUP.join(" ")}" pool=pentad.\${1#/dev/} files=${POOLS_FOLDER}/\${1#/dev/}
  set -- "/dev/mapper/$pool".view*
  [ ! -e "$1" ] && [ -e "/dev/mapper/$pool.live" ] &&
    $dm remove "$pool.live" "$pool.pool" "$pool.data" "$pool.meta" &&
    flock -n 9 9>> "$files.main.lock" && return

  names=$($dm ls) || return
  case $names in *"$pool.live"*) $dm remove "$pool.live" || return ;; esac
  for name in $names; do
    case $name in "$pool".view*)
      $dm wipe_table --force --nolockfs --noflush "$name"
      flock -n "$files.\${name##*.}.owner" true && { umount -l "/dev/mapper/$name"; $dm remove "$name"; } ;;
    esac
  done
  set --
  for part in pool data meta; do
    case $names in *"$pool.$part"*) set -- "$@" "$pool.$part" ;; esac
  done
  { [ $# = 0 ] || $dm remove "$@"; } && flock -n "$files.main.lock" true && return
  kill -KILL $(find /proc/[0-9]*/fd -lname "$files.*.lock" 2> /dev/null | cut -d / -f 3) 2> /dev/null
  return 1
}; `;
