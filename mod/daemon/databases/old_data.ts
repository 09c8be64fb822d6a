/**
 * Keeps the data that a new copy replaces, next to its directory. A directory is reserved first,
 * and tells a resumed copy that what it finds is still the old data, not half of the new.
 *
 * @module
 */
import { DATA_WORKER, NO_ROOM } from "../../base/shell/data_worker.ts";
import { runScript } from "./script.ts";

const PLACES = `data=$(readlink -f "$1"); aside=$data.before-pentad; shift`;

/**
 * The new copy is taken to be a quarter larger than the old. A link leads to data on another disk,
 * such as a tablespace, which would be left behind.
 */
const RESERVE = `${DATA_WORKER}
${PLACES}
[ -z "$(find "$data" -maxdepth 2 -type l ! -name '*.conf')" ] || exit 0
size=$(du -s -B1 "$data" 2>/dev/null | cut -f 1)
for place in "$data" "$(dirname "$data")"; do
  data_worker check-room "$place" $((size + size / 4)) "a new copy" || exit $(($? != ${NO_ROOM}))
done
mkdir -p -m 700 "$aside.new"; sync -d "$(dirname "$data")"
echo reserved`;

/** Takes the lock on the data, because a script of an earlier daemon may still be running. */
const MOVE = `${DATA_WORKER}
${PLACES}
[ -d "$aside.new" ] || exit 0
exec 9<"$data"; flock 9
data_worker set-entries-aside "$data" "$aside.new" "$@"
[ -d "$aside.new" ] || exit 0
kept=$aside.$(date -u +%FT%H%M%SZ)
mv -T "$aside.new" "$kept"; sync -d "$(dirname "$data")"
echo "$kept"`;

/** Returns false if there is no room for the old data beside a new copy. */
export async function reserveAside(data: string): Promise<boolean> {
  return await runScript(RESERVE, [data]) !== "";
}

/** True from the reservation until the old data has been moved. */
export async function isAsideReserved(data: string): Promise<boolean> {
  return await runScript(`${PLACES}\n[ ! -d "$aside.new" ] || echo reserved`, [data]) !== "";
}

/**
 * Moves the entries that pass the `tests` of find(1) into the reserved directory. Returns where they
 * are; null if nothing was reserved, or nothing was there. The server must be stopped.
 */
export async function moveAside(data: string, tests: readonly string[]): Promise<string | null> {
  return await runScript(MOVE, [data, ...tests]) || null;
}
