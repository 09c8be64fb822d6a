/** What an update runs on a host. Pure. @module */
import { FIND_NEXT_KERNEL, LACKS_DRBD } from "../../base/platform/next_kernel.ts";
import { REPLACED_MAPPING } from "../../base/requirements/replaced_code.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Script } from "../protect/host_calls.ts";

export const UPDATE_LOG = "/var/log/pentad-update.log";
const UNIT = "pentad-update.service";
const WORK_FOLDER = "/run/pentad-update";
/** Programs cannot be run from /run. */
const WRAPPERS = "/var/lib/pentad-update";

/** systemd does not answer while an update replaces it. */
const FOLLOW = `follow() {
  [ -d /run/systemd/system ] || { echo "it does not run systemd" >&2; exit 1; }
  until systemctl show --value --property=ActiveState ${UNIT} 2>&1 | grep -Eqx 'inactive|failed'; do
    tail -n 1 ${UPDATE_LOG} && echo; sleep 0.5
  done
}`;

const NO_SUBSCRIPTION = "the enterprise repositories of Proxmox VE refuse this host (401); add a " +
  "subscription, or under Updates, Repositories, disable them and add No-Subscription";

/** apt neither waits for the lock of its lists nor flushes them, and a mirror may fail unnoticed. */
export const REFRESH_LISTS = `${FOLLOW}
command -v apt-get > /dev/null || { echo "it has no apt-get; use --command" >&2; exit 1; }
follow
until said=$(apt-get -qq -o APT::Update::Error-Mode=any update 2>&1); do
  case $said in *enterprise.proxmox.com*' 401 '*) said='${NO_SUBSCRIPTION}' ;; esac
  echo "$said" | grep 'Could not get lock' || { echo "$said" >&2; exit 1; }
  sleep 2
done
sync -f /var/lib/apt`;

/** Takes the cluster's ID. apt draws phased updates by the machine's, so the hosts would differ. */
export const SIMULATE_UPGRADE =
  'apt-get --simulate --fix-broken -o "APT::Machine-ID=${1:-pentad}" dist-upgrade';

/** Takes `NAME=VERSION`s, and fails if apt would have to remove something for them. */
export const SIMULATE_INSTALL =
  'apt-get --simulate --fix-broken --no-remove --only-upgrade install "$@"';

/** Waits for the package manager. One that is still waiting for dpkg's lock gives up. */
export const AWAIT_DPKG = `${FOLLOW}
[ ! -d ${WORK_FOLDER} ] || touch ${WORK_FOLDER}/cancelled
follow`;

/** Besides these, the drivers of watchdogs and network cards count, and modules from other sources. */
const MODULES = "softdog|fuse|loop|dm_thin_pool|btrfs|zfs|nfsd|bonding|8021q|bridge|wireguard";

/**
 * Inspects the next kernel. DKMS may also replace the DRBD of the one that runs. A live patch, which
 * has the flag K, is made for one kernel only.
 */
const INSPECT_KERNEL = `${FIND_NEXT_KERNEL}
lacks() { echo "flaw the kernel $kernel has no $*"; }
if [ "$1" = drbd ] && [ -n "$kernel" ] && ${LACKS_DRBD}; then lacks module drbd 8.4; fi
[ -n "$new_kernel" ] || exit 0
echo "reboot the kernel $kernel is new"
[ ! -e "/boot/initrd.img-$running" ] || [ -s "/boot/initrd.img-$kernel" ] || lacks initrd
{
  grep -sE '^(${MODULES}) |\\([A-Z]*O[A-Z]*\\)$' /proc/modules |
    grep -vE '^lkp_|K[A-Z]*\\)$' | cut -d ' ' -f 1
  readlink /sys/class/watchdog/*/device/driver/module /sys/class/net/*/device/driver/module | sed 's|.*/||'
} | sort -u | while read -r module; do
  modinfo -k "$kernel" "$module" > /dev/null || lacks module "$module"
done`;

/** Prints one fact on each line. The argument is `drbd` on a host with a replicated disk. */
export const INSPECT_HOST = `
if command -v dpkg-query > /dev/null; then
  dpkg-query --show --showformat='package \${Package} \${db:Status-Status} \${Version}\\n'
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
 * manual. apt plans a downgrade only for a pin.
 *
 * The packages `interrupted` are unpacked again. Their new conffiles may have left with a service's
 * disk, in which case dpkg keeps the old checksums, and takes those files for edited from then on.
 */
export function formatInstall(
  wanted: readonly string[],
  interrupted: readonly string[] = [],
): string {
  const apt = `apt-get -q -o DPkg::Lock::Timeout=-1 -o Dpkg::Use-Pty=0 --yes \\
  -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold`;
  return `while LC_ALL=C apt-get -qq check 2>&1 | grep -o 'Could not get lock.*'; do
  sleep 2; [ ! -e ${WORK_FOLDER}/cancelled ]
done
dpkg --force-confdef --force-confold --configure --pending || :
${apt} --allow-downgrades --fix-broken --only-upgrade install ${wanted.map(shellWord).join(" ")}
${
    interrupted.length === 0
      ? ""
      : `${apt} --reinstall install ${interrupted.map(shellWord).join(" ")}`
  }`;
}

/** The outcome is in /run, so a restarted daemon finds it, and a restarted host runs the command again. */
const RUN_IN_UNIT = `${FOLLOW}
follow
install -d -m 700 ${WORK_FOLDER}; cd ${WORK_FOLDER}
if [ ! -s "$1.exit" ]; then
  printf '%s\\n' "$2" > command
  printf '%s\\n' "$3" "sh -e $PWD/command" > prepared
  echo "sh -e $PWD/prepared; code=\\$?; rm -rf ${WRAPPERS}; sync -f /usr /etc /var /boot
    echo \\$code > $PWD/$1.exit" > run
  rm -f cancelled
  ls "\${1%-*}"*.exit > /dev/null 2>&1 || install -m 600 /dev/null ${UPDATE_LOG}
  systemd-run --quiet --collect --unit=${UNIT} --description='pentad update' --uid=root --nice=10 \\
    --property=StandardOutput=append:${UPDATE_LOG} --setenv=DEBIAN_FRONTEND=noninteractive \\
    --setenv=NEEDRESTART_MODE=l --setenv=UCF_FORCE_CONFFOLD=1 sh "$PWD/run"
  follow
fi
[ -s "$1.exit" ] || { echo "${UNIT} was stopped" >&2; exit 1; }
read -r code < "$1.exit"
[ "$code" = 0 ] || { tail -n 20 ${UPDATE_LOG} >&2; exit "$code"; }`;

/**
 * Stands in for a database's client while dpkg runs beside a follower. A package's script changes the
 * tables where the writer is. Here the same statements must neither fail the installation, nor
 * succeed, as root's would on MariaDB.
 */
const CLIENT_WRAPPER = `#!/bin/sh
name=\${0##*/}
[ "$name" != psql ] || set -- "$@" --set=VERBOSITY=verbose
[ "$name" = psql ] || set -- "$@" --init-command='SET SESSION tx_read_only = @@global.read_only'
{ said=$("/usr/bin/$name" "$@" 2>&1 >&3); code=$?; } 3>&1
[ -z "$said" ] || printf '%s\\n' "$said" >&2
case $said in *' 25006: '* | *'ERROR 1792 '* | *'ERROR 1290 '*read-only*) exit 0 ;; esac
exit $code`;

const CLIENTS: Readonly<Record<string, string>> = { postgresql: "psql", mariadb: "mariadb mysql" };

/** apt gives dpkg a search path of its own. */
function wrapClients(names: string): string {
  return `install -d -m 755 ${WRAPPERS}
for name in ${names}; do
  [ -e /usr/bin/$name ] || continue
  printf '%s\\n' ${shellWord(CLIENT_WRAPPER)} > ${WRAPPERS}/$name; chmod 755 ${WRAPPERS}/$name
done
echo 'DPkg::Path "${WRAPPERS}:/usr/sbin:/usr/bin:/sbin:/bin";' > ${WRAPPERS}/apt.conf
PATH=${WRAPPERS}:$PATH; export APT_CONFIG=${WRAPPERS}/apt.conf`;
}

export interface PackageManagerRun {
  readonly command: string;
  /** The replicated directories that it must meet. They are flushed afterwards. */
  readonly mounts: readonly string[];
  /** The engines of the databases that only follow on this host. */
  readonly followers: readonly string[];
}

/** Runs a command once for each `key`, in a unit that outlives the daemon, and follows it. */
export function runInUnit(key: string, { command, mounts, followers }: PackageManagerRun): Script {
  const clients = followers.flatMap((engine) => CLIENTS[engine] ?? []).join(" ");
  const paths = mounts.map(shellWord);
  const preamble = [
    ...paths.map((path) => `mountpoint ${path}`),
    paths.length > 0 && `trap ${shellWord(`sync -f ${paths.join(" ")}`)} EXIT`,
    clients !== "" && wrapClients(clients),
  ];
  return { script: RUN_IN_UNIT, args: [key, command, preamble.filter(Boolean).join("\n")] };
}
