/**
 * A host whose first process is this machine's own systemd, in separate namespaces and a control
 * group. It sees this machine's files, but its writes stay in memory. Unless it gets a network
 * namespace, its only network is a pair of virtual Ethernet devices that lead to each other. When
 * its first process exits, everything on it is killed.
 *
 * @module
 */
import { must } from "../../scripts/lab/shell.ts";
import { pause } from "./local_cluster.ts";

const SYSTEMD = "/lib/systemd/systemd";
/** Where cgroup v2 may be mounted: alone, or next to version 1. */
const GROUPS = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];
const DECODER = new TextDecoder();
/** How often to check whether the host is up, every 50 ms. */
const LOOKS = 1200;
/** Where a host that boots from an image sees the image's own file system. */
export const OWN_DISK = "/dev/.disk";
/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, on the directory $ARGV[0]. */
const SHUT_DOWN_EXT4 =
  'open(F, "<", $ARGV[0]) && ioctl(F, 0x8004587D, $f = pack("I", 2)) or die $!';

/** The devices that every container gets (systemd.io/CONTAINER_INTERFACE), and /dev/fuse. */
const DEVICES = [
  ...["null 1 3", "zero 1 5", "full 1 7", "random 1 8", "urandom 1 9", "tty 5 0"],
  "fuse 10 229",
];

/**
 * $1: the host's folder; $2: the folder that it shows as /given; $3: its root file system;
 * $4: the folder or image that keeps its writes, or ""; $5: its `prepare`. Mounting sys and proc/sys
 * read-only keeps systemd away from this machine's udev, sysctl and modules.
 */
const BOOT = `set -eu
here="$1" given="$2" lower="$3" disk="$4"
mkdir "$here/memory" "$here/root"
if [ -f "$disk" ]; then mount -o loop "$disk" "$here/memory"
elif [ -n "$disk" ]; then mount --bind "$disk" "$here/memory"
else mount -t tmpfs tmpfs "$here/memory"; fi
[ -d "$here/memory/upper" ] && is_new=false || is_new=true
mkdir -p "$here/memory/upper" "$here/memory/work"
mount -t overlay overlay -o "lowerdir=$lower,upperdir=$here/memory/upper,workdir=$here/memory/work" "$here/root"
cd "$here/root"
mkdir -p given old
mount --bind "$given" given
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,ro,bind proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
[ ! -f "$disk" ] || { mkdir .${OWN_DISK}; mount --bind "$here/memory" .${OWN_DISK}; }
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
while read -r name major minor; do mknod -m 666 "dev/$name" c "$major" "$minor"; done <<END
${DEVICES.join("\n")}
END
ln -s /proc/self/fd dev/fd
ln -s pts/ptmx dev/ptmx
if $is_new; then
  : > etc/fstab
  rm -rf etc/systemd/system/*.wants var/log/journal
  tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
fi
if ! ip link show eth0 > /dev/null 2>&1; then
  ip link set lo up
  ip link add eth0 type veth peer name eth1
  ip addr add 192.0.2.1/24 dev eth0
  ip link set eth0 up
  ip link set eth1 up
fi
pivot_root . old
umount -l /old
target=basic.target
eval "$5"
exec env -i container=test PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \\
  ${SYSTEMD} --unit=$target --log-target=journal --show-status=0 < /dev/null
`;

/** Enters the control group that becomes the root of the host's cgroup namespace. */
const ENTER = 'echo $$ > "$1/cgroup.procs"; shift; exec "$@"';

/**
 * Describes the requirements of {@link SystemdHost} that this machine lacks; null if there are
 * none.
 */
export async function systemdHostMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "not root";
  for (const path of [SYSTEMD, "/usr/bin/systemctl", "/usr/bin/nsenter", "/usr/bin/unshare"]) {
    if (await Deno.stat(path).catch(() => null) === null) return `no ${path}`;
  }
  if (groupsFolder() === null) return "no control groups of version 2";
  let host: SystemdHost | null = null;
  try {
    const given = Deno.makeTempDirSync({ prefix: "pentad-probe-" });
    try {
      host = await SystemdHost.make({ given });
    } finally {
      Deno.removeSync(given);
    }
    return null;
  } catch (error) {
    return `systemd does not begin in a namespace: ${error instanceof Error ? error.message : ""}`;
  } finally {
    await host?.close();
  }
}

function groupsFolder(): string | null {
  for (const folder of GROUPS) {
    try {
      Deno.statSync(`${folder}/cgroup.controllers`);
      return folder;
    } catch {
      // It is not mounted here.
    }
  }
  return null;
}

/** The parts of a host. */
export interface SystemdHostOptions {
  /** The folder that it shows as /given. */
  readonly given: string;
  /** Its files; by default those of this machine. */
  readonly root?: string;
  /** A folder on a tmpfs, or an ext4 image, that keeps its writes for the next boot. */
  readonly disk?: string;
  /** Shell lines that run on the host before systemd. They may set `target`, which it boots into. */
  readonly prepare?: string;
  /** Command prefix that enters the network namespace that becomes its network. */
  readonly network?: readonly string[];
}

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** The caller must close it. */
export class SystemdHost {
  /** True once its systemd has ended, as it does when the host reboots itself. */
  hasEnded = false;
  readonly #folder = Deno.makeTempDirSync({ prefix: "pentad-systemd-" });
  readonly #group: string;
  readonly #child: Deno.ChildProcess;
  readonly #ended: Promise<string>;
  #first = 0;

  private constructor(options: SystemdHostOptions) {
    const { given, root = "/", disk = "", network = [], prepare = "" } = options;
    const groups = groupsFolder();
    if (groups === null) throw new Error("There are no control groups of version 2");
    this.#group = `${groups}/pentad-systemd-${crypto.randomUUID().slice(0, 8)}`;
    Deno.mkdirSync(this.#group);
    const own = network.length === 0 ? ["--net"] : [];
    const spaces = [...own, "--mount", "--pid", "--cgroup", "--uts", "--ipc"];
    const how = ["--fork", "--kill-child", "--propagation", "private"];
    const command = ["sh", "-c", BOOT, "sh", this.#folder, given, root, disk, prepare];
    const boot = [...network, "unshare", ...spaces, ...how, ...command];
    this.#child = new Deno.Command("sh", {
      args: ["-c", ENTER, "sh", this.#group, ...boot],
      stdin: "null",
      stdout: "null",
      stderr: "piped",
    }).spawn();
    this.#child.status.then(() => this.hasEnded = true);
    this.#ended = new Response(this.#child.stderr).text();
  }

  /** Boots a host. */
  static async make(options: SystemdHostOptions): Promise<SystemdHost> {
    const host = new SystemdHost(options);
    try {
      await host.#boot();
    } catch (error) {
      await host.close();
      throw error;
    }
    return host;
  }

  /** The words before a command that runs on this host. */
  get prefix(): readonly [string, ...string[]] {
    const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    return ["nsenter", "--all", `--target=${this.#first}`, "env", "-i", path, "HOME=/root"];
  }

  /** Returns a command that runs on this host. */
  command(words: readonly string[], options: Deno.CommandOptions = {}): Deno.Command {
    const [program, ...args] = [...this.prefix, ...words];
    return new Deno.Command(program, { args, stdin: "null", ...options });
  }

  /** Returns the path by which this machine reaches a file of the host. */
  resolvePath(path: string): string {
    return `/proc/${this.#first}/root${path}`;
  }

  async run(...words: readonly string[]): Promise<Ran> {
    const { code, stdout, stderr } = await this.command(words).output();
    return { code, out: DECODER.decode(stdout).trim(), err: DECODER.decode(stderr) };
  }

  /** Connects another host's network to this one; both get new addresses: 192.0.2.1 and 192.0.2.2. */
  async connect(other: SystemdHost): Promise<void> {
    const ip = async (host: SystemdHost, ...args: string[]) => {
      const inside = [`--target=${host.#first}`, "--net", "ip", ...args];
      const { success, stderr } = await new Deno.Command("nsenter", { args: inside }).output();
      if (!success) throw new Error(`ip ${args.join(" ")}: ${DECODER.decode(stderr)}`);
    };
    for (const host of [this, other]) await ip(host, "link", "delete", "eth0");
    const end = ["netns", String(other.#first)];
    await ip(this, "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", ...end);
    for (const [at, host] of [this, other].entries()) {
      await ip(host, "address", "add", `192.0.2.${at + 1}/24`, "dev", "eth0");
      await ip(host, "link", "set", "eth0", "up");
    }
  }

  /** Runs a command that must succeed; returns its output. */
  async must(...words: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(...words);
    if (code !== 0) throw new Error(`${words.join(" ")} ended with ${code}: ${out}\n${err}`);
    return out;
  }

  /** Shuts the host down in order, and waits for the end of its systemd. */
  async shutDown(how: "poweroff" | "reboot"): Promise<void> {
    await this.run(
      "systemctl",
      "start",
      "--no-block",
      "--job-mode=replace-irreversibly",
      `${how}.target`,
    );
    await this.#child.status;
  }

  /** Stops all processes where they are; only a power cut may follow. */
  freeze(): void {
    Deno.writeTextFileSync(`${this.#group}/cgroup.freeze`, "1");
  }

  /** Discards what is not yet on the ext4 `image`. Does nothing unless that is mounted at `path`. */
  async dropUnflushed(path: string, image: string): Promise<void> {
    const place = this.resolvePath(path);
    const backing = await must("stat", "--format=%Hd:%Ld", place)
      .then((device) => Deno.readTextFile(`/sys/dev/block/${device.trim()}/loop/backing_file`))
      .catch(() => "");
    // The kernel omits the start of the path once the host has left this machine's mounts behind.
    const name = image.split("/").slice(-2).join("/");
    if (backing.trim().endsWith(`/${name}`)) await must("perl", "-e", SHUT_DOWN_EXT4, place);
  }

  /** Kills everything that runs on this host at once, as a power cut does. */
  async powerCut(): Promise<void> {
    try {
      this.#child.kill("SIGKILL");
    } catch {
      // It has already exited.
    }
    await this.#child.status;
    await this.#ended;
  }

  async close(): Promise<void> {
    await this.powerCut();
    while (!removeGroup(this.#group)) await pause(20);
    await Deno.remove(this.#folder, { recursive: true });
  }

  async #boot(): Promise<void> {
    const ended = this.#ended.then((text) => {
      throw new Error(text.trim());
    });
    ended.catch(() => {});
    const up = async () => {
      for (let look = 0; look < LOOKS; look++, await pause(50)) {
        this.#first = childOf(this.#child.pid);
        if (this.#first === 0) continue;
        const { out } = await this.run("systemctl", "is-system-running");
        if (out === "running" || out === "degraded") return;
      }
      throw new Error("It does not come up");
    };
    await Promise.race([ended, up()]);
  }
}

/** The only child of a process; 0 if there is none. */
function childOf(pid: number): number {
  try {
    return Number(Deno.readTextFileSync(`/proc/${pid}/task/${pid}/children`).trim());
  } catch {
    return 0;
  }
}

/** Removes a control group and those below it; returns false while it still has processes. */
function removeGroup(folder: string): boolean {
  try {
    for (const { name, isDirectory } of Deno.readDirSync(folder)) {
      if (isDirectory && !removeGroup(`${folder}/${name}`)) return false;
    }
    Deno.removeSync(folder);
    return true;
  } catch (error) {
    return error instanceof Deno.errors.NotFound;
  }
}
