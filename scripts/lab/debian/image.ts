/**
 * The disk of a minimal Debian 13 server. Bootstrapping takes minutes, so the disk is derived from the
 * twin's root, through an overlay that leaves that root unchanged. Every package that was not asked
 * for is purged, so that a dependency which pentad fails to declare is really missing.
 *
 * @module
 */
import { dirname } from "node:path";
import { readableNames, readableText } from "../../../mod/host/linux/fs/readable.ts";
import { provideDebianRoot } from "../../../tests/twin/bed/debian_root.ts";
import { RECOMMENDED } from "../../build/packages/deb.ts";
import { commandWithLibraries, makeLoaderRelative, provideChosenKernel } from "../kernel.ts";
import { must } from "../shell.ts";
import { chrootCommand, runWithPrivateMounts } from "./chroot.ts";

const BASE = "systemd systemd-sysv udev dbus ifupdown iproute2 kmod e2fsprogs procps netbase " +
  "openssh-server logrotate";
/** The hosts reach no mirror, so the disk has a repository with these packages. */
const OFFERED = "nginx nginx-common redis-server redis-tools libatomic1 libjemalloc2 liblzf1";
/** Timers would start at a random time. The others serve hardware that a host lacks, and slow its boot. */
const MASKED = [
  "timers.target getty.target getty-static.service e2scrub_reap.service systemd-pstore.service",
  "modprobe@drm.service modprobe@efi_pstore.service modprobe@configfs.service",
  "systemd-binfmt.service sys-kernel-debug.mount sys-kernel-tracing.mount",
].join(" ");
/** These would find nothing to do, at each boot and each reload of systemd. */
const MASKED_GENERATORS =
  "debug getty gpt-auto hibernate-resume rc-local run ssh system-update tpm2";
const SIZE = "4G";

export interface DebianImage {
  /** The path of the disk, of which each host gets a copy. */
  readonly disk: string;
  /** The command that starts a user-mode kernel, by default Debian 13's, whose modules are on that disk. */
  readonly kernel: readonly string[];
}

/** Returns the image with the packages that pentad's own recommends, but not those that they recommend. */
export function provideMinimalImage(): Promise<DebianImage> {
  return provideImage("minimal", RECOMMENDED);
}

/** Returns an image that satisfies these dependencies. The user's cache keeps it; nobody may modify it. */
export async function provideImage(name: string, depends: readonly string[]): Promise<DebianImage> {
  const root = await provideDebianRoot();
  const chosen = provideChosenKernel();
  const releases = chosen === null ? [] : readableNames(chosen.modules);
  const folder = `${dirname(root)}/${[name, ...releases].join("-")}-disk`;
  Deno.mkdirSync(folder, { recursive: true });
  using lock = Deno.openSync(`${folder}/lock`, { create: true, write: true });
  await lock.lock(true);

  const disk = `${folder}/image`;
  const linux = `${folder}/linux`;
  const image = { disk, kernel: chosen?.command ?? commandWithLibraries(root, linux) };
  const stamp = `${folder}/recipe`;
  const recipe = scriptInstallation(depends);
  if (readableText(stamp) === recipe) return image;

  await must("rm", "-f", stamp, disk, linux);
  const scratch = `${folder}/scratch`;
  const merged = `${scratch}/merged`;
  const modules = `${merged}/usr/lib/modules`;
  const layers = `lowerdir=${root},upperdir=${scratch}/upper,workdir=${scratch}/work`;
  await runWithPrivateMounts([
    ["mount", "--mkdir", "-t", "tmpfs", "tmpfs", scratch],
    ["mkdir", merged, `${scratch}/upper`, `${scratch}/work`],
    ["mount", "-t", "overlay", "-o", layers, "overlay", merged],
    ["cp", "/etc/hosts", "/etc/resolv.conf", `${merged}/etc`],
    chrootCommand(merged, recipe),
    ["mv", `${merged}/linux.uml`, linux],
    ...(chosen === null ? [] : [["rm", "-r", modules], ["cp", "-a", chosen.modules, modules]]),
    ["mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", merged, disk, SIZE],
  ]);
  makeLoaderRelative(linux);
  Deno.writeTextFileSync(stamp, recipe);
  return image;
}

function scriptInstallation(depends: readonly string[]): string {
  const wanted = [...BASE.split(" "), ...depends].join(", ");
  return `find /etc/systemd/system -lname /dev/null -delete
pg_dropcluster 17 main; rm -f /etc/apt/apt.conf.d/*postgresql
apt-get update
apt-mark auto $(apt-mark showmanual)
apt-get satisfy -y --no-install-recommends --purge '${wanted}' \\
  -o APT::Get::AutomaticRemove=1 -o APT::AutoRemove::RecommendsImportant=0 -o APT::AutoRemove::SuggestsImportant=0
apt-mark manual $(apt-mark showauto)

mkdir -p /tmp/kernel /usr/lib/modules; cd /tmp/kernel
apt-get download user-mode-linux; dpkg-deb --extract *.deb .
mv usr/bin/linux.uml /; mv usr/lib/uml/modules/* /usr/lib/modules; depmod $(ls /usr/lib/modules)

mkdir /srv/packages; cd /srv/packages; apt-get download ${OFFERED}
for file in *.deb; do
  dpkg-deb --field $file; stat --printf 'Filename: ./%n\\nSize: %s\\n' $file
  printf 'SHA256: %.64s\\n\\n' "$(sha256sum $file)"
done > Packages
echo 'deb [trusted=yes] file:/srv/packages ./' > /etc/apt/sources.list
apt-get clean; apt-get update

systemctl mask ${MASKED}
mkdir -p /etc/systemd/system-generators; cd /etc/systemd/system-generators
for name in ${MASKED_GENERATORS}; do ln -s /dev/null systemd-$name-generator; done
echo '/dev/ubda / ext4 errors=remount-ro 0 1' > /etc/fstab
: > /etc/resolv.conf
rm -rf /tmp/kernel /var/lib/mysql /var/www /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /etc/dpkg/dpkg.cfg.d/unsafe-io`;
}

if (import.meta.main) console.log((await provideMinimalImage()).disk);
