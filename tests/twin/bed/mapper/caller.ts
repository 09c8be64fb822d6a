/** The view of the process that has called a tool, as this machine reaches it. @module */
import { infoAt, linkAt } from "../../../../mod/host/linux/fs/files.ts";
import { readableNames, readableText } from "../../../../mod/host/linux/fs/readable.ts";
import { KernelError } from "./blocks.ts";
import { formatDeviceNumber } from "./raw_device.ts";

export class Caller {
  readonly #host: string;
  readonly #process: string;

  /** `namespace` is the caller's mount namespace. Its topmost process stands for the caller. */
  constructor(host: string, namespace: string) {
    this.#host = host;
    this.#process = `/proc/${findProcess(namespace)}`;
  }

  resolvePath(path: string): string {
    return `${this.#process}/root${path}`;
  }

  /** Replaces the path of each block device in a text by its number. */
  numberDevices(text: string): string {
    return text.replace(/\/\S+/g, (path) => {
      const info = infoAt(this.resolvePath(path));
      return info?.isBlockDevice ? formatDeviceNumber(info.rdev ?? 0) : path;
    });
  }

  /** Returns where a device is mounted; null if nowhere. */
  findMount(device: number): string | null {
    const fields = Deno.readTextFileSync(`${this.#process}/mountinfo`).split("\n")
      .map((line) => line.split(" "))
      .find(([, , number]) => number === formatDeviceNumber(device));
    return fields === undefined ? null : this.resolvePath(fields[4] ?? "");
  }

  /** True if the device plays a replicated disk (`../drbd.sh`), and this host is not its primary. */
  isSecondary(device: number): boolean {
    const folder = this.resolvePath("/given/drbd");
    if (infoAt(folder) === null) return false;
    return [...Deno.readDirSync(folder)].some(({ name, isDirectory }) => {
      if (!isDirectory || linkAt(`${folder}/${name}/primary`) === this.#host) return false;
      if (infoAt(`${folder}/${name}/${this.#host}.up`) === null) return false;
      const minor = Deno.readTextFileSync(`${folder}/${name}/minor`).trim();
      return infoAt(this.resolvePath(`/dev/drbd${minor}`))?.rdev === device;
    });
  }
}

/** The hosts descend from the test that has started this process. */
function findProcess(namespace: string): string {
  const queue = [String(Deno.ppid)];
  for (const pid of queue) {
    if (linkAt(`/proc/${pid}/ns/mnt`) === namespace) return pid;
    for (const thread of readableNames(`/proc/${pid}/task`)) {
      queue.push(...readableText(`/proc/${pid}/task/${thread}/children`)?.match(/\d+/g) ?? []);
    }
  }
  throw new KernelError("ENOENT");
}
