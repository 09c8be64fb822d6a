/**
 * One processor, a limited memory and a slow disk, which the nodes and their neighbours have to
 * share. The rest of the machine stays usable, and the result depends little on its size.
 *
 * @module
 */
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { must } from "../../lab/shell.ts";

const GROUPS = "/sys/fs/cgroup";
const MIB = 1024 ** 2;
export const MEMORY_MIB = 2048;
/** The disk's speed in each direction. */
export const DISK_MIB_S = 40;
const DISK_BYTES = 4096 * MIB;
/**
 * Two control groups of equal weight, like systemd's system.slice and machine.slice. Without them,
 * the nice values of three daemons would add up against each single neighbour, as on no real host.
 */
const SLICES = ["nodes", "neighbours"] as const;
/** Takes the control groups to enter, separated by spaces, and then the command. */
const ENTER = 'for group in $0; do echo $$ > "$group/cgroup.procs" || exit; done; exec "$@"';

/** The caller must open and close it. */
export class Confinement {
  readonly #folder: string;
  readonly #name = `pentad-soak-${Deno.pid}`;
  readonly #isUnified = infoAt(`${GROUPS}/cgroup.controllers`) !== null;
  readonly #made: string[] = [];
  #isMounted = false;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The mount point of the disk. */
  get disk(): string {
    return `${this.#folder}/disk`;
  }

  async open(): Promise<void> {
    const image = `${this.#folder}/disk.img`;
    await must("fallocate", "--length", String(DISK_BYTES), image);
    await must("mkfs.ext4", "-q", "-E", "nodiscard", image);
    Deno.mkdirSync(this.disk);
    await must("mount", "-o", "loop", image, this.disk);
    this.#isMounted = true;
    // Without direct I/O, the machine's own page cache would answer most reads.
    await must("losetup", "--direct-io=on", await this.#mounted("SOURCE"));
    for (const group of new Set(["cpu", "memory", "blkio"].map((each) => this.#groupOf(each)))) {
      this.#make(group);
    }
    const [file, bytes] = [this.#isUnified ? "max" : "limit_in_bytes", MEMORY_MIB * MIB];
    Deno.writeTextFileSync(`${this.#groupOf("memory")}/memory.${file}`, String(bytes));
    // Other work on this machine must not take most of the one processor.
    const [weight, usual] = this.#isUnified ? ["weight", 100] : ["shares", 1024];
    Deno.writeTextFileSync(`${this.#groupOf("cpu")}/cpu.${weight}`, String(16 * usual));
    const cpu = this.#groupOf("cpu");
    if (this.#isUnified) Deno.writeTextFileSync(`${cpu}/cgroup.subtree_control`, "+cpu");
    for (const slice of SLICES) this.#make(`${cpu}/${slice}`);
  }

  /** Slows the disk down, which the set-up need not wait for. */
  async throttle(): Promise<void> {
    const [device, rate] = [await this.#mounted("MAJ:MIN"), DISK_MIB_S * MIB];
    const set = (file: string, text: string) =>
      Deno.writeTextFileSync(`${this.#groupOf("blkio")}/${file}`, `${device} ${text}`);
    if (this.#isUnified) return set("io.max", `rbps=${rate} wbps=${rate}`);
    for (const way of ["read", "write"]) set(`blkio.throttle.${way}_bps_device`, String(rate));
  }

  /** Returns a command prefix that confines a command. Each systemd needs a `member` of its own. */
  prefix(slice: typeof SLICES[number], member: string = slice): readonly string[] {
    const cpu = `${this.#groupOf("cpu")}/${slice}`;
    const groups = this.#isUnified
      ? [this.#make(`${cpu}/${member}`)]
      : [cpu, this.#groupOf("memory"), this.#groupOf("blkio")];
    const processor = String(navigator.hardwareConcurrency - 1);
    return ["sh", "-c", ENTER, groups.join(" "), "taskset", "--cpu-list", processor];
  }

  /** Everything that was confined must have been killed. */
  async close(): Promise<void> {
    for (const group of this.#made.toReversed()) {
      const remove = () => must("find", group, "-depth", "-type", "d", "-delete");
      while (!await remove().then(() => true, () => false)) await pause(200);
    }
    if (this.#isMounted) await must("umount", this.disk);
  }

  /** With cgroup v1, the group is below this process's own, whose limits then still apply. */
  #groupOf(controller: string): string {
    if (this.#isUnified) return `${GROUPS}/${this.#name}`;
    const own = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, "m");
    const [, path = ""] = own.exec(Deno.readTextFileSync("/proc/self/cgroup")) ?? [];
    return `${GROUPS}/${controller}${path}/${this.#name}`;
  }

  #make(group: string): string {
    Deno.mkdirSync(group);
    this.#made.push(group);
    return group;
  }

  async #mounted(column: string): Promise<string> {
    return (await must("findmnt", "--noheadings", "--output", column, this.disk)).trim();
  }
}
