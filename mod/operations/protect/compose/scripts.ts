/**
 * The scripts that put a compose project into its store (`ha/agents/container/store.ts`), and take
 * it out again. Each begins with the words of `projectWords`, and may be repeated. The data
 * worker copies the volumes. Pure.
 *
 * @module
 */
import { STORE, TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { LABELS } from "../../../ha/agents/container/engine.ts";
import { IN_PROJECT } from "./location.ts";

/** Takes the root of the disk. */
const IN_STORE = `${IN_PROJECT}
cd -- "$1" 2> /dev/null && [ "$(stat -c %d .)" != "$(stat -c %d ..)" ] ||
  { echo "the disk is not mounted at $1" >&2; exit ${TRY_AGAIN}; }
shift
mkdir -p -m 700 ${STORE}; cd ${STORE}
mkdir -p images revisions volumes`;

/** Leaves the options of the compose program as the arguments. SERVICES may name some services. */
const WITH_FILES = `cd "$1"; shift`;

/** Takes the names of images; then `--`, the project's directory and its options if it builds any. */
export const FETCH = `${IN_PROJECT}
while [ $# -gt 0 ] && [ "$1" != -- ]; do
  echo "$1"
  "$engine" pull --quiet "$1" >/dev/null
  shift
done
[ $# -gt 0 ] || exit 0
shift
${WITH_FILES}
compose "$@" build $SERVICES`;

/** Takes the root of the disk, and the tag, the ID and the size of each image. */
export const ARCHIVE = `${IN_STORE}
trap 'rm -f partial.tar' EXIT
while [ $# -gt 0 ]; do
  "$engine" tag "$2" "$1"
  if [ ! -e "images/$2.tar" ]; then
    echo "$1"
    rm -f partial.tar
    data_worker check-room "$PWD" "$3" "the image $1"
    "$engine" save "$1" >partial.tar
    sync -d partial.tar
    mv partial.tar "images/$2.tar"
  fi
  shift 3
done
sync -d images`;

/**
 * Takes the root of the disk, whether to have the compose program check the result, and the files
 * with variables. The lists are in variables with their names, and `parts` expands to the compose file.
 */
export function revisionScript(parts: string): string {
  return `${IN_STORE}
is_checked=$1; shift
next=$(mktemp -d revisions/XXXXXXXX)
printf %s "${parts}" >"$next/compose.json"
printf %s "$IMAGES" >"$next/images"
printf %s "$DIGESTS" >"$next/digests"
uname -n >"$next/named"
printf %s "$VOLUMES" >"$next/volumes"
printf %s "$PATHS" >"$next/paths"
printf %s "$EXTERNAL" >"$next/external"
for file; do [ ! -f "$file" ] || { cat "$file"; echo; }; done >"$next/.env"
[ "$is_checked" = no ] || compose --project-name "$name" --file "$PWD/$next/compose.json" config --quiet
while read -r each more; do mkdir -p "volumes/$each"; done <"$next/volumes"
printf %s "$MISSING" | while IFS= read -r path; do data_worker make-directory "$path"; done
sync -f .
ln -sfn "$next" next && mv -T next current
sync -f .
for each in revisions/*; do [ "$each" = "$next" ] || rm -r "$each"; done
for each in images/*.tar; do
  grep -qF " $(basename "$each" .tar) " current/images || rm -f "$each"
done`;
}

/**
 * Defines `retire`, which removes the user's containers for good, because the engine would start them
 * at boot. Their volumes go into `$folder`; the variable SOURCES has each one's two names.
 */
const RETIRE = `retire() {
  [ ! -e "$folder/.retired" ] || return 0
  all=$(members)
  [ -z "$all" ] || "$engine" rm --force $all >/dev/null
  printf %s "$SOURCES" | while read -r each source; do set_aside "$source" "$folder/$each"; done
  touch "$folder/.retired"; sync -f "$folder"
}`;

/**
 * Defines `restore OPTIONS…`, which gives the volumes in `$folder` back to the engine, and has the
 * user's own files create the containers. A volume without a name exists only after that. podman
 * changes a volume's owner at its first use, so `use_once` gets that over with before the data is there.
 */
const RESTORE = `place() {
  data_worker put-in-place "$folder/$1" "$2" "$root.before-pentad/$name-replaced/$1"
}
use_once() {
  once=$("$engine" create --network none --entrypoint /nothing --volume "$1:/once" \\
    "$("$engine" container inspect --format '{{.Image}}' "$2")")
  "$engine" init "$once" >/dev/null 2>&1 || :
  "$engine" rm --force "$once" >/dev/null
}
restore_named() {
  set_aside "$1" "$root.before-pentad/$name-$(date +%s)/$1"
  if is_podman; then create_volume "$1" "$2" --opt "o=$(stat -c uid=%u,gid=%g "$folder/$1")"
  else create_volume "$1" "$2"; fi
  place "$1" "$(volume "$1" .Mountpoint)"
}
restore() {
  own=$(members --filter label=${LABELS.restart})
  [ -z "$own" ] || "$engine" rm --force $own >/dev/null
  while read -r tag id image; do
    ! has "$tag" || id=$tag
    case $image in *@*) ;; *) ! has "$id" || "$engine" tag "$id" "$image" ;; esac
  done <"$folder/.images"
  while read -r each key service target; do
    [ -z "$(device_of "$each")" ] || set_aside "$each" ""
    [ -n "$service" ] || [ ! -d "$folder/$each" ] || restore_named "$each" "$key"
  done <"$folder/.volumes"
  compose "$@" up --no-start --no-recreate $SERVICES >&2
  while read -r each key service target; do
    [ -d "$folder/$each" ] || continue
    container=$(members --filter "label=com.docker.compose.service=$service" | head -n 1)
    [ -n "$(members)" ] || { echo "no container was created" >&2; exit 1; }
    mounted=$([ -z "$container" ] || "$engine" container inspect --format '{{range .Mounts}}{{.Name}} {{.Destination}}
{{end}}' "$container" | TARGET=$target awk 'substr($0, length($1) + 2) == ENVIRON["TARGET"] { print $1 }')
    if [ -n "$mounted" ]; then
      ! is_podman || use_once "$mounted" "$container"
      place "$each" "$(volume "$mounted" .Mountpoint)"
    else restore_named "$each" "$key"; fi
  done <"$folder/.volumes"
  while read -r tag id image; do
    case $image in *@*) ;; *) "$engine" rmi "$tag" >/dev/null 2>&1 || : ;; esac
  done <"$folder/.images"
  rm -rf "$folder/.copied" "$folder/.volumes"
  rm -f "$folder/.images" "$folder/.retired"
  rmdir "$folder" "\${folder%/*}" 2>/dev/null || :
}`;

/** Some versions of podman-compose report success in any case. */
const MUST_RUN =
  `[ -n "$(members --filter status=running)" ] || { echo "no container has started" >&2; exit 1; }`;

/** Takes the name of the directory for the originals, the project's directory and its options. */
export const STOP = `${IN_PROJECT}
${RETIRE}
folder=$(volumes_root).before-pentad/$1; shift
${WITH_FILES}
if [ ! -e "$folder/.retired" ]; then
  compose "$@" stop $SERVICES >&2
  running=$(members --filter status=running)
  [ -z "$running" ] || "$engine" stop $running >/dev/null
  (umask 077; mkdir -p "$folder")
  printf %s "$IMAGES" >"$folder/.images"
  printf %s "$VOLUMES" >"$folder/.next"
  sync -f "$folder"; mv "$folder/.next" "$folder/.volumes"; sync -f "$folder"
fi
retire`;

/**
 * Takes the same as {@link STOP}, and starts the project with its original volumes. The stop may have
 * failed because the files have become unreadable, and then the containers still exist.
 */
export const UNDO_STOP = `${IN_PROJECT}
${RETIRE}
${RESTORE}
root=$(volumes_root)
folder=$root.before-pentad/$1; shift
${WITH_FILES}
if [ -e "$folder/.volumes" ]; then retire; restore "$@"; fi
compose "$@" up --detach --no-recreate $SERVICES >&2 || "$engine" start $(members) >/dev/null
${MUST_RUN}`;

/** Takes the project's directory and its options. */
export const USE_STAGED = `${IN_PROJECT}
${RESTORE}
root=$(volumes_root); folder=$root.from-pentad/$name
${WITH_FILES}
[ ! -e "$folder/.volumes" ] || restore "$@"`;

/** Takes the same. podman has no daemon, so a unit carries out the policy `always` at boot. */
export const START = `${IN_PROJECT}
${WITH_FILES}
compose "$@" up --detach --no-recreate $SERVICES >&2
${MUST_RUN}
if is_podman && [ -d /run/systemd/system ]; then systemctl enable podman-restart.service; fi`;

/** Takes the directories of volumes, and fails if they could not be set aside. */
export const CHECK_ROOM = `${IN_PROJECT}
data_worker check-move "$(volumes_root).before-pentad" "$@"`;

const PRINT_MISSING = `while [ $# -gt 0 ]; do
  "$engine" "$1" inspect "$2" >/dev/null 2>&1 || echo "$1 $2"
  shift 2
done`;

/** Takes pairs such as `network proxy`, and prints those that the engine does not have. */
export const MISSING = `${IN_PROJECT}
${PRINT_MISSING}`;

/** Takes the same, and prints all that the host lacks. */
export const LACKS = `command -v "$1" >/dev/null || { echo engine; exit; }
${IN_PROJECT}
"$engine" info >/dev/null 2>&1 || { echo daemon; exit; }
if version=$(compose version 2>/dev/null); then echo version $version; else echo compose; fi
case $version in *"Docker Compose"*) ! is_podman || compose ls >/dev/null 2>&1 || echo socket ;; esac
[ -z "$(members --filter status=running)" ] || echo running
${PRINT_MISSING}`;

/** Takes the store, and the seconds for a stop. Also stops containers that were started by hand. */
export const HALT = `${IN_PROJECT}
compose --project-name "$name" --file "$1/current/compose.json" stop -t "$2" >&2 || :
running=$(members --filter status=running)
[ -z "$running" ] || "$engine" stop -t "$2" $running >/dev/null`;

export const RESUME = `${IN_PROJECT}
"$engine" start $(members) >/dev/null`;
