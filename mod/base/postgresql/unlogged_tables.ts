/**
 * Keeps PostgreSQL's unlogged tables through a restart. pentad starts every server as a standby, which
 * deletes their files, and a promotion creates empty ones from their init forks. So the files of a
 * server that has shut down in order get second names, and return at its promotion. Any interruption
 * leaves the tables empty, as a crash would.
 *
 * @module
 */

/** Backups, pg_rewind and pg_checksums ignore the files that begin like this. */
const PREFIX = "pgsql_tmp.pentad";

/** The file in the data directory that names the checkpoint to which the saved files belong. */
export const UNLOGGED_SAVED = `${PREFIX}-checkpoint`;

/**
 * Matches the output of pg_controldata unless an unlogged GiST index has been used. Its pages depend on
 * this counter, which a standby resets.
 */
export const UNUSED_COUNTER = "^Fake LSN counter.* 0/0*(1|3E8)$";

/**
 * The functions run in the data directory, as its owner, under `set -e`; `$bin` has the programs.
 *
 * - `save_unlogged` precedes the start of a server that follows no writer; `discard_unlogged` any other.
 * - `restore_unlogged` precedes the end of the recovery, and `show_init_forks` follows it.
 */
export const UNLOGGED_TABLES = `
for_files() {
  PATH=/usr/bin:/bin find -L base pg_tblspc -name lost+found -prune -o -type f -name "$1" \\
    -execdir sh -ec "for file; do file=\\\${file#./}; $2; done; sync -d ." sh {} +
}
show_init_forks() {
  [ -e ${PREFIX}-restoring ] || return 0
  for_files '${PREFIX}-init.*' 'mv "$file" "\${file#*-init.}"'
  rm ${PREFIX}-restoring
}
discard_unlogged() {
  show_init_forks
  [ -e ${PREFIX}-links ] || return 0
  rm -f ${UNLOGGED_SAVED}; sync -d .
  for_files '${PREFIX}-data.*' 'rm "$file"'
  rm ${PREFIX}-links
}
save_unlogged() {
  control=$(LC_ALL=C "$bin/pg_controldata" .)
  checkpoint=$(echo "$control" | sed -n 's/^Latest checkpoint location: *//p')
  [ "$(cat ${UNLOGGED_SAVED} 2>/dev/null)" != "$checkpoint" ] || return 0
  discard_unlogged
  [ "$(echo "$control" | grep -Ec 'state: +shut down$|${UNUSED_COUNTER}')" = 2 ] || return 0
  [ -n "$(find -L base pg_tblspc -name '[0-9]*_init' -print -quit 2>/dev/null)" ] || return 0
  touch ${PREFIX}-links; sync -d .
  for_files '[0-9]*_init' 'for fork in "" _fsm _vm; do
    first=\${file%_init}$fork; part=$first count=0
    while [ -e "$part" ]; do ln -f "$part" "${PREFIX}-data.$part"; part=$first.$((count += 1)); done
  done'
  echo "$checkpoint" >${UNLOGGED_SAVED}; sync -d ${UNLOGGED_SAVED} .
}
restore_unlogged() {
  [ ! -e ${UNLOGGED_SAVED} ] || { mv ${UNLOGGED_SAVED} ${PREFIX}-restoring; sync -d .; }
  [ -e ${PREFIX}-restoring ] || return 0
  for_files '[0-9]*_init' 'mv "$file" "${PREFIX}-init.$file"'
  for_files '${PREFIX}-data.*' 'rm -f "\${file#*-data.}"; mv "$file" "\${file#*-data.}"'
}`;
