/** Hosts with systemd on one switch, each with a disk that outlives its boots. @module */
import { must, until } from "../../scripts/lab/shell.ts";
import { Namespaces } from "./namespaces.ts";
import { OWN_DISK, type Ran, SystemdHost } from "./systemd_host.ts";

/** Only so that a command that hangs ends with a clear message. */
const COMMAND_LIMIT_S = 900;
const VARIABLES = ["LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"];

export interface RackOptions {
  readonly names: readonly string[];
  /** The hosts' files; by default those of this machine. */
  readonly root?: string;
  readonly isRouted?: boolean;
  readonly diskGib?: number | undefined;
}

/** The caller must close it. */
export class Rack {
  /** In memory, so that a flush does not wait for this machine's other work. */
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-rack-", dir: "/dev/shm" });
  /** All hosts see this folder as /given. */
  readonly given = `${this.folder}/given`;
  readonly network: Namespaces;
  readonly #options: RackOptions;
  readonly #hosts = new Map<string, SystemdHost>();

  private constructor(options: RackOptions, network: Namespaces) {
    this.#options = options;
    this.network = network;
    Deno.mkdirSync(this.given);
  }

  static async make(options: RackOptions): Promise<Rack> {
    const rack = new Rack(options, await Namespaces.make(options.names.length, options.isRouted));
    for (const name of options.names) await rack.wipe(name);
    return rack;
  }

  /** Gives a host that is off an empty disk. */
  async wipe(name: string): Promise<void> {
    const { diskGib = 4 } = this.#options;
    const inodes = `-N${12_500 * diskGib}`;
    await must("mkfs.ext4", "-qF", "-m0", "-Jsize=16", inodes, this.#image(name), `${diskGib}G`);
  }

  address(name: string): string {
    return this.network.address(this.#port(name));
  }

  /** Returns an address in the hosts' network that none of them has. */
  spareAddress(number: number): string {
    return this.network.address(200 + number);
  }

  /** Returns the words that run a program of this machine in a host's network. */
  enterNetwork(name: string): readonly string[] {
    return this.network.prefix(this.#port(name));
  }

  isOn(name: string): boolean {
    return this.#hosts.has(name);
  }

  host(name: string): SystemdHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`${name} is switched off`);
    return host;
  }

  run(name: string, script: string, limitS = COMMAND_LIMIT_S): Promise<Ran> {
    return this.host(name).run(...VARIABLES, "timeout", "-v", `${limitS}`, "sh", "-ec", script);
  }

  /** Runs a script that must succeed; returns its output. */
  async must(name: string, script: string, limitS?: number): Promise<string> {
    const { code, out, err } = await this.run(name, script, limitS);
    if (code !== 0) throw new Error(`${name}# ${script}\nexit ${code}: ${out}\n${err}`.trim());
    return out;
  }

  /** `prepare`: shell lines that run on the host before systemd. */
  async boot(name: string, prepare = "", root = this.#options.root ?? "/"): Promise<void> {
    const { names } = this.#options;
    const hosts = names.map((each) => `${this.address(each)} ${each}`).join("\n");
    await this.network.renew(this.#port(name));
    const host = await SystemdHost.make({
      given: this.given,
      root,
      disk: this.#image(name),
      network: this.network.prefix(this.#port(name)),
      prepare: `hostname ${name}; echo ${name} > /etc/hostname
        echo '127.0.0.1 localhost\n${hosts}' > /etc/hosts
        cat /proc/sys/kernel/random/uuid > /dev/.boot
        mount --bind /dev/.boot /proc/sys/kernel/random/boot_id
        [ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger
        ${prepare}`,
    });
    this.#hosts.set(name, host);
  }

  /** Loses all unflushed writes, also those to `mounts`: further images, by mount point. */
  async cutPower(name: string, mounts: Readonly<Record<string, string>> = {}): Promise<void> {
    const host = this.host(name);
    this.#hosts.delete(name);
    host.freeze();
    await this.network.plug(this.#port(name), false);
    for (const [path, image] of Object.entries({ ...mounts, [OWN_DISK]: this.#image(name) })) {
      await host.dropUnflushed(path, image);
    }
    await host.close();
    await until(`${name} releases its disk`, 60, async () => {
      return await must("losetup", "--associated", this.#image(name)) === "";
    });
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#hosts.values()].map((host) => host.close()));
    this.#hosts.clear();
    await this.network.close();
    Deno.removeSync(this.folder, { recursive: true });
  }

  #port(name: string): number {
    return this.#options.names.indexOf(name);
  }

  #image(name: string): string {
    return `${this.folder}/${name}.img`;
  }
}
