/**
 * A host made of namespaces: its own network, processes, name, boot id, control groups, `/etc`,
 * `/run` and `/var/lib`. Debian's programs run on it with their usual paths.
 *
 * @module
 */
import { readableText } from "../../../../mod/host/linux/fs/readable.ts";
import { until } from "../../../lab/shell.ts";
import { Host } from "../host.ts";
import type { Rig } from "../rig.ts";

const ENVIRONMENT = ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "LC_ALL=C.UTF-8"];
const NAMESPACES = ["--net", "--mount", "--uts", "--pid", "--ipc", "--cgroup"];
/** Each boot begins with other process IDs, so that a stale PID file names no new process. */
const PIDS = { perBoot: 3000, max: 27_000 };

/**
 * The host's first process, with the arguments folder, name, boot id and first PID. It ends with
 * its input, so no host outlives the benchmark. Pacemaker can panic through sysrq-trigger, which
 * would reset the real machine.
 */
const INIT = `
  mount -t overlay none -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/work" /etc
  for each in var/lib var/log; do mount --bind "$1/$each" /$each; done
  mount -t tmpfs -o mode=755 none /run
  mount -t tmpfs none /dev/shm
  umount --lazy /sys
  mount -t sysfs none /sys
  mount -t cgroup2 none /sys/fs/cgroup
  [ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger
  echo $3 >/run/boot_id
  mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
  [ ! -e /proc/sys/kernel/ns_last_pid ] || echo $4 >/proc/sys/kernel/ns_last_pid
  hostname $2
  ip link set lo up
  install -d -o postgres -m 2775 /run/postgresql 2>/dev/null || true
  echo up
  cat >/dev/null`;
const JOIN_GROUP = "echo 0 >/sys/fs/cgroup/cgroup.procs";

/** The caller boots it, and disposes of its rig. */
export class BareHost extends Host {
  readonly #rig: Rig;
  #boots = 0;
  #init: Deno.ChildProcess | null = null;
  #pid = 0;

  constructor(name: string, address: string, rig: Rig) {
    super(name, address);
    this.#rig = rig;
    for (const each of ["etc", "work", "var/lib", "var/log"]) {
      Deno.mkdirSync(`${rig.folder}/${each}`, { recursive: true });
    }
    Deno.writeTextFileSync(`${rig.folder}/etc/machine-id`, crypto.randomUUID().replaceAll("-", ""));
  }

  /** The machine's ID of the host's first process; 0 while it is off. */
  get pid(): number {
    return this.#pid;
  }

  /** The name of its port on the switch. The kernel removes that of an earlier boot only later. */
  get port(): string {
    return `${this.name}-${this.#boots}`;
  }

  async boot(): Promise<void> {
    const { folder, group } = this.#rig;
    const firstPid = String(++this.#boots * PIDS.perBoot % PIDS.max);
    const init = this.#init = new Deno.Command("sh", {
      args: [
        ...["-ec", 'echo 0 >"$0/cgroup.procs"; exec env -i "$@" 2>&1', group, ...ENVIRONMENT],
        ...["unshare", ...NAMESPACES, "--fork", "--mount-proc", "--kill-child"],
        ...["sh", "-ec", INIT, "init", folder, this.name, crypto.randomUUID(), firstPid],
      ],
      cwd: "/",
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const output = init.stdout.pipeThrough(new TextDecoderStream()).getReader();
    const { value } = await output.read();
    await output.cancel();
    if (value !== "up\n") throw new Error(`${this.name} does not boot: ${value}`);
    this.#pid = parseInt(Deno.readTextFileSync(`/proc/${init.pid}/task/${init.pid}/children`));
  }

  /** Kills all of the host's processes at once. */
  async kill(): Promise<void> {
    this.#rig.kill();
    // Another process may get this ID.
    this.#pid = 0;
    await this.#init?.status;
    await this.#init?.stdin.close().catch(() => {});
    await until(`the processes of ${this.name} exit`, 60, () => !this.#rig.isPopulated);
  }

  command(...words: readonly string[]): readonly [string, ...string[]] {
    const enter = ["nsenter", "--target", String(this.#pid), ...NAMESPACES];
    return ["env", "-i", ...ENVIRONMENT, ...enter, ...words];
  }

  async start(...words: readonly string[]): Promise<void> {
    await this.shell(`${JOIN_GROUP}; setsid --fork "$@" >>/var/log/daemons 2>&1`, ...words);
  }

  reach(path: string): Promise<string> {
    return Promise.resolve(`/proc/${this.#pid}/root${path}`);
  }

  log(): string {
    return readableText(`${this.#rig.folder}/var/log/daemons`) ?? "";
  }
}
