/** Loop devices that both hosts share, in place of DRBD, which namespaces cannot have. @module */
import { must } from "../../../scripts/lab/shell.ts";
import type { Rack } from "../../support/rack.ts";

export const DISK_MIB = 256;
const FIRST_MINOR = 200;

/** Nothing can be mounted at a name that /proc lacks, so a preloaded library redirects it. */
const PROC_DRBD = `void *dlsym(void *, const char *); int strcmp(const char *, const char *);
#define NEXT(name) ((int (*)()) dlsym((void *) -1L, name))
#define MAP(path) (path && !strcmp(path, "/proc/drbd") ? "/given/drbd/version" : path)
int open64(char *path, int flags, int mode) { return NEXT("open64")(MAP(path), flags, mode); }
int statx(int at, char *path, int flags, int mask, void *to) {
  return NEXT("statx")(at, MAP(path), flags, mask, to);
}`;

/** A process with this variable finds the stand-in's /proc/drbd. */
export const PRELOAD_DRBD = "LD_PRELOAD=/usr/lib/proc_drbd.so";

/** Run once on each host, before pentad is installed. */
export const INSTALL_DRBD = `
for name in drbdadm drbdsetup losetup blockdev modprobe modinfo; do install /given/drbd/drbd.sh /usr/sbin/$name; done
mkdir -p /etc/drbd.d /etc/systemd/system/pentad.service.d
tcc -shared -nostdlib -o /usr/lib/proc_drbd.so /given/drbd/proc_drbd.c
printf '[Service]\\nEnvironment=${PRELOAD_DRBD}\\n' \\
  > /etc/systemd/system/pentad.service.d/drbd.conf`;

/** The caller must close it. */
export class SharedDisks {
  readonly #images: readonly string[];
  readonly #mib: number;
  readonly #state: string;
  readonly #devices: string[] = [];

  constructor(rack: Rack, count: number, mib = DISK_MIB) {
    this.#mib = mib;
    this.#images = Array.from({ length: count }, (_, at) => `${rack.folder}/shared-${at}.img`);
    this.#state = `${rack.given}/drbd`;
  }

  async open(): Promise<void> {
    Deno.mkdirSync(this.#state);
    Deno.copyFileSync(new URL("drbd.sh", import.meta.url), `${this.#state}/drbd.sh`);
    Deno.writeTextFileSync(`${this.#state}/proc_drbd.c`, PROC_DRBD);
    Deno.writeTextFileSync(`${this.#state}/version`, "version: 8.4.11\n");
    for (const image of this.#images) {
      await must("truncate", `--size=${this.#mib}M`, image);
      this.#devices.push((await must("losetup", "--find", "--show", image)).trim());
    }
  }

  /** Lets each device grow with the volume that pentad makes for it, instead of keeping its size. */
  letGrow(): void {
    for (const [at, image] of this.#images.entries()) {
      Deno.linkSync(image, `${this.#state}/${FIRST_MINOR + at}.img`);
    }
  }

  /** Shell lines that show the devices to a host that boots. */
  get attachment(): string {
    const devices = this.#devices.map((device, at) => {
      const numbers = Deno.readTextFileSync(`/sys/block/${device.slice("/dev/".length)}/dev`);
      const name = `drbd${FIRST_MINOR + at}`;
      return `mkdir /sys/block/${name}; echo ${this.#mib * 2048} > /sys/block/${name}/size
        mknod /dev/${name} b ${numbers.trim().replace(":", " ")}`;
    });
    return `mount -t tmpfs none /sys/module; mount -t tmpfs none /sys/block
      mkdir -p /sys/module/loop /sys/module/drbd/parameters
      ${devices.join("\n")}`;
  }

  /** The image behind the mount point of each protected service. */
  get mounts(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.#names.map((name) => {
      const minor = Number(Deno.readTextFileSync(`${this.#state}/${name}/minor`));
      return [`/var/lib/pentad-services/${name}`, this.#images[minor - FIRST_MINOR] ?? ""];
    }));
  }

  /** Takes the disks from a host that has been switched off. */
  async release(host: string): Promise<void> {
    for (const name of this.#names) {
      await must("rm", "-f", `${this.#state}/${name}/${host}.up`);
      const primary = `${this.#state}/${name}/primary`;
      if (await Deno.readLink(primary).catch(() => null) === host) await Deno.remove(primary);
    }
  }

  /** Forgets every disk, and its data. Both hosts must be off. */
  async erase(): Promise<void> {
    for (const name of this.#names) {
      await Deno.remove(`${this.#state}/${name}`, { recursive: true });
    }
    for (const device of this.#devices) await must("blockdev", "--flushbufs", device);
    for (const image of this.#images) {
      await must("fallocate", "--punch-hole", `--length=${Deno.statSync(image).size}`, image);
    }
  }

  async close(): Promise<void> {
    for (const device of this.#devices) await must("losetup", "--detach", device);
  }

  get #names(): readonly string[] {
    return [...Deno.readDirSync(this.#state)].flatMap(({ name, isDirectory }) =>
      isDirectory ? [name] : []
    );
  }
}
