/**
 * Runs a compose project from its store, a directory on a replicated disk that holds everything that
 * a takeover needs:
 *
 * - `current`, a link to the revision that starts next. That directory has `compose.json`, the
 *   project as pentad runs it, and four lists: `images` (`TAG ID NAME`), `volumes` (`NAME KEY`, and
 *   `SERVICE TARGET` for an anonymous one), and `paths` and `external` (what the host must have).
 *   It may also have `digests` (`TAG DIGEST`), and `named`, the hosts that have named the images;
 * - `images/ID.tar`, an archive of each image;
 * - `volumes/NAME/`, the data of each volume.
 *
 * @module
 */
import { DATA_WORKER } from "../../../base/shell/data_worker.ts";
import type { StoredProject } from "./container.ts";
import { COMPOSE_FUNCTIONS, type EngineCall, LABELS, STATUS } from "./engine.ts";

/** Where pentad's tags for pinned images begin. No registry is asked for such a name. */
export const TAG_PREFIX = "localhost/pentad/";

/**
 * Shell functions for the engine in `$engine` and the project `$name`. `volumes_root` prints the
 * directory of the engine's volumes, so that their data can be put beside it by a rename.
 * `set_aside` removes a volume from the engine, but keeps its data at the given path.
 */
export const PROJECT_FUNCTIONS = `${COMPOSE_FUNCTIONS}
${DATA_WORKER}
members() { "$engine" ps --all --quiet --filter "label=com.docker.compose.project=$name" "$@"; }
has() { "$engine" image inspect "$1" >/dev/null 2>&1; }
is_podman() { "$engine" --version | grep -q podman; }
volume() { "$engine" volume inspect --format "{{$2}}" "$1" 2>/dev/null; }
device_of() { volume "$1" 'index .Options "device"'; }
volumes_root() {
  if is_podman; then "$engine" info --format '{{.Store.VolumePath}}'
  else "$engine" info --format '{{.DockerRootDir}}/volumes'; fi
}
set_aside() {
  data=$(volume "$1" .Mountpoint) || return 0
  [ "$(volume "$1" .Driver)" = local ] && [ -z "$("$engine" ps --all --quiet --filter "volume=$1")" ] ||
    { echo "the volume $1 is used by another container, or has a driver" >&2; return ${STATUS.unfit}; }
  if [ -z "$(device_of "$1")" ] && [ -d "$data" ] && { [ ! -e "$2" ] || [ -n "$(ls -A "$data")" ]; }
  then { [ ! -e "$2" ] || rmdir "$2"; } && data_worker displace "$data" "$2" || return; fi
  ! mountpoint -q "$data" || umount "$data" || return
  mkdir -p "$data" && "$engine" volume rm "$1" >/dev/null
}
create_volume() {
  new=$1 key=$2; shift 2
  "$engine" volume create --label "com.docker.compose.project=$name" \\
    --label "com.docker.compose.volume=$key" "$@" "$new" >/dev/null
}`;

/**
 * A volume keeps its name, so that `compose run` and backup scripts find the present data, but is
 * bound to its directory in the store. Unlike a bind mount, such a volume still gets the image's
 * files while it is empty. podman would give a volume that is new to it another owner, unless `uid`
 * is set.
 *
 * An image's name decides what the next update runs, so it follows the project: the first start of a
 * revision on a host sets it, unless another project runs a newer image by that name. Only pentad's
 * tag means the same on each host; Docker's two image stores give one image different IDs.
 *
 * Containers that pentad did not create are removed at a stop, because they may have a restart policy.
 */
const SCRIPT = `${PROJECT_FUNCTIONS}
verb=$1 kind=$2 name=$3 store=$4; shift 4
engine=$(command -v "$kind") || { echo "$kind is not installed"; exit ${STATUS.absent}; }
revision=$store/current
bind() {
  folder=$store/volumes/$1 options=bind
  if device=$(device_of "$1"); then
    [ "$device" != "$folder" ] || return 0
    root=$(volumes_root) && set_aside "$1" "$root.before-pentad/$name-$(date +%s)/$1" || return
  fi
  if [ -n "$(ls -A "$folder")" ] && is_podman; then
    options=bind,$(stat -c uid=%u,gid=%g "$folder")
  fi
  create_volume "$1" "$2" --opt type=none --opt "o=$options" --opt "device=$folder"
}
describe() { "$engine" image inspect --format "{{$2}}" "$1" 2>/dev/null; }
give_name() {
  case $2 in *@*) return 0 ;; esac
  if describe "$2" .RepoTags | grep -Eo "${TAG_PREFIX}[^] ]+" | grep -Evq ":$name-[0-9a-f]{12}\\$" &&
    expr "$(describe "$2" .Created)" '>' "$(describe "$1" .Created)" >/dev/null; then return 0; fi
  "$engine" tag "$1" "$2"
}
case $verb in
check)
  "$engine" ps --quiet >/dev/null || { echo "$kind does not respond"; exit ${STATUS.unfit}; }
  "$engine" compose version >/dev/null 2>&1 || [ -x "$engine-compose" ] ||
    command -v "$kind-compose" >/dev/null ||
    { echo "no compose program is installed for $kind"; exit ${STATUS.absent}; } ;;
pull)
  left=0
  for image; do has "$image" || "$engine" pull --quiet "$image" || left=1; done
  exit $left ;;
start | create)
  need "$revision/compose.json" && need "$(cat "$revision/paths")" || exit
  while read -r type each; do
    "$engine" "$type" inspect "$each" >/dev/null 2>&1 ||
      { echo "the $type $each does not exist here"; exit ${STATUS.unfit}; }
  done <"$revision/external"
  old=$(members) || exit
  [ -z "$old" ] || "$engine" rm $old || exit
  is_named() { grep -qsxF "$(uname -n)" "$revision/named"; }
  while read -r tag id image; do
    if has "$tag"; then ! is_named || continue
    else
      known=$id
      has "$id" || known=$(grep -sF -m 1 "$tag " "$revision/digests" | cut -d' ' -f2)
      has "$known" || { known=$id; "$engine" load --input "$store/images/$id.tar"; } || exit
      has "$tag" || "$engine" tag "$known" "$tag" || exit
    fi
    give_name "$tag" "$image"
  done <"$revision/images"
  is_named || uname -n >>"$revision/named"
  while read -r each key more; do
    need "$store/volumes/$each" && bind "$each" "$key" || exit
  done <"$revision/volumes"
  [ "$verb" = start ] && how=--detach || how=--no-start
  compose --project-name "$name" --file "$revision/compose.json" up $how || exit
  "$engine" images --format '{{.Repository}}:{{.Tag}}' |
    grep -E "^${TAG_PREFIX}[^:]*:$name-[0-9a-f]{12}\\$" | while read -r tag; do
    grep -qF "$tag " "$revision/images" || "$engine" rmi "$tag" >/dev/null 2>&1 || :
  done ;;
restart) "$engine" start "$@" ;;
stop)
  own=$(members --filter label=${LABELS.restart}) && all=$(members) || exit
  others=$(printf '%s\\n' "$all" | grep -vxF "$own")
  [ -z "$others" ] || { "$engine" stop -t "$1" $others; "$engine" rm --force $others; }
  compose --project-name "$name" --file "$revision/compose.json" stop -t "$1" ;;
esac`;

/** Returns the call that does something with a stored project. */
export function storeCall(
  verb: "check" | "pull" | "create" | "start" | "restart" | "stop",
  { name, runs }: { readonly name: string; readonly runs: Pick<StoredProject, "engine" | "store"> },
  more: readonly string[] = [],
): Required<Pick<EngineCall, "words" | "script">> {
  return { script: SCRIPT, words: [verb, runs.engine, name, runs.store, ...more] };
}
