/**
 * Shell functions for the files and processes of database servers. The daemon, `protect` and
 * `deploy --replace` share them. Each works under `set -eu`.
 *
 * @module
 */

/**
 * `has_data DIRECTORY`, for each engine: true unless the directory is as the package leaves it.
 *
 * What PostgreSQL's initdb creates has numbers below 16384, so any higher one belongs to a user's
 * table or database. Large objects are in the table 2613.
 */
export const HAS_DATA = {
  postgresql: `
has_data() {
  find "$1/base" "$1/pg_tblspc" -mindepth 1 -printf '%f %s\\n' 2>/dev/null |
    awk '$1 + 0 >= 16384 || ($1 == 2613 && $2 > 0)' | grep -q .
}`,
  mariadb: `
has_data() {
  find "$1/" -mindepth 2 -maxdepth 2 -printf '%P\\n' 2>/dev/null |
    grep -Evq '^(mysql|performance_schema|sys|lost\\+found)/|^test/db\\.opt$'
}`,
  redis: `
has_data() {
  [ -z "$(find "$1/" -name '*.aof' -size +0 2>/dev/null)" ] || return 0
  find "$1/" -name '*.rdb' -exec redis-check-rdb {} ';' 2>/dev/null | grep -q '] [1-9][0-9]* keys read'
}`,
} as const;

/**
 * `end_server PID_FILE NAME SIGNAL` shuts a server down in order, and waits for its exit. It needs
 * no password, unlike the servers' own commands.
 */
export const END_SERVER = `
end_server() (
  pid=$(head -n 1 "$1" 2>/dev/null | grep -Ex '[0-9]+') || exit 0
  runs() { grep -Eqs "^[0-9]+ \\\\($1\\\\) [^ZX]" "/proc/$pid/stat"; }
  ! runs "$2" || kill -s "$3" "$pid" || :
  while runs "$2"; do sleep 0.05; done
)`;

/** `as_user COMMAND…` runs a command as `$user`, whose links could lead root elsewhere. */
export const AS_USER =
  `as_user() { setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups -- "$@"; }`;

/** Begins a find(1) that leaves out what the server cannot read, and the files of editors and dpkg. */
const FIND =
  `find . \\( ! -type l ! -readable -o -name ".*.sw?" -o -name "*~" -o -name "*.dpkg-*" \\) \\
  -prune -o`;

/**
 * `digest_config`, `pack_config` and `unpack_config` for the directory `$config`. They run as
 * `$owner`, the user who can write to it, who could otherwise lead root elsewhere with a link.
 * Numeric IDs and times are no part of the digest, because they differ between hosts.
 */
export const CONFIG_FILES = `
in_config() (
  cd /
  setpriv --reuid "$owner" --regid "$(id -g "$owner")" --init-groups sh -ec 'cd "$1"; shift; '"$1" sh "$config"
)
digest_config() {
  in_config 'owners=; [ "$(id -u)" != 0 ] || owners="%u %g"
    { ${FIND} -type f -printf "%p %m $owners\\n" -exec sha256sum {} + -o -printf "%p %y %l\\n"; } |
      sort | sha256sum | cut -c 1-64'
}
pack_config() {
  in_config '${FIND} -print0 | tar -cz --null --no-recursion -T -'
}
unpack_config() {
  in_config 'export new="$(mktemp -d)"; trap "rm -rf \\"\\$new\\" \\"\\$new.tar\\"" EXIT
    (umask 077; set -C; cat >"$new.tar"); tar -xzf "$new.tar" -C "$new" --no-overwrite-dir
    ${FIND} -exec sh -c "[ ! -e \\"\\$new/\\$0\\" ] && [ ! -L \\"\\$new/\\$0\\" ]" {} ";" \\
      -prune -exec rm -rf {} +
    tar -xzpf "$new.tar" --no-overwrite-dir; sync -f .'
}`;

/** Where earlier versions of a database's configuration are kept. */
export const CONFIG_BACKUPS = "/var/backups/pentad";
