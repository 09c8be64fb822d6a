/**
 * One host of the lab: a Linux kernel that runs as a process of this machine (user-mode-linux),
 * with its own disk. The whole host is one pid namespace, so a single SIGKILL is a power cut.
 *
 * @module
 */
import { shellWord } from "../../mod/base/text/shell_word.ts";
import { freeze, thaw } from "./freezer.ts";
import type { LabNetwork } from "./network.ts";
import { processorTime } from "./processor_time.ts";
import { must, type Ran, ran, until } from "./shell.ts";
import { preparePadding } from "./wide_registers.ts";

/** Maximum time that a host takes to boot, on a busy machine. */
const BOOT_SECONDS = 120;
/** Maximum time that a command over the serial line takes. */
const ORDER_SECONDS = 60;
/** Maximum time until a killed kernel has exited. */
const GONE_SECONDS = 20;
/** The end of the console's output after the watchdog has fired. */
const WATCHDOG_FIRED = /softdog: Initiating system reboot\s*(Received SIGSEGV.*\s*)*$/;

/**
 * Started as `sh -c STARTER FOLDER KERNEL…`: file descriptor 9 is the serial line, and the console
 * goes to a file. The kernel must not be the first process of its namespace, where its own abort()
 * would do nothing.
 */
const STARTER = 'exec 9<>"$0/line" >>"$0/console" 2>&1; ' +
  `exec setsid unshare --pid --fork --kill-child=KILL sh -c '"$@" & wait' sh "$@"`;

/** Otherwise the kernel would spend almost a second benchmarking its RAID 6 algorithms. */
const SKIPPED_INITCALLS = "initcall_blacklist=raid6_select_algo";
/** The kernel's arguments on a host that boots its disk. */
const DISK_ARGUMENTS = [
  "root=/dev/ubda",
  // Without the kernel's own watchdog, pentad loads softdog, as on a server that has none.
  `${SKIPPED_INITCALLS},harddog_miscdev_init`,
  // These spare udev 512 devices, and the only processor a crowd of workers.
  "pty.legacy_count=0",
  "udev.children_max=2",
];

/** The options of a host. */
export interface HostOptions {
  /** The host's name, such as `h1`. */
  readonly name: string;
  /** The lab's directory. */
  readonly folder: string;
  readonly network: LabNetwork;
  /** The host's memory in the kernel's notation, such as `256M`. */
  readonly memory: string;
  /** The processor core on which the host's kernel and all its processes run. */
  readonly core: number;
  /** The host's priority on this machine, as for nice(1). */
  readonly nice: number;
  /** True if the host boots the system on its disk, instead of this machine's files. */
  readonly bootsDisk: boolean;
}

export class LabHost {
  readonly name: string;
  readonly #folder: string;
  readonly #network: LabNetwork;
  readonly #memory: string;
  readonly #core: number;
  readonly #nice: number;
  readonly #bootsDisk: boolean;
  #orders = 0;

  constructor({ name, folder, network, memory, core, nice, bootsDisk }: HostOptions) {
    this.name = name;
    this.#folder = folder;
    this.#network = network;
    this.#memory = memory;
    this.#core = core;
    this.#nice = nice;
    this.#bootsDisk = bootsDisk;
  }

  /** Path of the file that is the host's disk. */
  get disk(): string {
    return `${this.#own}/disk`;
  }

  /** Path of the file that is /dev/ubdb, if it exists at a boot. */
  get secondDisk(): string {
    return `${this.#own}/second-disk`;
  }

  /** Creates the host's disk, keys and network interfaces. `linux` starts its kernel. */
  async make(diskBytes: number, linux: readonly string[]): Promise<void> {
    await Deno.mkdir(`${this.#own}/kernel`, { recursive: true });
    await Deno.mkdir(this.#box);
    await must("mkfifo", `${this.#own}/line`);
    await must("truncate", "-s", String(diskBytes), `${this.#own}/disk`);
    await this.erase();
    const key = `${this.#share}/keys/${this.name}`;
    await must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", this.name, "-f", key);
    const [kind, value] = (await Deno.readTextFile(`${key}.pub`)).split(" ");
    await this.#network.addHost(this.name);
    for (let nic = 0; nic < this.#network.nics; nic++) {
      const alias = nic === 0 ? this.name : `${this.name}-${nic}`;
      const address = this.#network.address(this.name, nic);
      await append(`${this.#share}/hosts`, `${address} ${alias}\n`);
      await append(`${this.#share}/known_hosts`, `${alias},${address} ${kind} ${value}\n`);
    }
    const script = this.#switchScript(linux, await preparePadding(this.#own));
    await Deno.writeTextFile(this.switch, script, { mode: 0o755 });
  }

  /** Makes a new SSH host key, for the next disk that is installed. */
  async renewKey(): Promise<void> {
    const key = `${this.#share}/keys/${this.name}`;
    const readValue = () => Deno.readTextFileSync(`${key}.pub`).split(" ")[1] ?? "";
    const before = readValue();
    await Deno.remove(key);
    await must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", this.name, "-f", key);

    const known = `${this.#share}/known_hosts`;
    Deno.writeTextFileSync(known, Deno.readTextFileSync(known).replaceAll(before, readValue()));
  }

  /** Gives a host that is off an empty disk. */
  async erase(): Promise<void> {
    if (this.pid() !== null) throw new Error(`${this.name} is on`);
    await must("mkfs.ext4", "-q", "-F", "-E", "lazy_itable_init=1", `${this.#own}/disk`);
  }

  /** Powers the host on; resolves when it accepts commands. */
  async boot(): Promise<void> {
    if (this.pid() !== null) throw new Error(`${this.name} is on already`);
    await must(this.switch, "on");
    await this.ready();
  }

  /** Resolves when a host that was just powered on, by whatever means, accepts commands. */
  async ready(): Promise<void> {
    await this.#hangUp();
    await until(`${this.name} boots (see ${this.#own}/console)`, BOOT_SECONDS, () => {
      // A kernel creates this file after it has started its session.
      return exists(this.#bootsDisk ? this.#kernelPidFile : `${this.#box}/ready`);
    });
    if (this.#nice !== 0) this.#raiseSession();
    await until(`${this.name} accepts commands`, BOOT_SECONDS, async () => {
      return (await this.run("true")).code === 0;
    });
  }

  /**
   * Path of a program that is the host's power switch: `switch on`, `switch off` (returns once the
   * host is off; does not work for a frozen host), and `switch state`, which succeeds if the host
   * is on.
   */
  get switch(): string {
    return `${this.#own}/switch`;
  }

  /** Returns the id of the process that holds the host's namespace; null while the host is off. */
  pid(): number | null {
    const pid = Number(read(`${this.#own}/pid`) ?? 0);
    const line = pid > 0 ? read(`/proc/${pid}/cmdline`) : null;
    return line?.includes(`ubda=${this.#own}/disk`) ? pid : null;
  }

  /**
   * Returns the CPU time, in seconds, that the host has used since it was powered on, including
   * everything that ran on it.
   */
  workSeconds(): number {
    const pid = this.pid();
    return pid === null ? 0 : secondsOf(pid);
  }

  /**
   * True if the watchdog has fired, and the host has not booted since. The kernel then usually
   * exits at once, but it may hang.
   */
  watchdogFired(): boolean {
    return WATCHDOG_FIRED.test(this.console());
  }

  /** Returns what the host's kernel has printed, such as the reason for a reset. */
  console(): string {
    return read(`${this.#own}/console`) ?? "";
  }

  /** Cuts the power, whatever the host is doing. */
  async cut(): Promise<void> {
    const pid = this.pid();
    if (pid !== null) {
      for (const inner of childrenOf(pid)) kill(inner);
      await thaw(this.#cage);
      await this.gone(GONE_SECONDS);
    }
    await this.#hangUp();
  }

  /** Resolves when the host is off, whether it has shut down or its power was cut. */
  async gone(seconds: number, signal?: AbortSignal): Promise<void> {
    await until(`${this.name} goes off`, seconds, () => {
      signal?.throwIfAborted();
      return this.pid() === null;
    });
  }

  /** Freezes the whole host, as a hypervisor would. */
  async freeze(): Promise<void> {
    const pid = this.pid();
    if (pid === null) throw new Error(`${this.name} is off`);
    await freeze(this.#cage, pid);
  }

  async thaw(): Promise<void> {
    await thaw(this.#cage);
  }

  /** The prefix that makes a shell command run on the host, over its first network interface. */
  get remote(): readonly string[] {
    return [
      ...this.#network.prefix,
      ...["ssh", "-q", "-F", "none", "-i", `${this.#share}/keys/lab`, "-l", "root"],
      ...["-o", "BatchMode=yes", "-o", "IdentitiesOnly=yes", "-o", "ConnectTimeout=30"],
      ...["-o", "ControlMaster=auto", "-o", `ControlPath=${this.#own}/ssh`],
      ...["-o", "ControlPersist=300", "-o", "ServerAliveInterval=10"],
      // Keep the connection to a host that is busy, or frozen for a while.
      ...["-o", "ServerAliveCountMax=9"],
      ...["-o", `UserKnownHostsFile=${this.#share}/known_hosts`, "-o", `HostKeyAlias=${this.name}`],
      ...["-o", `HostName=${this.#network.address(this.name, 0)}`, this.name],
    ];
  }

  /** Runs a shell command on the host. */
  run(script: string): Promise<Ran> {
    return ran([...this.remote, "--", script]);
  }

  /**
   * Runs a shell command that must succeed; returns its standard output without the last newline.
   */
  async must(script: string): Promise<string> {
    const { code, out, err } = await this.run(script);
    if (code === 0) return out.replace(/\n$/, "");
    throw new Error(`${this.name}: ${script}: exit ${code}: ${err}${out}`);
  }

  /**
   * Runs a shell command over the host's serial line, without any network. Returns output and
   * errors as one text.
   */
  async order(script: string): Promise<Ran> {
    const number = `${Deno.pid}-${++this.#orders}`;
    const place = `${this.#box}/${number}`;
    await Deno.writeTextFile(`${place}.order`, script);
    await Deno.writeTextFile(`${this.#own}/line`, `${number}\n`);
    await until(`${this.name} answers over its serial line`, ORDER_SECONDS, () => {
      if (this.pid() === null) throw new Error(`${this.name} went off`);
      return exists(`${place}.code`);
    });
    const code = Number(read(`${place}.code`));
    const out = read(`${place}.output`) ?? "";
    for (const end of ["order", "output", "code"]) await Deno.remove(`${place}.${end}`);
    return { code, out, err: "" };
  }

  /**
   * Forwards a Unix socket on this machine to the socket `socket` on the host, until the host shuts
   * down. Returns the path of the local socket.
   */
  async forward(socket: string): Promise<string> {
    const here = `${this.#own}/${socket.replaceAll("/", "_")}`;
    await this.must("true");
    // ssh refuses to forward a socket that it already forwards, even if the local socket has been
    // removed.
    const ask = (what: string) => {
      return ran([...this.remote.slice(0, -1), "-O", what, "-L", `${here}:${socket}`, this.name]);
    };
    await ask("cancel");
    await Deno.remove(here).catch(() => {});
    const { code, err } = await ask("forward");
    if (code !== 0) throw new Error(`${this.name}: cannot forward ${socket}: ${err}`);
    return here;
  }

  /**
   * Where Linux shares time by sessions, a nice value counts only within one (sched(7)), and the
   * host's kernel has started its own.
   */
  #raiseSession(): void {
    for (const kernel of childrenOf(this.pid() ?? 0).flatMap(childrenOf)) {
      try {
        Deno.writeTextFileSync(`/proc/${kernel}/autogroup`, String(this.#nice));
      } catch {
        // This machine has no such groups, or allows no higher priority.
      }
    }
  }

  #switchScript(linux: readonly string[], padding: readonly string[]): string {
    const kernel = [
      ...["nice", "-n", String(this.#nice)],
      ...["taskset", "--cpu-list", String(this.#core)],
      ...this.#network.prefix,
      ...padding,
      ...["sh", "-c", STARTER, this.#own, ...linux, `mem=${this.#memory}`, `umid=${this.name}`],
      ...[`uml_dir=${this.#own}/kernel`, "noreboot", "panic=-1", "quiet", "ro"],
      ...["con=null", "con0=null,fd:1", "ssl0=fd:9,null", `ubda=${this.#own}/disk`],
      ...this.#interfaces(),
      ...(this.#bootsDisk ? DISK_ARGUMENTS : this.#sharedRootArguments()),
    ];
    return `#!/bin/sh
# A board and a test may both switch the host on, and only one kernel must start.
[ "$1" != on ] || { exec 8< "$0"; flock 8; }
pid=$(cat ${this.#own}/pid 2> /dev/null)
is_on() { grep -qs "ubda=${this.#own}/disk" "/proc/$pid/cmdline"; }
case $1 in
on)
  is_on && exit
  second=; [ ! -e ${this.secondDisk} ] || second=ubdb=${this.secondDisk}
  rm -rf ${this.#box}/* ${this.#own}/kernel/*
  ${kernel.map(shellWord).join(" ")} $second < /dev/null > /dev/null 2>&1 8<&- &
  pid=$!
  echo $pid > ${this.#own}/pid
  for round in $(seq 100); do grep -qsa ^unshare "/proc/$pid/cmdline" && break; sleep 0.01; done
  ;;
off)
  is_on && kill -9 $(cat "/proc/$pid/task/$pid/children")
  for round in $(seq 100); do is_on || exit 0; sleep 0.05; done
  exit 1
  ;;
state) is_on ;;
esac
`;
  }

  #sharedRootArguments(): string[] {
    return [
      ...["root=/dev/root", "rootfstype=hostfs", "rootflags=/", `init=${this.#share}/host.sh`],
      SKIPPED_INITCALLS,
      ...[`LABDIR=${this.#folder}`, `LABHOST=${this.name}`, `LABNICS=${this.#network.nics}`],
    ];
  }

  #interfaces(): string[] {
    return Array.from({ length: this.#network.nics }, (_, nic) => {
      const last = Number(this.name.slice(1)).toString(16).padStart(2, "0");
      const mac = `52:54:00:77:0${nic}:${last}`;
      return `vec${nic}:transport=tap,ifname=${this.name}.${nic},depth=64,gro=1,mac=${mac}`;
    });
  }

  /** Closes the ssh connection that is left over from before the host was booted. */
  async #hangUp(): Promise<void> {
    const control = `${this.#own}/ssh`;
    if (!exists(control)) return;
    await ran(["ssh", "-q", "-F", "none", "-o", `ControlPath=${control}`, "-O", "exit", this.name]);
    await Deno.remove(control).catch(() => {});
  }

  get #own(): string {
    return `${this.#folder}/${this.name}`;
  }

  get #kernelPidFile(): string {
    return `${this.#own}/kernel/${this.name}/pid`;
  }

  get #share(): string {
    return `${this.#folder}/share`;
  }

  get #box(): string {
    return `${this.#share}/${this.name}`;
  }

  /** Name of the control group that contains the host's processes while the host is frozen. */
  get #cage(): string {
    return `${this.#network.name}-${this.name}`;
  }
}

/** Returns the processor time of a process and all its descendants, in seconds. */
function secondsOf(pid: number): number {
  const { own, ended } = processorTime(pid);
  return childrenOf(pid).reduce((sum, child) => sum + secondsOf(child), own + ended);
}

/** Returns the process IDs of a process's children. */
export function childrenOf(pid: number): number[] {
  const text = read(`/proc/${pid}/task/${pid}/children`) ?? "";
  return text.split(" ").filter((word) => word !== "").map(Number);
}

function kill(pid: number): void {
  try {
    Deno.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

function append(path: string, text: string): Promise<void> {
  return Deno.writeTextFile(path, text, { append: true });
}

function read(path: string): string | null {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return null;
  }
}

function exists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch {
    return false;
  }
}
