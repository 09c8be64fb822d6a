/** The Debian 13 file system from which all hosts of a twin boot. @module */
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { must } from "../../../scripts/lab/shell.ts";

const INSTALLED = [
  "systemd systemd-sysv dbus procps psmisc iproute2 curl locales logrotate openssl",
  "rsync bc e2fsprogs resource-agents postgresql mariadb-server mariadb-backup redis-server nginx",
  "python3-psycopg2 python3-pymysql python3-redis tcc",
].join(" ");
/** Actions install these from apt's cache, because the hosts cannot reach a mirror. */
const DOWNLOADED = [
  "postgresql-17-pgvector mariadb-plugin-provider-lz4 libnginx-mod-http-echo",
  "cron certbot restic pgbackrest openssh-server unattended-upgrades needrestart",
  "haproxy hcloud-cli wireguard-go wireguard-tools nftables tcpdump",
].join(" ");
/** These would act on the kernel that the hosts share with this machine, or at a random time. */
export const MASKED = [
  "getty.target console-getty.service timers.target e2scrub_reap.service systemd-binfmt.service",
  "systemd-sysctl.service systemd-modules-load.service systemd-random-seed.service",
  "systemd-pstore.service proc-sys-fs-binfmt_misc.automount sys-kernel-debug.mount",
  "sys-kernel-tracing.mount sys-fs-fuse-connections.mount",
].join(" ");

function scriptDownload(packages: string): string {
  return `echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/unsafe-io
apt-get update
apt-get install -y --download-only --no-install-recommends ${packages} ${DOWNLOADED}`;
}

function scriptInstall(packages: string): string {
  return `printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin /usr/sbin/policy-rc.d
apt-get install -y --no-install-recommends ${packages}
systemctl mask ${MASKED}
rm /usr/sbin/policy-rc.d
: > /etc/resolv.conf`;
}

/**
 * Returns the root, which is made once and kept in the user's cache. Nobody may modify it. With `more`
 * packages, it is a further root with this `name`, and with the `cached` ones in apt's cache.
 */
export async function provideDebianRoot(
  more = "",
  name = "extended",
  cached = "",
): Promise<string> {
  const base = more === "" ? null : await provideDebianRoot();
  const cache = Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME")}/.cache`;
  const folder = `${cache}/pentad-twin${base === null ? "" : `/${name}`}`;
  Deno.mkdirSync(folder, { recursive: true });
  using lock = Deno.openSync(`${folder}/lock`, { create: true, write: true });
  await lock.lock(true);
  const packages = `${INSTALLED} ${more}`.trim();
  const download = scriptDownload(`${packages} ${cached}`.trim());
  const install = scriptInstall(packages);
  const [root, stamp, recipe] = [`${folder}/trixie`, `${folder}/recipe`, download + install];
  if (infoAt(stamp) !== null && Deno.readTextFileSync(stamp) === recipe) return root;
  if (infoAt(root) === null) {
    await must("rm", "-rf", "--one-file-system", `${root}.new`);
    if (base !== null) await must("cp", "-a", base, `${root}.new`);
    else {await must(
        "unshare",
        "--mount",
        "debootstrap",
        "--variant=minbase",
        "trixie",
        `${root}.new`,
      );}
    Deno.renameSync(`${root}.new`, root);
  }
  for (const file of ["/etc/hosts", "/etc/resolv.conf"]) Deno.copyFileSync(file, root + file);
  await runInRoot(root, download, []);
  // Without a network of its own, PostgreSQL would avoid the ports that this machine uses.
  await runInRoot(root, install, ["--net"]);
  Deno.writeTextFileSync(stamp, recipe);
  return root;
}

async function runInRoot(root: string, script: string, spaces: readonly string[]): Promise<void> {
  const unshare = ["unshare", "-mpfi", ...spaces, `--mount-proc=${root}/proc`];
  const variables = ["PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"];
  await must(...unshare, "chroot", root, "env", "-i", ...variables, "sh", "-ec", script);
}
