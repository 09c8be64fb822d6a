/**
 * Keeps a machine able to boot, and within reach, while the way back replaces its system. The server
 * may have been upgraded for years in a container, which has no use for a kernel or a boot loader.
 *
 * @module
 */
import { isCovered, rebasePaths } from "../../../../base/server/source/file_systems.ts";
import { folderOf } from "../../fs/files.ts";
import { nullIfAbsent } from "../../fs/off_thread.ts";
import type { PathHandle } from "../../fs/resolver.ts";
import type { Machine } from "./machine.ts";
import { flush, type Mirror, PartialCopyError, transfer } from "./mirror.ts";

const SYSTEM_DIRECTORIES = ["/usr", "/etc", "/boot"];
/** A machine that has one of these programs may depend on it. Each has its package. */
const VITAL_PROGRAMS = {
  "/usr/bin/rsync": "rsync",
  "/usr/bin/ip": "iproute2",
  "/usr/bin/udevadm": "udev",
  "/usr/sbin/sshd": "openssh-server",
  "/usr/sbin/update-grub": "grub2-common",
  "/usr/sbin/update-initramfs": "initramfs-tools",
  "/usr/sbin/lvm": "lvm2",
  "/usr/sbin/mdadm": "mdadm",
  "/usr/sbin/cryptsetup": "cryptsetup",
  "/usr/sbin/zpool": "zfsutils-linux",
  "/usr/sbin/drbdadm": "drbd-utils",
};

/** Throws if the way back would remove a program that the machine needs. */
export async function mustKeepPrograms(machine: Machine, rootfs: PathHandle): Promise<void> {
  const { out } = await machine.attempt(["ls", "-d", ...Object.keys(VITAL_PROGRAMS)]);
  const present = out.split("\n");

  for (const [path, provider] of Object.entries(VITAL_PROGRAMS)) {
    if (!present.includes(path)) continue;
    using directory = await rootfs.openBelow(folderOf(path).slice(1));
    using program = await directory.openChild(path.replace(/.*\//, "")).catch(nullIfAbsent);
    if (program !== null) continue;
    throw new Error(
      `${machine.name} needs ${path}, which the server lacks; install ${provider} in the server`,
    );
  }
}

/** Returns rsync's patterns for the kernel that is known to boot, which is never deleted. */
export async function listRunningKernelPaths(machine: Machine): Promise<string[]> {
  const release = (await machine.run(["uname", "--kernel-release"])).trim();
  return [`/boot/*-${release}`, `/usr/lib/modules/${release}/***`];
}

/**
 * Updates the system in the order of a package manager: new files first, then the replacements in
 * one burst of renames, and no deletions yet. So no program is left without its libraries.
 */
export async function updateSystemFiles(mirror: Mirror): Promise<void> {
  const isWhole = isCovered(mirror.mount, SYSTEM_DIRECTORIES);
  const paths = isWhole ? [""] : rebasePaths(SYSTEM_DIRECTORIES, mirror.mount);
  if (paths.length === 0) return;

  const selection = [...paths.map((path) => `--include=${path}/***`), "--exclude=*"];
  for (const options of [["--ignore-existing"], ["--delay-updates", "--fsync"]]) {
    await transfer(mirror, [...selection, ...options]).catch((error) => {
      // The full pass follows, and reports a file that cannot be copied.
      if (!(error instanceof PartialCopyError)) throw error;
    });
    await flush(mirror, "receiver");
  }
}

/** Returns a line for each installed kernel, which changes when that is replaced. */
export async function listKernels(machine: Machine): Promise<string> {
  const images = ["find", "/boot", "-maxdepth", "1", "-name", "vmlinuz-*"];
  const found = await machine.run([...images, "-printf", "%f %s %Ts\\n"]);
  return (found.match(/^vmlinuz-[\w.+~-]{1,64} \d+ \d+$/gm) ?? []).sort().join("\n");
}

/**
 * Runs the hooks of the kernels that have come or gone, as their packages do on a machine. The hooks
 * build the initramfs and the boot menu. Returns the present list.
 */
export async function registerKernels(machine: Machine, known: string): Promise<string> {
  const present = await listKernels(machine);
  if (present === known) return present;

  const listVersions = (text: string): string[] => text.match(/(?<=^vmlinuz-)\S+/gm) ?? [];
  const added = present.split("\n").filter((line) => !known.split("\n").includes(line));
  const removed = listVersions(known).filter((each) => !listVersions(present).includes(each));
  for (const version of removed) await runHooks(machine, "postrm", version);
  for (const version of added.flatMap(listVersions)) await runHooks(machine, "postinst", version);

  await machine.run(["sync", "-f", "/boot", "/"]);
  return present;
}

async function runHooks(machine: Machine, stage: string, version: string): Promise<void> {
  const directory = `/etc/kernel/${stage}.d`;
  if (!await machine.has(directory)) return;
  const args = [`--arg=${version}`, `--arg=/boot/vmlinuz-${version}`];
  await machine.run(["run-parts", "--exit-on-error", ...args, directory]);
}
