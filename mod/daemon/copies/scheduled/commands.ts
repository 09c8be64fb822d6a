/**
 * The commands that the driver of a `disk:NAME` resource runs to use a scheduled copy. They are the
 * same as for a replicated disk, so the driver does not need to know the kind of disk:
 * `pentad-copy` asks whether the copy may be used, and `drbdadm primary`, `secondary` and `role`
 * set and report whether the resource is running. DRBD does not know about scheduled copies, so a
 * wrapper script handles them.
 *
 * @module
 */
import { isThere } from "../../../host/linux/fs/files.ts";
import { type CopyPlaces, installHelper, writeProgram } from "../places.ts";

function roleScript(folder: string): string {
  return `#!/bin/sh
# Made by pentad: answers for scheduled copies, which DRBD does not know.
role="${folder}/$2.role"
[ -e "$role" ] || exec /sbin/drbdadm "$@"
case "$1" in
  primary) echo Primary > "$role" ;;
  secondary) echo Secondary > "$role" ;;
  role) cat "$role" ;;
  *) exit 1 ;;
esac
`;
}

/**
 * Creates the files that `pentad-copy` and the `drbdadm` wrapper script need in order to handle the
 * scheduled copy `name`.
 */
export function addCommands(name: string, places: CopyPlaces): void {
  const { run, known, commands } = places;
  installHelper(places);
  writeProgram(`${commands}/drbdadm`, roleScript(run));
  Deno.writeTextFileSync(`${known}/${name}`, "");
  // Keep an existing role file, which says whether the disk's resource is running here: the
  // resource may have kept running while the daemon restarted.
  if (!isThere(`${run}/${name}.role`)) {
    Deno.writeTextFileSync(`${run}/${name}.role`, "Secondary\n");
  }
}

/**
 * Removes the role and marker files of all scheduled copies except those in
 * `left`.
 */
export function removeCommands({ run, known }: CopyPlaces, left: readonly string[]): void {
  if (!isThere(run)) return;
  for (const { name: file } of Deno.readDirSync(run)) {
    const name = /^(.+)\.role$/.exec(file)?.[1];
    if (name === undefined || left.includes(name)) continue;
    for (const path of [`${known}/${name}`, `${run}/${file}`]) {
      if (isThere(path)) Deno.removeSync(path);
    }
  }
}
