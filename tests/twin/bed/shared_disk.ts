/** A loop device that both hosts share, in place of DRBD, which namespaces cannot have. @module */
import { must } from "../../../scripts/lab/shell.ts";
import type { Rack } from "../../support/rack.ts";

export const DISK_MIB = 128;

/** Nothing can be mounted at a name that /proc lacks, so a preloaded library redirects it. */
const PROC_DRBD = `void *dlsym(void *, const char *); int strcmp(const char *, const char *);
#define NEXT(name) ((int (*)()) dlsym((void *) -1L, name))
#define MAP(path) (path && !strcmp(path, "/proc/drbd") ? "/given/drbd/version" : path)
int open64(char *path, int flags, int mode) { return NEXT("open64")(MAP(path), flags, mode); }
int statx(int at, char *path, int flags, int mask, void *to) {
  return NEXT("statx")(at, MAP(path), flags, mask, to);
}`;

/** Run once on each host, before pentad is installed. */
export const INSTALL_DRBD = `
for name in drbdadm drbdsetup losetup blockdev modprobe; do install /given/drbd/drbd.sh /usr/sbin/$name; done
mkdir -p /etc/drbd.d /etc/systemd/system/pentad.service.d
tcc -shared -nostdlib -o /usr/lib/proc_drbd.so /given/drbd/proc_drbd.c
printf '[Service]\\nEnvironment=LD_PRELOAD=/usr/lib/proc_drbd.so\\n' \\
  > /etc/systemd/system/pentad.service.d/drbd.conf`;

/** The caller must close it. */
export class SharedDisk {
  readonly image: string;
  readonly #state: string;
  #device = "";

  constructor(rack: Rack) {
    this.image = `${rack.folder}/shared.img`;
    this.#state = `${rack.given}/drbd`;
  }

  async open(): Promise<void> {
    Deno.mkdirSync(this.#state);
    Deno.copyFileSync(new URL("drbd.sh", import.meta.url), `${this.#state}/drbd.sh`);
    Deno.writeTextFileSync(`${this.#state}/proc_drbd.c`, PROC_DRBD);
    Deno.writeTextFileSync(`${this.#state}/version`, "version: 8.4.11\n");
    await must("truncate", `--size=${DISK_MIB}M`, this.image);
    this.#device = (await must("losetup", "--find", "--show", this.image)).trim();
  }

  /** Shell lines that show the device to a host that boots. */
  get attachment(): string {
    const numbers = Deno.readTextFileSync(`/sys/block/${this.#device.slice("/dev/".length)}/dev`);
    return `mount -t tmpfs none /sys/module; mount -t tmpfs none /sys/block
      mkdir -p /sys/module/loop /sys/module/drbd/parameters /sys/block/drbd200
      echo ${DISK_MIB * 2048} > /sys/block/drbd200/size
      mknod /dev/drbd200 b ${numbers.trim().replace(":", " ")}`;
  }

  /** Takes the disk from a host that has been switched off. */
  async release(host: string): Promise<void> {
    await must("rm", "-f", `${this.#state}/${host}.up`);
    const primary = `${this.#state}/primary`;
    if (await Deno.readLink(primary).catch(() => null) === host) await Deno.remove(primary);
  }

  async close(): Promise<void> {
    if (this.#device !== "") await must("losetup", "--detach", this.#device);
  }
}
