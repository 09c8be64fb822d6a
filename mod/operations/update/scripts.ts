/** What an update runs on a host. Pure. @module */
import { REPLACED_MAPPING } from "../../base/requirements/replaced_code.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Script } from "../protect/host_calls.ts";

export const UPDATE_LOG = "/var/log/pentad-update.log";
const UNIT = "pentad-update.service";

/** systemd does not answer while an update replaces it. */
const FOLLOW = `follow() {
  [ -d /run/systemd/system ] || { echo "it does not run systemd" >&2; exit 1; }
  until systemctl show --value --property=ActiveState ${UNIT} 2>&1 | grep -Eqx 'inactive|failed'; do
    tail -n 1 ${UPDATE_LOG} && echo; sleep 0.5
  done
}`;

/** apt neither waits for the lock of its lists nor flushes them, and a mirror may fail unnoticed. */
export const REFRESH_LISTS = `${FOLLOW}
command -v apt-get > /dev/null || { echo "it has no apt-get; use --command" >&2; exit 1; }
follow
until said=$(apt-get -qq -o APT::Update::Error-Mode=any update 2>&1); do
  echo "$said" | grep 'Could not get lock' || { echo "$said" >&2; exit 1; }
  sleep 2
done
sync -f /var/lib/apt`;

export const SIMULATE_UPGRADE = "apt-get --simulate --fix-broken dist-upgrade";

/** Besides these, the drivers of watchdogs and network cards count, and modules from other sources. */
const MODULES = "softdog|fuse|loop|dm_thin_pool|btrfs|zfs|nfsd|bonding|8021q|bridge|wireguard";

/** A kernel that was already there at the last boot has been passed over on purpose. */
const INSPECT_KERNEL = `
booted=$(TZ=UTC systemctl show --value --property=UserspaceTimestamp)
kernel=$(find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "$booted" | sed 's|^/boot/vmlinuz-||' | sort -V | tail -n 1)
[ -n "$kernel" ] || exit 0
echo "reboot the kernel $kernel is new"
lacks() { echo "flaw the kernel $kernel has no $*"; }
[ ! -e "/boot/initrd.img-$(uname -r)" ] || [ -s "/boot/initrd.img-$kernel" ] || lacks initrd
[ "$1" != drbd ] || modinfo -k "$kernel" -F version drbd | grep -q '^8\\.4' || lacks module drbd 8.4
{
  grep -sE '^(${MODULES}) |\\([A-Z]*O[A-Z]*\\)$' /proc/modules | cut -d ' ' -f 1
  readlink /sys/class/watchdog/*/device/driver/module /sys/class/net/*/device/driver/module | sed 's|.*/||'
} | sort -u | while read -r module; do
  modinfo -k "$kernel" "$module" > /dev/null || lacks module "$module"
done`;

/** Prints one fact on each line. The argument is `drbd` on a host with a replicated disk. */
export const INSPECT_HOST = `
if command -v dpkg-query > /dev/null; then
  dpkg-query --show --showformat='package \${Package} \${db:Status-Status} \${Version}\\n\${Conffiles}\\n' |
    sed 's/^ /conffile /'
  ls /var/lib/dpkg/updates | sed -n 's/^[0-9]/journal &/p'
fi
grep -lsE ${shellWord(REPLACED_MAPPING.source.replaceAll("\\/", "/"))} /proc/[0-9]*/maps |
  sed 's/maps$/cgroup/' | xargs -r grep -hsE '^0::|name=systemd' | sed 's|^[^/]*|stale |' | sort -u
[ ! -e /run/reboot-required ] || echo "reboot a package asks for it"
${INSPECT_KERNEL}`;

/**
 * Returns the commands that install exactly these `NAME=VERSION`, after completing an interrupted run.
 * dpkg cannot wait for its lock, and apt would wait in silence. What dpkg cannot configure, a newer
 * version may mend. With `--only-upgrade`, new packages come as dependencies, and none is marked as
 * manual.
 */
export function formatInstall(wanted: readonly string[]): string {
  return `while LC_ALL=C apt-get -qq check 2>&1 | grep -o 'Could not get lock.*'; do sleep 2; done
dpkg --force-confdef --force-confold --configure --pending || :
apt-get -q -o DPkg::Lock::Timeout=-1 -o Dpkg::Use-Pty=0 \\
  -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \\
  --yes --fix-broken --only-upgrade install ${wanted.map(shellWord).join(" ")}`;
}

/** The outcome is in /run, so a restarted daemon finds it, and a restarted host runs the command again. */
const RUN_IN_UNIT = `${FOLLOW}
follow
install -d -m 700 /run/pentad-update; cd /run/pentad-update
if [ ! -s "$1.exit" ]; then
  printf '%s\\n' "$2" > command
  echo "sh -e $PWD/command; code=\\$?; sync -f /usr /etc /var /boot; echo \\$code > $PWD/$1.exit" > run
  install -m 600 /dev/null ${UPDATE_LOG}
  systemd-run --quiet --collect --unit=${UNIT} --description='pentad update' --uid=root --nice=10 \\
    --property=StandardOutput=append:${UPDATE_LOG} --setenv=DEBIAN_FRONTEND=noninteractive \\
    --setenv=NEEDRESTART_MODE=l --setenv=UCF_FORCE_CONFFOLD=1 sh "$PWD/run"
  follow
fi
[ -s "$1.exit" ] || { echo "${UNIT} was stopped" >&2; exit 1; }
read -r code < "$1.exit"
[ "$code" = 0 ] || { tail -n 20 ${UPDATE_LOG} >&2; exit "$code"; }`;

/** Runs `command` once for each `key`, in a unit that outlives the daemon, and follows it. */
export function runInUnit(key: string, command: string): Script {
  return { script: RUN_IN_UNIT, args: [key, command] };
}
