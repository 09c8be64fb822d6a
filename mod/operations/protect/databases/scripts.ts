/**
 * The scripts that hand a database server from systemd to pentad and back. They are the same for all
 * engines, and call the functions of one (`engine.ts`). Each may be interrupted and repeated, and an
 * undo may run although its script never did: the files in `$saved` say how far it has come. Pure.
 *
 * @module
 */
import {
  CONFIG_BACKUPS,
  CONFIG_FILES,
  END_SERVER,
  MOVE_DATA,
} from "../../../base/shell/database_functions.ts";
import { TRY_AGAIN } from "../task.ts";

/** The file that `put` is writing. With this ending, it is no part of a saved or shared configuration. */
const DRAFT = ".pentad~";

/** Precedes an engine's `inspect`. */
export const INSPECTION = `cd /
refuse() { printf '%s\\n' "$*" >&2; exit 1; }
fact() { printf '%s\\n' "$2" | sed "s/^/$1 /"; }
installed() {
  dpkg-query -W -f '\${db:Status-Status} \${Package}\\n' "$@" 2>/dev/null | sed -n 's/^installed //p'
}
must_run() {
  systemctl -q is-active "$1" || [ "$(systemctl is-enabled "$1")" != masked ] ||
    refuse "$1 is masked on this host: see whether pentad database list has it already"
  systemctl -q is-active "$1" || refuse "$1 is not running on this host: run systemctl start $1"
}
flags() { for flag; do fact "$flag" ""; done; }
size_of() { du -skL "$1" 2>/dev/null | cut -f 1; }`;

/**
 * A masked unit cannot be started by habit or by an upgrade of its package, which could make a second
 * writer. It is masked last, because systemd then forgets how to stop it.
 *
 * A daemon that has just lost a database may still be starting its server. So a unit that does not
 * come up as it should is stopped, and the script runs again.
 */
export const FUNCTIONS = `cd /
${CONFIG_FILES}${END_SERVER}${MOVE_DATA}
saved=${CONFIG_BACKUPS}/$name/before-protect.$stamp
aside=$(readlink -m "$data").before-pentad.$stamp
fail() { printf '%s\\n' "$1" >&2; exit 1; }
lack() { printf '%s\\t%s\\n' "$1" "$2"; }
need_file() { [ -e "$1" ] || lack "$1 is missing" "run apt-get install --no-install-recommends $2"; }
each() { printf '%s\\n' "$1" | grep . | while IFS= read -r item; do "$2" "$item"; done; }
need_copy_of() { [ -e "$1" ] || lack "$1 is missing" "copy it from $source, with its owner and mode"; }
new_secret() { od -An -N 16 -tx1 /dev/urandom | tr -d ' \\n'; }
mark() { touch "$saved/$1"; sync "$saved"; }
unmark() { rm -f "$saved/$1"; sync "$saved"; }
put() {
  file=$1 mode=$2 in_config 'mkdir -p "$(dirname "$file")"; (umask 077; cat >${DRAFT}); chmod "$mode" ${DRAFT}
    sync ${DRAFT}; mv ${DRAFT} "$file"; sync "$(dirname "$file")"'
}
save_state() {
  [ ! -e "$saved/config.tar.gz" ] || return 0
  install -d -m 700 "\${saved%/*}" "$saved"
  systemctl is-enabled "$unit" >"$saved/boot" 2>/dev/null || :
  ! systemctl -q is-active "$unit" || touch "$saved/active"
  pack_config >"$saved/new"; sync -f "$saved"; mv "$saved/new" "$saved/config.tar.gz"; sync "$saved"
}
stop_server() {
  systemctl stop "$unit"
  end_server "$pid_file" "$process" "$signal"
}
start_unit() {
  ! { systemctl start "$unit" && is_plain; } || return 0
  stop_server; exit ${TRY_AGAIN}
}
leave_boot() {
  boot off
  systemctl -q --no-reload disable "$unit"; sync -f /etc/systemd
  stop_server
  systemctl -q mask "$unit"; sync -f /etc/systemd
}
restore_state() {
  unpack_config <"$saved/config.tar.gz"
  [ "$(cat "$saved/boot")" = masked ] || systemctl -q --no-reload unmask "$unit"
  [ "$(cat "$saved/boot")" != enabled ] || systemctl -q --no-reload enable "$unit"
  systemctl daemon-reload; sync -f /etc/systemd
  [ ! -e "$saved/active" ] || start_unit
}`;

export const CHECK_SOURCE = "check_host";

/** The frame reports a missing package, and until then there is nothing to look at. */
export const CHECK_STANDBY = `check_host
id "$user" >/dev/null 2>&1 || exit 0
check_standby
! holds_data || lack "its $unit has data of its own, which pentad does not overwrite" \\
  "run systemctl stop $unit, and move the files in $data elsewhere"
place=$data; until [ -d "$place" ]; do place=$(dirname "$place"); done
[ "$(df -k --output=avail "$place" | tail -n 1)" -gt "$size" ] ||
  lack "$place has no room for $((size / 1024)) MiB" "free some space there"`;

/** The first check spares a server with data. The second sees what was written meanwhile. */
export const CLEAR = {
  run: `must_be_empty() { ! holds_data || fail "$unit has data of its own on this host"; }
must_be_empty; save_state; leave_boot; must_be_empty
move_data "$data" "$aside"
[ -d "$data" ] || install -d -o "$user" -g "$(id -g "$user")" -m 700 "$data"
mark cleared`,
  undo: `rm -f "$config/${DRAFT}"
[ -e "$saved/config.tar.gz" ] || exit 0
if [ -e "$saved/cleared" ]; then
  stop_server; move_data "$data" "$aside.copy"; unmark cleared
fi
move_data "$aside" "$data"; [ ! -d "$aside" ] || rmdir "$aside"
restore_state; rm -r "$saved"`,
} as const;

/** After a power cut, pentad may be back before the server is. */
export const SET_UP = {
  run: `systemctl start "$unit"; set_up`,
  undo: `rm -f "$config/${DRAFT}"
[ -e "$saved/config.tar.gz" ] || exit 0
systemctl start "$unit"; drop_account
unpack_config <"$saved/config.tar.gz"; rm -r "$saved"`,
} as const;

export const TAKE_OVER = {
  run: `mark taken; configure; leave_boot`,
  undo: `[ -e "$saved/taken" ] || exit 0
stop_server; make_plain; restore_state; unmark taken`,
} as const;

/** The unit stays masked until its server can start as a writer. */
export const RELEASE = `if ! systemctl -q is-active "$unit"; then stop_server; make_plain; fi
boot on
systemctl -q --no-reload unmask "$unit"
systemctl -q enable "$boot_unit"; sync -f /etc/systemd
start_unit; drop_account`;

/** The lock waits for a copy that is still under way. */
export const RETIRE = `[ ! -d "$data" ] || { exec 9<"$data"; flock 9; }
stop_server
move_data "$data" "$(readlink -m "$data").unprotected.$stamp"
make_plain`;
