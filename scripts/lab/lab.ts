/**
 * A lab of real Linux hosts on one machine: kernels, disks, a network, and a directory that all
 * hosts share with this machine (`/lab` on a host). Needs root. Always close it.
 *
 * @module
 */
import { relocateWorkers } from "../build/entries.ts";
import { coresFor } from "./cores.ts";
import { LabHost } from "./host.ts";
import { INSTALLED_KERNEL, provideChosenKernel } from "./kernel.ts";
import { LabNetwork } from "./network.ts";
import { must } from "./shell.ts";
import { buildFile, UNPACKING } from "../build/build_file.ts";
import { setUp } from "../../tests/support/set_up.ts";

/** The options of a lab. */
export interface LabOptions {
  /** Number of hosts, h1 to hN; at most 19. */
  readonly hosts: number;
  /** So many of them, counted from the last, are left for the caller to make and switch on. */
  readonly spares?: number;
  /**
   * Number of network interfaces of each host: the first one carries commands, the others are under
   * test.
   */
  readonly nics?: number;
  readonly memory?: string;
  readonly diskBytes?: number;
  /** The numbers of the hosts whose first process becomes systemd. */
  readonly systemd?: readonly number[];
  /** The command that starts a host's kernel; by default the chosen one, or this machine's. */
  readonly kernel?: readonly string[];
  /** Puts a system on each host's disk, which the host boots instead of this machine's files. */
  readonly installDisks?: (lab: Lab) => Promise<void>;
  /**
   * The lab's directory. By default it is a new temporary one, and the lab ends with this process.
   */
  readonly folder?: string;
}

interface Saved {
  readonly network: string;
  readonly nics: number;
  readonly hosts: number;
  readonly memory: string;
  readonly nice: number;
  readonly bootsDisk: boolean;
}

const HOSTS_MAX = 19;
const DISK_BYTES = 1024 ** 3;
/** Hosts with systemd are busy for minutes, and their watchdogs reset them if they starve. */
const SYSTEMD_NICE = -5;
const HERE = new URL(".", import.meta.url).pathname;
const SCRIPTS = ["host.sh", "target.sh", "login.sh", "systemctl.sh", "pentad.sh"];
/** Started as `sh -c REAPER FOLDER COMMAND…`: runs the command if the lab outlasts the input. */
const REAPER = 'read -r _; [ ! -e "$0/lab.json" ] || exec "$@"';

export class Lab {
  readonly folder: string;
  readonly network: LabNetwork;
  readonly hosts: readonly LabHost[];
  /**
   * For each program that is already in the shared directory, by its entry module: the command that
   * runs it.
   */
  readonly #programs = new Map<string, readonly string[]>();
  #executable: Promise<void> | null = null;
  #reaper: Deno.ChildProcess | null = null;

  private constructor(folder: string, { network, nics, hosts, memory, nice, bootsDisk }: Saved) {
    this.folder = folder;
    this.network = new LabNetwork(network, nics);
    this.hosts = coresFor(hosts).map((core, at) => {
      const name = `h${at + 1}`;
      return new LabHost({ name, folder, network: this.network, memory, core, nice, bootsDisk });
    });
  }

  /** Creates a lab and boots all of its hosts. */
  static async make(options: LabOptions): Promise<Lab> {
    const { hosts, nics = 2, memory = "256M" } = options;
    if (!(hosts >= 1 && hosts <= HOSTS_MAX)) {
      throw new Error(`1 to ${HOSTS_MAX} hosts, not ${hosts}`);
    }
    if (options.folder !== undefined) await Deno.mkdir(options.folder);
    const folder = options.folder ?? await Deno.makeTempDir({ prefix: "pentad-lab-" });
    const network = `pentad-lab-${crypto.randomUUID().slice(0, 8)}`;
    const bootsDisk = options.installDisks !== undefined;
    const nice = bootsDisk || options.systemd !== undefined ? SYSTEMD_NICE : 0;
    const saved: Saved = { network, nics, hosts, memory, nice, bootsDisk };
    const lab = new Lab(await Deno.realPath(folder), saved);
    try {
      if (options.folder === undefined) await lab.#startReaper();
      await setUp(() => lab.#build(saved, options));
    } catch (error) {
      await lab.close();
      throw error;
    }
    return lab;
  }

  /** Opens the lab in `folder`, which another process created. */
  static async open(folder: string): Promise<Lab> {
    const saved = JSON.parse(await Deno.readTextFile(`${folder}/lab.json`)) as Saved;
    return new Lab(await Deno.realPath(folder), saved);
  }

  /** The directory that all hosts see as `/lab`. */
  get share(): string {
    return `${this.folder}/share`;
  }

  /** Returns the host with this number. */
  host(number: number): LabHost {
    const host = this.hosts[number - 1];
    if (host === undefined) throw new Error(`There is no h${number}`);
    return host;
  }

  /**
   * Puts pentad's executable into the shared directory, by default one of this tree; returns the command
   * that runs it on a host.
   */
  async pentad(built?: string): Promise<readonly string[]> {
    const file = `${this.share}/pentad`;
    this.#executable ??= (async () => {
      if (built === undefined) await buildFile(file, { flags: UNPACKING });
      else await Deno.copyFile(built, file);
      // Unpack it here, and start it once so that its compiled code is stored: both are slow on a
      // lab host, where system calls are slow.
      await must("env", `PENTAD_CACHE=${this.share}/cache`, file, "--version");
    })();
    await this.#executable;
    return ["/lab/pentad.sh"];
  }

  /**
   * Puts deno and one bundled program into the shared directory; returns the command that runs it
   * on a host. A bundle starts in half the time, because system calls are slow on a lab host and
   * the sources are many files. The program looks for its Workers in its own directory, by the
   * names of their sources.
   */
  async program(entry: string, workers: readonly string[] = []): Promise<readonly string[]> {
    const known = this.#programs.get(entry);
    if (known !== undefined) return known;
    const deno = `${this.share}/deno`;
    await Deno.lstat(deno).catch(() => Deno.copyFile(Deno.execPath(), deno));
    const bundle = `${entry.replace(/^.*\//, "").replace(/\.ts$/, "")}.js`;
    await this.#bundle(entry, bundle);
    for (const worker of workers) await this.#bundle(worker, worker.replace(/^.*\//, ""));
    const environment = ["DENO_DIR=/tmp/deno", "DENO_NO_UPDATE_CHECK=1", "NO_COLOR=1"];
    const run = ["/lab/deno", "run", "-A", "--no-lock", "--no-config", "--unstable-net"];
    const command = ["env", ...environment, ...run, `/lab/${bundle}`];
    this.#programs.set(entry, command);
    return command;
  }

  /** Powers all hosts off and removes everything. */
  async close(): Promise<void> {
    for (const host of this.hosts) await host.cut();
    await this.network.close();
    await Deno.remove(this.folder, { recursive: true });
    await this.#reaper?.stdin.close();
  }

  /**
   * Starts a process that closes the lab if this one ends first, even by SIGKILL: the kernel then
   * closes their pipe. Like the hosts, it has left this process's group and its tree, which Ctrl-C
   * and the test runner kill.
   */
  async #startReaper(): Promise<void> {
    const close = [Deno.execPath(), "run", "-A", "--no-check", `${HERE}close_main.ts`, this.folder];
    this.#reaper = new Deno.Command("setsid", {
      args: ["--fork", "sh", "-c", REAPER, this.folder, ...close],
      stdin: "piped",
      stdout: "null",
      stderr: "null",
    }).spawn();
    await this.#reaper.status;
  }

  async #bundle(entry: string, name: string): Promise<void> {
    const output = `${this.share}/${name}`;
    // deno bundle generates different code for other file extensions, so the file is renamed
    // afterwards.
    const made = `${output}.js`;
    await must(Deno.execPath(), ...["bundle", "--platform", "deno", "--quiet", "-o", made, entry]);
    const beside = (worker: string) => worker.replace(/^.*\//, "./");
    await Deno.writeTextFile(made, relocateWorkers(await Deno.readTextFile(made), beside));
    await Deno.rename(made, output);
  }

  async #build(saved: Saved, options: LabOptions): Promise<void> {
    const { diskBytes = DISK_BYTES, systemd = [], installDisks } = options;
    const kernel = options.kernel ?? (provideChosenKernel() ?? INSTALLED_KERNEL).command;
    await Deno.writeTextFile(`${this.folder}/lab.json`, JSON.stringify(saved));
    await Deno.mkdir(`${this.share}/keys`, { recursive: true });
    for (const script of SCRIPTS) {
      await Deno.copyFile(`${HERE}${script}`, `${this.share}/${script}`);
    }
    for (const number of systemd) await Deno.writeTextFile(`${this.share}/h${number}.systemd`, "");
    const key = `${this.share}/keys/lab`;
    await must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "lab", "-f", key);
    await this.network.build();
    const hosts = this.hosts.slice(0, options.hosts - (options.spares ?? 0));
    for (const host of hosts) await host.make(diskBytes, kernel);
    await installDisks?.(this);
    await Promise.all(hosts.map((host) => host.boot()));
  }
}
