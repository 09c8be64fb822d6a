/**
 * The scripts that make a container look like a freshly booted machine. They run inside it, with its
 * own programs, and follow its own files, so an edit there takes effect at the next boot as it would
 * on a machine. They change none of those files. Pure.
 *
 * @module
 */
import { shellWord } from "../text/shell_word.ts";
import type { ServerBoot } from "./boot.ts";
import { type Allowance, OPEN_FILES } from "./limits.ts";
import { UNIT_DIRECTORY } from "./source/parking.ts";
import type { SourceTraits } from "./source/traits.ts";

/** The server sees its unit's runtime directory here. */
export const SHARED = "/run/host/pentad";

/**
 * A copied file system is only a directory. Bound onto itself, it is a mount again, which satisfies
 * the units that require it, and has the options that restrict it. systemd itself mounts whatever
 * has since replaced it with a file system that needs no disk, so pentad's unit for it must go.
 */
const REMOUNT = String.raw`remount() {
  name=$(systemd-escape --path --suffix=mount "$1"); unit=/etc/systemd/system/$name
  words=$(findmnt --fstab --noheadings --output FSTYPE,OPTIONS --mountpoint "$1" ||
    sed -nE 's/^[[:space:]]*(Type|Options)[[:space:]]*=//p' "$unit" "$unit".d/*.conf 2> /dev/null)
  words=$(echo "$words" | tr -s ', \t\r' '\n')
  if echo "$words" | grep -qxE 'tmpfs|nfs4?|cifs|smb3|r?bind|overlay|fuse.*'; then
    rm "${UNIT_DIRECTORY}/$name" 2> /dev/null && systemctl daemon-reload
    return
  fi
  [ -d "$1" ] && [ ! -L "$1" ] || return 0
  own=$(echo "$words" | grep -xE 'r[ow]|(no)?(suid|dev|exec)|nosymfollow|users?')
  locked=$(findmnt --noheadings --output VFS-OPTIONS / | grep -oE 'no(suid|dev|exec)')
  mount -n --make-private -o "$(echo bind $own $locked | tr ' ' ,)" "$1" "$1" &&
    mount -n --make-shared "$1"
}`;

/** A new network namespace begins with its host's values of these, and not with the kernel's. */
const RESET_NETWORK = `for conf in /proc/sys/net/ipv4/conf/*; do
  for name in forwarding rp_filter proxy_arp arp_accept arp_announce arp_filter arp_ignore \\
    arp_notify accept_local route_localnet src_valid_mark log_martians promote_secondaries; do
    echo 0 > "$conf/$name"
  done
  for name in accept_redirects secure_redirects send_redirects accept_source_route; do
    echo 1 > "$conf/$name"
  done
done
echo 0 > /proc/sys/net/ipv4/conf/all/accept_source_route`;

/** The kernel refuses a range of groups that exceeds the container's IDs. The later file wins. */
const CLAMP_PING_RANGE = String.raw`read -r _ _ count < /proc/self/gid_map
set -- $(/lib/systemd/systemd-sysctl --cat-config | tr -d '\r' |
  sed -nE 's/^[[:space:]]*-?net.ipv4.ping_group_range[[:space:]]*=//p' | tail -n 1) 0 0
if [ "$2" -ge "$count" ]; then
  mkdir -p /run/sysctl.d
  echo "-net.ipv4.ping_group_range = $1 $((count - 1))" > /run/sysctl.d/zz-pentad.conf
fi`;

/**
 * Programs take `fs.nr_open` for the highest limit that they can set. pam_limits does so for
 * "unlimited", and leaves the limit at 1,024 if that fails. So the server sees its own hard limit there.
 */
const SHOW_OPEN_FILES = `ulimit -Hn > /run/pentad-nr-open
mount -n -o bind,ro,nosuid,nodev /run/pentad-nr-open /proc/sys/fs/nr_open`;

/**
 * Every process inherits the hard limit, and some allocate a table of that size. So the limit exceeds
 * the usual one only if an account or a unit names a higher number.
 */
const CHOOSE_OPEN_FILES = String.raw`wanted=$({ echo ${OPEN_FILES}
  grep -RhsiE -D skip '^[^#;]*nofile[[:space:]=]' /etc/security/limits.* /etc/systemd |
    sed 's/#.*//; s/.*nofile//I' | grep -oE '[0-9]{1,10}'; } | sort -n | tail -n 1)
if [ "$wanted" -le "$(ulimit -Hn)" ]; then ulimit -Hn "$wanted"
else echo "pentad: this host allows only $(ulimit -Hn) open files; raise its fs.nr_open to $wanted"
fi`;

/** systemd-nspawn gives it a small /dev/shm that it cannot resize. The remount applies its fstab. */
const REPLACE_SHARED_MEMORY = `mount -n -t tmpfs -o nosuid,nodev tmpfs /dev/shm &&
  grep -qs '^[^#]*/dev/shm' /etc/fstab && mount -n -o remount /dev/shm`;

/** systemd-nspawn locks these settings, although they belong to the server's own namespaces. */
const OWN_SETTINGS = [
  "kernel/shm*",
  "kernel/msgm*",
  "kernel/sem",
  "kernel/domainname",
  "fs/mqueue",
];

const UNLOCKED = "/run/pentad-own-settings";

/**
 * This argument switches off cloud-init's generator too, which would have started its target. Other
 * units may be wanted by that target, so it still starts if it did on the source.
 */
const BOOT = `if [ -e /var/lib/cloud/instance ] && [ ! -e /etc/cloud/cloud-init.disabled ]; then
  mkdir -p /run/systemd/system/multi-user.target.wants
  ln -s /lib/systemd/system/cloud-init.target /run/systemd/system/multi-user.target.wants/
fi
unset LANG
exec /lib/systemd/systemd cloud-init=disabled`;

/** Returns the script that every kind of container runs early. It goes on after a failure. */
export function renderPreparation(traits: SourceTraits): string {
  const steps = [REMOUNT, ...traits.mounts.map((path) => `remount ${shellWord(path)}`)];
  if (!traits.inheritsSettings) steps.push(RESET_NETWORK);
  steps.push(CLAMP_PING_RANGE, SHOW_OPEN_FILES, "true");
  return `${steps.join("\n")}\n`;
}

/** Returns the server's first process, which waits for its network, and then becomes its systemd. */
export function renderPreInit(
  { isPrivileged }: ServerBoot,
  traits: SourceTraits,
  { userLimits, remarks }: Allowance,
): string {
  const steps = [`cp -R ${SHARED}/systemd /run/ || exit`, REPLACE_SHARED_MEMORY, CHOOSE_OPEN_FILES];
  for (const remark of remarks) steps.push(`echo ${shellWord(remark)}`);

  // Without a user namespace, the settings in `user` are the host's.
  steps.push(unlockSettings(isPrivileged ? OWN_SETTINGS : [...OWN_SETTINGS, "user"]));
  if (!isPrivileged) steps.push(...writeUserLimits(userLimits));
  if (traits.defaultTasksMax !== null) {
    steps.push(setUnitDefault("TasksMax", traits.defaultTasksMax));
  }
  // On a machine, a capability lifts this limit. In a user namespace, none does.
  if (!isPrivileged) steps.push(setUnitDefault("LimitMEMLOCK", "infinity"));

  steps.push(`until [ -e ${SHARED}/connected ]; do sleep 0.005; done`);
  return `${steps.join("\n")}\n${renderPreparation(traits)}${BOOT}\n`;
}

/** A bind mount is writable if its source is, so one program can make all of them. */
function unlockSettings(patterns: readonly string[]): string {
  return `for path in ${patterns.map((pattern) => `/proc/sys/${pattern}`).join(" ")}; do
  echo $path $path none bind
done > ${UNLOCKED}
if mount -n -o remount,bind,rw /proc/sys; then
  mount -n --all --fstab ${UNLOCKED}
  mount -n -o remount,bind,ro /proc/sys || exit
fi`;
}

function writeUserLimits(limits: Allowance["userLimits"]): string[] {
  return Object.entries(limits).map(([name, limit]) => `echo ${limit} > /proc/sys/user/${name}`);
}

/** The file sorts before the server's own drop-ins, but it would override its main file. */
function setUnitDefault(name: string, limit: string): string {
  return String.raw`if ! grep -qs '^[[:space:]]*Default${name}' /etc/systemd/system.conf; then
  mkdir -p /run/systemd/system.conf.d
  printf '[Manager]\nDefault${name}=${limit}\n' >> /run/systemd/system.conf.d/00-pentad.conf
fi`;
}
