/**
 * The scripts that hand a database server from systemd to pentad and back. They are the same for all
 * engines, and call the functions of one (`engine.ts`). Each may be interrupted and repeated, and an
 * undo may run although its script never did: the files in `$saved` say how far it has come. Pure.
 *
 * @module
 */
import { ENVIRONMENT_DROP_IN } from "../../../base/databases/package_units.ts";
import { DATA_WORKER } from "../../../base/shell/data_worker.ts";
import {
  AS_USER,
  CONFIG_BACKUPS,
  CONFIG_FILES,
  END_SERVER,
} from "../../../base/shell/database_functions.ts";
import { NOTE, TRY_AGAIN } from "../task.ts";

/** The file that `put` is writing. With this ending, it is no part of a saved or shared configuration. */
const DRAFT = ".pentad~";

/** Precedes an engine's `inspect`. */
export const INSPECTION = `cd /
refuse() { printf '%s\\n' "$*" >&2; exit 1; }
fact() { printf '%s\\n' "$2" | sed "s/^/$1 /"; }
installed() {
  dpkg-query -W -f '\${db:Status-Status} \${Package}\\n' "$@" 2>/dev/null | sed -n 's/^installed //p'
}
refuse_foreign() {
  refuse "pentad replicates only the server of Debian's or Ubuntu's package $1, which this host lacks:" \\
    "for any other, name its unit and add --disk, to keep it on a replicated disk"
}
must_have() { command -v dpkg-query >/dev/null && command -v "$1" >/dev/null || refuse_foreign "$2"; }
must_run() {
  systemctl -q is-active "$1" || [ ! "/etc/systemd/system/$1.service" -ef /dev/null ] ||
    refuse "$1 is masked on this host: see whether pentad database list has it already"
  systemctl -q is-active "$1" || refuse "$1 is not running on this host: run systemctl start $1"
}
must_own() {
  stat -Lc ' %U %G ' "$2" | grep -qF " $1 " || refuse "its directory $2 does not belong to $1: change its owner"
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
${CONFIG_FILES}${END_SERVER}
${DATA_WORKER}
${AS_USER}
saved=${CONFIG_BACKUPS}/$name/before-protect.$stamp
aside=.before-pentad.$stamp
clear_data() { data_worker clear-data "$data" "$user" "$1"; }
drop_draft() { [ ! -e "$config/${DRAFT}" ] || in_config 'rm -f ${DRAFT}'; }
fail() { printf '%s\\n' "$1" >&2; exit 1; }
lack() { printf '%s\\t%s\\n' "$1" "$2"; }
need_file() { [ -e "$1" ] || printf '%s is missing\\t\\t%s\\n' "$1" "$2"; }
each() { printf '%s\\n' "$1" | grep . | while IFS= read -r item; do "$2" "$item"; done; }
check_host() { :; }
check_standby() { :; }
hand_over() { :; }
replace_former() { :; }
new_secret() { od -An -N 16 -tx1 /dev/urandom | tr -d ' \\n'; }
mark() { touch "$saved/$1"; sync -d "$saved"; }
unmark() { rm -f "$saved/$1"; sync -d "$saved"; }
put() {
  file=$1 mode=$2 in_config 'mkdir -p "$(dirname "$file")"; (umask 077; cat >${DRAFT}); chmod "$mode" ${DRAFT}
    sync -d ${DRAFT}; mv ${DRAFT} "$file"; sync -d "$(dirname "$file")"'
}
save_state() {
  [ ! -e "$saved/config.tar.gz" ] || return 0
  install -d -m 700 "\${saved%/*}" "$saved"
  systemctl is-enabled "$unit" >"$saved/boot" 2>/dev/null || :
  ! systemctl -q is-active "$unit" || touch "$saved/active"
  pack_config >"$saved/new"; sync -f "$saved"; mv "$saved/new" "$saved/config.tar.gz"; sync -d "$saved"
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
drop_environment() {
  rm -f "/etc/systemd/system/$unit.service.d/${ENVIRONMENT_DROP_IN}"
  rmdir "/etc/systemd/system/$unit.service.d" 2>/dev/null || :
}
restore_state() {
  unpack_config <"$saved/config.tar.gz"
  [ "$(cat "$saved/boot")" = masked ] || systemctl -q --no-reload unmask "$unit"
  [ "$(cat "$saved/boot")" != enabled ] || systemctl -q --no-reload enable "$unit"
  systemctl daemon-reload; sync -f /etc/systemd
  [ ! -e "$saved/active" ] || start_unit
}`;

/** A mask is a link in the place of this file. */
const CHECK_HOST = `check_host
own=/etc/systemd/system/$unit.service
[ ! -f "$own" ] || lack "$own keeps pentad from masking the unit" \\
  "turn it into a drop-in with systemctl edit $unit, and remove it"`;

/** In a condition, the shell would ignore the failures inside the function. */
export const CHECK_START = `set +e; said=$(set -e; check_start 2>&1); status=$?; set -e
[ "$status" = 0 ] ||
  lack "$unit would not start again: $(printf '%s\\n' "$said" | tail -n 1 | tr '\\t' ' ')" "correct that"`;

export const CHECK_SOURCE = `${CHECK_HOST}\n${CHECK_START}`;

/** The frame reports a missing package, and until then there is nothing to look at. */
export const CHECK_STANDBY = `${CHECK_HOST}
id "$user" >/dev/null 2>&1 || exit 0
check_standby
[ "$unit" = "$former_unit" ] || ! holds_data || lack "its $unit has data of its own, which pentad does not overwrite" \\
  "run systemctl stop $unit, and move the files in $data elsewhere"
place=$data; until [ -d "$place" ]; do place=$(dirname "$place"); done
[ "$(df -k --output=avail "$place" | tail -n 1)" -gt "$size" ] ||
  lack "$place has no room for $((size / 1024)) MiB" "free some space there"`;

/** The first check spares a server with data. The second sees what was written meanwhile. */
export const CLEAR = {
  run: `must_be_empty() { ! holds_data || fail "$unit has data of its own on this host"; }
must_be_empty; save_state; leave_boot; must_be_empty
clear_data "$aside"
mark cleared`,
  undo: `drop_draft
[ -e "$saved/config.tar.gz" ] || exit 0
if [ -e "$saved/cleared" ]; then
  stop_server; clear_data "$aside.copy"; unmark cleared
fi
data_worker restore-data "$data" "$user" "$aside"
drop_environment; restore_state; rm -r "$saved"`,
} as const;

/** After a power cut, pentad may be back before the server is. */
export const SET_UP = {
  run: `systemctl start "$unit"; set_up`,
  undo: `drop_draft
[ -e "$saved/config.tar.gz" ] || exit 0
systemctl start "$unit"; drop_account
unpack_config <"$saved/config.tar.gz"; rm -r "$saved"`,
} as const;

/** If the new settings fail their test, the server keeps running, and the undo does not restart it. */
export const TAKE_OVER = {
  run: `[ -e "$saved/taken" ] || trap 'unpack_config <"$saved/config.tar.gz"; unmark taken' EXIT
mark taken; configure
if systemctl -q is-active "$unit"; then check_start; fi
trap - EXIT; leave_boot`,
  undo: `[ -e "$saved/taken" ] || exit 0
stop_server; make_plain; restore_state; unmark taken`,
} as const;

/** The unit stays masked until its server can start as a writer. */
export const RELEASE = `if ! systemctl -q is-active "$unit"; then stop_server; make_plain; fi
boot on
systemctl -q --no-reload unmask "$unit"
systemctl -q enable "$boot_unit"; sync -f /etc/systemd
start_unit; drop_account`;

/** The lock waits for a copy that is still under way. A copy that cannot move is safe under the mask. */
export const RETIRE = `[ ! -d "$data" ] || as_user flock "$data/" true || :
stop_server
why=$(clear_data ".unprotected.$stamp" 2>&1) ||
  printf '${NOTE}%s\\n' "the standby's outdated copy stays in $data, to be moved or deleted by you: $why" >&2
drop_environment; make_plain`;

/** By then, the administrator may have put that server to another use. */
export const RETIRE_LATER = `[ "$(systemctl is-enabled "$unit")" = masked ] || exit 0\n${RETIRE}`;

export const WITHDRAW = "leave_boot";

/** The unit stays disabled: after a power cut, only the administrator knows whether the data is whole. */
export const HAND_OVER = `if ! systemctl -q is-active "$unit"; then stop_server; make_plain; fi
hand_over
systemctl -q unmask "$unit"; sync -f /etc/systemd`;

export const START = `systemctl start "$unit"`;

/** A restored backup has pentad's accounts and its marker, which belong to the former lineage. */
export const SET_UP_AGAIN = {
  run: `systemctl start "$unit"; drop_account; set_up
rm -f /run/systemd/system/*.wants/"$former_unit.service"`,
  undo: SET_UP.undo,
} as const;

/** Empties the standby's server. A standby that was away has not been inspected. */
export const RENEW = `for package in $packages; do
  [ "$(dpkg-query -W -f '\${db:Status-Status}' "$package")" = installed ] ||
    fail "$package is not installed: run apt-get install $package"
done
[ "$unit" = "$former_unit" ] || replace_former
leave_boot
clear_data "$aside"
kept=$former_data; [ "$data" != "$former_data" ] || kept=$(readlink -m "$data")$aside
[ ! -d "$kept" ] || echo "${NOTE}$standby keeps the old copy in $kept, until you delete it" >&2`;
