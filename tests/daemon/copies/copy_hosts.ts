/**
 * Two hosts with a btrfs file system and an sshd each, and a record that they share in place of the
 * cluster's. Needs root, btrfs in this kernel, btrfs-progs, loop devices, and what {@link SshHosts}
 * needs.
 */
import { sshTo } from "../../../mod/daemon/copies/scheduled/transfer.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";
import { CopyPair, type Name, NAMES } from "./copy_pair.ts";

const SIZE = "200M";
const TOP = "/mnt";
const LIMIT_SECONDS = 60;

/**
 * Describes the prerequisites of {@link CopyHosts} that this host lacks; null if there are none.
 */
export async function copyHostsMissing(): Promise<string | null> {
  const systems = await Deno.readTextFile("/proc/filesystems");
  if (!/\tbtrfs\n/.test(systems)) return "the kernel has no btrfs";
  if (await Deno.stat("/usr/sbin/mkfs.btrfs").catch(() => null) === null) return "no btrfs-progs";
  return await sshHostsMissing();
}

export class CopyHosts extends CopyPair {
  readonly #hosts: SshHosts;
  readonly #folder: string;

  private constructor(hosts: SshHosts, folder: string) {
    super(`${TOP}/shop`, {
      here: (name) => [...hosts.prefix(NAMES.indexOf(name)), "sh", "-c"],
      there: (name, port) => sshTo(hosts.address(NAMES.indexOf(name)), port),
    });
    this.#hosts = hosts;
    this.#folder = folder;
  }

  static async make(): Promise<CopyHosts> {
    const folder = await Deno.makeTempDir({ prefix: "pentad-btrfs-" });
    const hosts = new CopyHosts(await SshHosts.make(NAMES.length), folder);
    for (const [at, name] of NAMES.entries()) {
      const image = `${folder}/${name}`;
      await hosts.must(
        name,
        `truncate -s ${SIZE} ${image}; mkfs.btrfs -q ${image}; mount -o loop ${image} ${TOP}`,
      );
      const other = 1 - at;
      await hosts.#hosts.letIn(at, other);
      await hosts.must(
        name,
        `ssh-keyscan ${hosts.#hosts.address(other)} > ~/.ssh/known_hosts 2> /dev/null`,
      );
    }
    return hosts;
  }

  async close(): Promise<void> {
    await this.endKeepers();
    for (const name of NAMES) await this.run(name, `umount ${TOP}`);
    await this.#hosts.close();
    await Deno.remove(this.#folder, { recursive: true });
  }

  shellOn(name: Name): readonly string[] {
    return [...this.#hosts.prefix(NAMES.indexOf(name)), "sh", "-c"];
  }

  async run(name: Name, script: string): Promise<{ readonly code: number; readonly text: string }> {
    const { code, out, err } = await this.#hosts.shell(NAMES.indexOf(name), script);
    return { code, text: `${out}${err}`.trim() };
  }

  async must(name: Name, script: string): Promise<string> {
    const { code, text } = await this.run(name, script);
    if (code !== 0) throw new Error(`${name}: ${script}: ${text}`);
    return text;
  }

  /** Kills the program that sends a snapshot from a node, as soon as it is running. */
  async endSender(name: Name): Promise<void> {
    await until("a snapshot is sent", LIMIT_SECONDS, () => {
      const sender = this.#hosts.pids(NAMES.indexOf(name)).find((pid) =>
        /^btrfs\0send\0/.test(commandLine(pid))
      );
      if (sender !== undefined) Deno.kill(sender, "SIGKILL");
      return sender !== undefined;
    });
  }
}

function commandLine(pid: number): string {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/cmdline`);
  } catch {
    return "";
  }
}
