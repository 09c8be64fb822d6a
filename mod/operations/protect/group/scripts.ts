/** The scripts that move directories onto a replicated disk, and back. Pure. @module */
import { DATA_WORKER } from "../../../base/shell/data_worker.ts";
import { TRY_AGAIN } from "../task.ts";

/** Enters the disk that is mounted at "$1". A path from there cannot lead to another file system. */
export const ENTER_DISK = `cd -- "$1" 2> /dev/null && [ "$(stat -c %d .)" != "$(stat -c %d ..)" ] ||
  { echo "the disk is not mounted at $1" >&2; exit ${TRY_AGAIN}; }
shift`;

/**
 * Defines `copy FROM TO STAMP`, which makes TO equal to FROM, and may be repeated. The variable `when`
 * must be `live` or `last`.
 *
 * rsync skips a file with the same size and modification time, which misses a program that restores
 * that time or writes through a mapping. So whatever has changed its status since the previous pass
 * began is copied in any case. So is a path that leads to another inode now, as after the renaming of
 * a directory; STAMP lists them. The first `sync` makes each mapped page report its next change. After
 * an interrupted pass, which may have been a power cut, no copied file is trusted.
 *
 * rsync writes a file beside its old copy, which would take room for both. So the outdated copies of
 * large files go first. The service's user owns them, and must not lead `rm` elsewhere with a link.
 *
 * While the service runs, a file may vanish (24), or do so while its attributes are read (23).
 */
export const COPY = String.raw`${DATA_WORKER}
transfer() {
  for attempt in 1 2 3; do
    code=0
    rsync --archive --hard-links --acls --xattrs --sparse --numeric-ids --one-file-system \
      --modify-window=-1 --force "$@" || code=$?
    case $code$when in 0* | 24live) return ;; 23live) ;; *) break ;; esac
  done
  exit 1
}
files() (folder=$1; shift; find "$folder" -xdev -ignore_readdir_race -type f "$@")
drop_large() (
  cd -P -- "$1"
  { sort -zu; files . -size +1M -printf '%P\0'; } | sort -z | uniq -zd | xargs -0r sh -c 'top=$PWD
    for file; do
      file=$top/$file folder=$(dirname "$file")
      if cd -P "$folder" && [ "$PWD" = "$folder" ]; then rm -f -- "$(basename "$file")"; fi
    done' sh
)
must_be_mounted() {
  case $(findmnt --fstab -n -o OPTIONS -M "$1" 2> /dev/null) in "" | *noauto*) return ;; esac
  mountpoint -q -- "$1" || { echo "$1 is in /etc/fstab, but is not mounted" >&2; exit ${TRY_AGAIN}; }
}
copy() {
  must_be_mounted "$1"; must_be_mounted "$2"
  [ ! -e "$3.next" ] || rm -f -- "$3"
  files "$1" -printf '%i %P\0' | sort -z > "$3.next"
  touch -d '2 seconds ago' -- "$3.next"
  sync -f -- "$3.next" "$1"
  if [ -e "$3" ]; then
    files "$1" -cnewer "$3" -printf '%P\0' > "$3.list"
    comm -z -13 -- "$3" "$3.next" | cut -z -d ' ' -f 2- >> "$3.list"
    [ ! -s "$3.list" ] ||
      comm -z -23 -- "$3" "$3.next" | cut -z -d ' ' -f 2- | cat - "$3.list" | drop_large "$2"
    [ ! -s "$3.list" ] ||
      transfer --ignore-times --from0 --files-from="$3.list" --ignore-missing-args "$1/" "$2/"
    rm -- "$3.list"
    transfer --delete "$1/" "$2/"
  else
    [ ! -d "$2" ] || files "$2" -size +1M -delete
    transfer --delete --ignore-times "$1/" "$2/"
  fi
  sync -f -- "$2"
  mv -- "$3.next" "$3"
}
used() { df -B1 --output=used -- "$1" | tail -n 1; }
report() {
  before=$(used "$1")
  while sleep 2; do
    now=$(used "$1")
    [ "$now" -le "$before" ] || numfmt --to=iec-i --suffix=B $((now - before))
  done
}`;

/** Takes the device and the number of inodes. Nothing else has used the device yet. */
export const FORMAT = `if [ ! -b "$1" ] || ! (: 1<> "$1") 2> /dev/null; then
  echo "$1 is not writable on this host" >&2; exit ${TRY_AGAIN}
fi
mkfs.ext4 -q -F -b 4096 -m 0 -N "$2" -E nodiscard "$1"`;

/** Takes the root of the disk, and its device. */
export const RESIZE = `${ENTER_DISK}
resize2fs -- "$1" > /dev/null`;

/** Takes `live` or `last`, the root of the disk, and pairs of a directory and its place there. */
export const COPY_TO_DISK = `${COPY}
when=$1; shift
${ENTER_DISK}
[ "$when" = last ] || report . 2> /dev/null &
mkdir -p .copied
chmod 700 .
number=0
while [ $# -gt 0 ]; do
  number=$((number + 1))
  [ "$when" = live ] || data_worker check-writers "$1"
  mkdir -p "./$2"
  copy "$1" "./$2" "./.copied/$number"
  shift 2
done`;

/** Takes the root of the disk, and places on it. They are only waste, so it does not wait for the disk. */
export const DROP_COPIES = `(${ENTER_DISK}
rm -rf --one-file-system -- "$@") || :`;

/** Takes pairs of a directory and the name for its original. */
export const SET_ASIDE = `${DATA_WORKER}
while [ $# -gt 0 ]; do data_worker set-aside "$1" "$2"; shift 2; done`;

/** The reverse. Whatever has appeared at the old path in the meantime is kept too. */
export const PUT_BACK = `${DATA_WORKER}
while [ $# -gt 0 ]; do data_worker put-in-place "$2" "$1" "$1.set-aside"; shift 2; done`;

/** Takes the name of a removed disk, its volume and its mount point. */
export const DELETE_VOLUME =
  `if [ -e "/etc/drbd.d/$1.res" ] || [ -n "$(losetup --associated "$2")" ]
then echo "the disk $1 is still in use" >&2; exit ${TRY_AGAIN}; fi
if [ ! -b "$2" ]; then rm -f -- "$2"
elif [ -z "\${2##/dev/zvol/*/*}" ]; then zfs destroy -r "\${2#/dev/zvol/}"
else lvremove --yes -- "$2"; fi
rmdir -- "$3" 2> /dev/null || :`;

/** The copy of "$1" that `unprotect` prepares next to it. */
const STAGED = "$1.from-pentad";

/** Takes the same as {@link COPY_TO_DISK}. Before the first pass, it checks the room. */
export const COPY_FROM_DISK = `${COPY}
when=$1; shift
${ENTER_DISK}
while [ $# -gt 0 ]; do
  [ -e "${STAGED}" ] || rm -f -- "${STAGED}.stamp"
  ! mountpoint -q -- "$1.before-pentad" || data_worker reuse-volume "$1.before-pentad" "${STAGED}"
  if [ ! -e "${STAGED}" ]; then
    data_worker check-room "${STAGED}" "$(du -sx -B1 "./$2" 2> /dev/null | cut -f1)" "$1"
    mkdir -m 700 -- "${STAGED}"
  fi
  [ "$when" = live ] || data_worker check-writers "$PWD/$2"
  copy "./$2" "${STAGED}" "${STAGED}.stamp"
  shift 2
done`;

/** Takes directories, and deletes their prepared copies. */
export const DROP_STAGED = `${DATA_WORKER}
while [ $# -gt 0 ]; do
  if findmnt --fstab -M "${STAGED}" > /dev/null || mountpoint -q -- "${STAGED}"; then
    find "${STAGED}" -xdev -mindepth 1 -delete
    data_worker put-in-place "${STAGED}" "$1.before-pentad" "$1.set-aside"
  fi
  rm -rf --one-file-system -- "${STAGED}" "${STAGED}.stamp" "${STAGED}.stamp.next" \\
    "${STAGED}.stamp.list"
  shift
done`;

/** Takes directories, and puts their prepared copies in place. What was under the mount is kept. */
export const USE_STAGED = `${DATA_WORKER}
while [ $# -gt 0 ]; do
  rm -f -- "${STAGED}.stamp"
  data_worker put-in-place "${STAGED}" "$1" "$1.set-aside"
  shift
done`;

/** Takes `live` or `last`, the root of the disk, and the directory that gets a copy of all of it. */
export const KEEP_DISK = `${COPY}
when=$1; shift
${ENTER_DISK}
if [ ! -e "$1" ]; then
  why=$(data_worker check-room "$1" "$(used .)" "a copy of its files" 2>&1) ||
    { echo "$why, or add --no-copy" >&2; exit 1; }
  install -d -m 700 -- "\${1%/*}" "$1"
fi
copy . "$1" "$1.stamp"
[ "$when" = live ] || rm -- "$1.stamp"`;

export const DROP_KEPT = `rm -rf --one-file-system -- "$1" "$1".stamp*`;
