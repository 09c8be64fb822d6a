/** What an emulated host boots: Debian's stock kernel, and an initramfs with pentad. @module */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { must } from "../../../scripts/lab/shell.ts";

const INIT = new URL("./init.sh", import.meta.url).pathname;
const MODULES = [
  ...["virtio_pci", "virtio_net", "virtio_blk", "crc32c_generic", "ext4", "fuse"],
  ...["lpc_ich", "iTCO_wdt", "softdog"],
];
const FOLDERS = ["bin", "sbin", "dev", "proc", "sys", "run", "root", "tmp", "var/lib", "opt"];

/** The files that QEMU loads. */
export interface BootImage {
  readonly kernel: string;
  readonly initramfs: string;
}

/** Builds the image in `folder`. Each of the `executables` becomes `/opt/NAME` in the guest. */
export async function buildImage(
  folder: string,
  executables: Readonly<Record<string, string>>,
): Promise<BootImage> {
  const { tree, release } = await provideStockKernel();
  const root = `${folder}/root`;
  for (const name of [...FOLDERS, "etc/pentad", "etc/modprobe.d", "usr/local/bin"]) {
    Deno.mkdirSync(`${root}/${name}`, { recursive: true });
  }

  await addPrograms(root);
  const listed = await must("modprobe", "-d", tree, "-S", release, "-a", "-D", ...MODULES);
  for (const [, path = ""] of listed.matchAll(/^insmod (\S+)/gm)) {
    copyInto(root, path, path.slice(tree.length));
  }
  await must("depmod", "-b", root, release);

  for (const [name, file] of Object.entries(executables)) {
    copyInto(root, file, `/opt/${name}`);
    // Unpacking is slow in emulation.
    await must("env", `PENTAD_CACHE=${root}/var/cache/pentad`, file, "--version");
  }

  const initramfs = `${folder}/initramfs`;
  await must("sh", "-c", 'cd "$0" && find . | cpio -o -H newc --quiet > "$1"', root, initramfs);
  Deno.removeSync(root, { recursive: true });
  return { kernel: `${tree}/boot/vmlinuz-${release}`, initramfs };
}

/** Adds busybox, the real `modprobe`, and the libraries that it and the runtime need. */
async function addPrograms(root: string): Promise<void> {
  copyInto(root, INIT, "/init");
  Deno.chmodSync(`${root}/init`, 0o755);
  copyInto(root, "/bin/busybox", "/bin/busybox");
  for (const name of (await must("/bin/busybox", "--list")).trim().split("\n")) {
    if (name !== "busybox") Deno.symlinkSync("busybox", `${root}/bin/${name}`);
  }
  for (const name of ["modprobe", "rmmod"]) copyInto(root, `/sbin/${name}`, `/sbin/${name}`);
  const libraries = await must("ldd", "/sbin/modprobe", Deno.execPath());
  for (const [, path = ""] of libraries.matchAll(/\s(\/\S+) \(/g)) copyInto(root, path, path);
}

function copyInto(root: string, from: string, to: string): void {
  Deno.mkdirSync(dirname(`${root}${to}`), { recursive: true });
  Deno.copyFileSync(from, `${root}${to}`);
}

/** Unpacks the package of the distribution's present kernel into the user's cache directory. */
async function provideStockKernel(): Promise<{ tree: string; release: string }> {
  const depends = await must("apt-cache", "depends", "linux-image-amd64");
  const release = /Depends: linux-image-(\S+)/.exec(depends)?.[1];
  if (release === undefined) throw new Error("No kernel package is known: run apt-get update");
  const cache = Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME")}/.cache`;
  const tree = `${cache}/pentad-stock-kernel/${release}`;
  if (existsSync(tree)) return { tree, release };

  Deno.mkdirSync(dirname(tree), { recursive: true });
  const draft = Deno.makeTempDirSync({ dir: dirname(tree) });
  const unpack = 'cd "$0" && apt-get download "$1" && dpkg-deb -x ./*.deb . && rm ./*.deb';
  await must("sh", "-c", unpack, draft, `linux-image-${release}`);
  // Debian 13 has its modules below /usr.
  if (!existsSync(`${draft}/lib`)) Deno.symlinkSync("usr/lib", `${draft}/lib`);
  await must("depmod", "-b", draft, release);
  Deno.renameSync(draft, tree);
  return { tree, release };
}
