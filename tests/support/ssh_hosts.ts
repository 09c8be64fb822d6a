/**
 * Hosts that each have an sshd, a home for root and host keys, in a network namespace and a mount
 * namespace of their own. Needs root, OpenSSH's server and client, and what {@link Namespaces}
 * needs.
 *
 * @module
 */
import { pause } from "./local_cluster.ts";
import { type Ran, ran } from "../../scripts/lab/shell.ts";
import { Namespaces, namespacesMissing } from "./namespaces.ts";
import { fingerprint, letIn, type SshRoots } from "./ssh_roots.ts";

const SSHD = "/usr/sbin/sshd";

/** Describes the requirements of {@link SshHosts} that this host lacks; null if there are none. */
export async function sshHostsMissing(): Promise<string | null> {
  for (const program of [SSHD, "/usr/bin/ssh", "/usr/bin/ssh-keygen", "/usr/bin/rsync"]) {
    if (await Deno.stat(program).catch(() => null) === null) return `no ${program}`;
  }
  return await namespacesMissing();
}

interface Host {
  readonly holder: Deno.ChildProcess;
  readonly folder: string;
}

/** The caller must close it, after the daemons on the hosts have exited. */
export class SshHosts implements SshRoots {
  readonly #network: Namespaces;
  readonly #folder = Deno.makeTempDirSync({ prefix: "pentad-ssh-" });
  readonly #hosts: Host[] = [];

  readonly #own: boolean;

  private constructor(network: Namespaces, own: boolean) {
    this.#network = network;
    this.#own = own;
  }

  /** With `own`, each host has its own copy-on-write view of the system's folders. */
  static async make(count: number, { own = false } = {}): Promise<SshHosts> {
    const hosts = new SshHosts(await Namespaces.make(count), own);
    try {
      for (let at = 0; at < count; at++) await hosts.#add(at);
    } catch (error) {
      await hosts.close();
      throw error;
    }
    return hosts;
  }

  address(at: number): string {
    return this.#network.address(at);
  }

  /** Root's home on that host. */
  home(at: number): string {
    return `${this.#host(at).folder}/home`;
  }

  /** The host's root directory, as seen by this process. */
  root(at: number): string {
    return `/proc/${this.#host(at).holder.pid}/root`;
  }

  /** Ids of the processes that run on that host. */
  pids(at: number): number[] {
    const spaceOf = (pid: number | string) => {
      try {
        return Deno.readLinkSync(`/proc/${pid}/ns/net`);
      } catch {
        return null;
      }
    };
    const space = spaceOf(this.#host(at).holder.pid);
    return [...Deno.readDirSync("/proc")].filter(({ name }) =>
      /^\d+$/.test(name) && space !== null && spaceOf(name) === space
    ).map(({ name }) => Number(name));
  }

  /** Command prefix that runs a command on that host. */
  prefix(at: number): readonly string[] {
    const pid = this.#host(at).holder.pid;
    const environment = ["env", `HOME=${this.home(at)}`, `DENO_DIR=${cacheOf()}`];
    return [...this.#network.prefix(at), `--mount=/proc/${pid}/ns/mnt`, ...environment];
  }

  /** The fingerprint that `ssh-keygen -l` prints on that host. */
  fingerprint(at: number): Promise<string> {
    return fingerprint(this, at);
  }

  /** Installs the public key of one host's root on another host, like ssh-copy-id. */
  async letIn(who: number, where: number): Promise<void> {
    await letIn(this, who, where);
  }

  async shell(at: number, script: string): Promise<Ran> {
    return await ran([...this.prefix(at), "sh", "-c", script]);
  }

  /** Runs a program on that host. */
  async run(at: number, words: readonly string[]): Promise<Deno.CommandOutput> {
    const [program = "", ...args] = [...this.prefix(at), ...words];
    return await new Deno.Command(program, { args, stdin: "null" }).output();
  }

  async isolate(at: number): Promise<void> {
    await this.#network.isolate(at);
  }

  /** Drops the datagrams that this host sends, as a firewall that opens only TCP ports does. */
  async mute(at: number): Promise<void> {
    await this.#network.mute(at);
  }

  async heal(): Promise<void> {
    await this.#network.heal();
  }

  async close(): Promise<void> {
    for (const [at, { holder }] of this.#hosts.entries()) {
      // This includes sessions whose client was killed: without a network, they would never notice.
      for (const pid of this.pids(at)) tryKill(pid);
      tryKill(holder.pid);
      await holder.status;
    }
    await this.#network.close();
    await Deno.remove(this.#folder, { recursive: true });
  }

  async #add(at: number): Promise<void> {
    const folder = `${this.#folder}/${at}`;
    Deno.mkdirSync(`${folder}/home/.ssh`, { recursive: true, mode: 0o700 });
    Deno.mkdirSync(`${folder}/ssh`, { mode: 0o755 });
    Deno.chmodSync(this.#folder, 0o755);
    const key = `${folder}/ssh/ssh_host_ed25519_key`;
    await output("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key);
    const passwd = Deno.readTextFileSync("/etc/passwd").replace(
      /^root:.*$/m,
      `root:x:0:0:root:${folder}/home:/bin/sh`,
    );
    Deno.writeTextFileSync(`${folder}/passwd`, passwd);
    Deno.writeTextFileSync(`${folder}/ssh/sshd_config`, settings(folder));
    const script = [
      ...(this.#own ? OWN_FOLDERS.map((path) => overlay(folder, path)) : []),
      // A new host has nothing of what pentad has unpacked on this machine.
      ...(this.#own ? ["rm -rf /var/cache/pentad"] : []),
      "mount -t tmpfs tmpfs /run",
      "mkdir -p /run/sshd",
      `mount --bind ${folder}/passwd /etc/passwd`,
      `mount --bind ${folder}/ssh /etc/ssh`,
      `${SSHD} -E ${folder}/sshd.log`,
      `: > ${folder}/ready`,
      "exec sleep infinity",
    ].join(" && ");
    const [program = "", ...rest] = this.#network.prefix(at);
    const own = ["unshare", "--mount", "--propagation", "private", "sh", "-c", script];
    const holder = new Deno.Command(program, { args: [...rest, ...own], stdin: "null" }).spawn();
    this.#hosts.push({ holder, folder });
    for (let tries = 0; await Deno.stat(`${folder}/ready`).catch(() => null) === null; tries++) {
      if (tries > 400) throw new Error(`The host ${at} does not come up`);
      await pause(25);
    }
  }

  #host(at: number): Host {
    const host = this.#hosts[at];
    if (host === undefined) throw new Error(`There is no host ${at}`);
    return host;
  }
}

/** Folders that an installation, or a daemon next to it, writes to. */
const OWN_FOLDERS = ["/etc", "/opt", "/usr", "/var"];

/** Mounts an overlay: the folder shows its present content, and writes go elsewhere. */
function overlay(folder: string, path: string): string {
  const [upper, work] = ["upper", "work"].map((name) => `${folder}/${name}${path}`);
  const layers = `lowerdir=${path},upperdir=${upper},workdir=${work}`;
  return `mkdir -p ${upper} ${work} && mount -t overlay overlay -o ${layers} ${path}`;
}

function settings(folder: string): string {
  return [
    "HostKey /etc/ssh/ssh_host_ed25519_key",
    `PidFile ${folder}/sshd.pid`,
    "PermitRootLogin prohibit-password",
    "PasswordAuthentication no",
    "UsePAM no",
    // Everything here is below a temporary folder that all users may write to.
    "StrictModes no",
    "",
  ].join("\n");
}

/** This user's Deno cache: with only their own homes, the hosts would download everything again. */
function cacheOf(): string {
  return Deno.env.get("DENO_DIR") ?? `${Deno.env.get("HOME") ?? "/root"}/.cache/deno`;
}

async function output(program: string, ...args: readonly string[]): Promise<string> {
  const result = await new Deno.Command(program, { args: [...args], stdin: "null" }).output();
  if (result.success) return new TextDecoder().decode(result.stdout);
  throw new Error(`${program}: ${new TextDecoder().decode(result.stderr)}`);
}

function tryKill(pid: number): void {
  try {
    Deno.kill(pid, "SIGKILL");
  } catch {
    // It has already exited.
  }
}
