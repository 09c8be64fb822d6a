/**
 * A host with a real container engine, in a mount namespace of its own, on which the tasks of the
 * compose recipe and the real driver run. A directory that two such hosts mount stands for the disk.
 *
 * The engine is this machine's podman, or one of Debian 13 with that system's /usr and /etc, in a
 * network namespace.
 *
 * @module
 */
import assert from "node:assert/strict";
import { HostJobs, lookAtHost } from "../../../mod/daemon/protect/host_jobs.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import type { Asking } from "../../../mod/operations/calls.ts";
import type { Cluster, Stepping } from "../../../mod/operations/operation.ts";
import type { HostJob, Script } from "../../../mod/operations/protect/host_calls.ts";
import type { Task } from "../../../mod/operations/protect/task.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { ContainerEngine } from "../../support/container_engine.ts";
import { provideDebianRoot } from "../../twin/bed/debian_root.ts";
import { AgentNode } from "../agent_world.ts";
import { asScript } from "../../daemon/protect/as_script.ts";

/** Nothing renews it, and it must outlast a test on a busy machine. */
const LEASE_MS = 3_600_000;
const SET_UP = `mount -t tmpfs -o size=4g none /var/lib; mkdir -p "$1"; mount --bind "$2" "$1"`;
const PACKAGES =
  "docker.io docker-cli docker-compose podman podman-compose runc busybox-static aardvark-dns ca-certificates";
/** Takes the root, the path of deno, and the programs to remove. */
const ENTER_DEBIAN = `ip link set lo up
mount -t tmpfs none /run
touch /run/deno; mount --bind "$2" /run/deno
for each in etc opt usr; do
  mkdir /run/$each.upper /run/$each.work
  mount -t overlay -o "lowerdir=$1/$each,upperdir=/run/$each.upper,workdir=/run/$each.work" none /$each
done
[ -e "$2" ] || { install -D /dev/null "$2"; mount --bind /run/deno "$2"; }
mount -t tmpfs none /var/cache
mount --make-rshared /var/lib
cd /usr; rm $3`;
/** Each daemon takes the name of its control group, and its settings. */
const DOCKERD = `echo "$2" >/run/daemon.json
exec dockerd --config-file /run/daemon.json --iptables=false --bridge=none \\
  --cgroup-parent="/$1" --default-ulimit nofile=1024:1024 >/run/engine.log 2>&1`;
const PODMAN = {
  daemon: `echo "$2" >/etc/containers/containers.conf
printf '[storage]\\ndriver="vfs"\\nrunroot="/run/containers/storage"\\ngraphroot="/var/lib/containers/storage"\\n' \\
  >/etc/containers/storage.conf
mkdir /run/podman
exec podman system service --time 0 >/run/engine.log 2>&1`,
  settings: `containers.default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
engine = { cgroup_manager = "cgroupfs", runtime = "runc", lock_type = "file" }
network.firewall_driver = "none"`,
  functions: `export PODMAN_IGNORE_CGROUPSV1_WARNING=1
docker() { podman "$@"; }; compose() { podman compose "$@" >&2; }`,
  ready: "test -S /run/podman/podman.sock",
};
const DOCKER = {
  daemon: DOCKERD,
  removed: "bin/podman bin/podman-compose",
  functions: `compose() { docker-compose "$@" >&2; }`,
  ready: "docker info",
};
const ENGINES = {
  "docker": { ...DOCKER, settings: '{"storage-driver": "vfs"}' },
  "docker with containerd's store": {
    ...DOCKER,
    settings: '{"storage-driver": "native", "features": {"containerd-snapshotter": true}}',
  },
  "podman with Docker Compose": { ...PODMAN, removed: "bin/docker sbin/dockerd" },
  "podman-compose": {
    ...PODMAN,
    removed: "bin/docker sbin/dockerd bin/docker-compose libexec/docker/cli-plugins/docker-compose",
  },
};
export type DebianEngine = keyof typeof ENGINES;

export class ComposeHost {
  readonly name: string;
  readonly node: AgentNode;
  readonly #engine: typeof ENGINES[DebianEngine] | undefined;
  readonly #holder: Deno.ChildProcess;
  readonly #prefix: readonly string[];
  readonly #path: string;
  readonly #jobs = new HostJobs();
  readonly #podman: ContainerEngine | null;
  #daemon: Deno.ChildProcess | null = null;

  constructor(name: string, engine?: DebianEngine) {
    this.#engine = engine && ENGINES[engine];
    this.#podman = engine ? null : new ContainerEngine();
    this.name = name;
    const spaces = engine === undefined ? ["--mount"] : ["--mount", "--net"];
    const args = [...spaces, "sh", "-c", "echo; exec cat"];
    this.#holder = new Deno.Command("unshare", { args, stdin: "piped", stdout: "piped" }).spawn();
    this.#prefix = ["nsenter", `--target=${this.#holder.pid}`, ...spaces, `--wdns=${Deno.cwd()}`];
    this.node = new AgentNode(this.#prefix, "/nonexistent");
    this.#path = `${runPaths(this.node.folder).standIns}:/usr/sbin:/usr/bin`;
  }

  /** Mounts the directory `disk` at `root`, and starts the engine and the node. */
  async open(root: string, disk: string): Promise<void> {
    const reader = this.#holder.stdout.getReader();
    await reader.read();
    await reader.cancel();
    await this.sh(SET_UP, root, disk);
    await this.#podman?.open();
    this.#podman?.install(this.node.folder);
    if (this.#engine) await this.#startEngine(this.#engine);
    this.node.boot(LEASE_MS);
  }

  async #startEngine(
    { removed, daemon, settings, ready }: typeof ENGINES[DebianEngine],
  ): Promise<void> {
    await this.sh(
      ENTER_DEBIAN,
      await provideDebianRoot(PACKAGES, "engines"),
      Deno.execPath(),
      removed,
    );
    const [program = "", ...args] = [
      ...this.#prefix,
      "sh",
      "-c",
      daemon,
      "sh",
      this.#group,
      settings,
    ];
    this.#daemon = new Deno.Command(program, { args, env: { PATH: this.#path } }).spawn();
    await until("the engine answers", 120, () => this.sh(ready).then(() => true, () => false));
  }

  get #group(): string {
    return `pentad-docker-${this.#holder.pid}`;
  }

  /** Runs a script, in which `docker` and `compose` are this host's. Throws if it fails. */
  async sh(script: string, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await lookAtHost(
      this.#inside({ script: `${(this.#engine ?? DOCKER).functions}\n${script}`, args }),
    );
    assert.equal(code, 0, `${script}: ${err}`);
    return out.trim();
  }

  #inside<Given extends Script>(given: Given): Given {
    const args = [...this.#prefix, "sh", "-euc", given.script, "sh", ...given.args];
    return { ...given, script: 'exec "$@"', args, env: { ...given.env, PATH: this.#path } };
  }

  /** Takes a step of an operation, and answers its calls. */
  async answer<Result extends object>(step: Stepping<Result>): Promise<Result> {
    if (!(Symbol.iterator in step)) return step;
    const asking = step as Asking<Result>;
    for (let next = asking.next();;) {
      if (next.done) return next.value;
      const { name, args: [given] } = next.value ?? { name: "", args: [] };
      const job = given as HostJob;
      const script = this.#inside({ ...asScript(job), name: job.name });
      next = asking.next(
        await (name === "runOnHost" ? this.#jobs.run(script) : lookAtHost(script)),
      );
    }
  }

  async take(tasks: readonly Task[], cluster: Cluster, how: "run" | "undo" = "run"): Promise<void> {
    for (const task of tasks) {
      const step = () => task[how]?.(cluster, { mayHaveServed: true }) ?? { isDone: true };
      while ("wait" in await this.answer(step() as ReturnType<Task["run"]>));
    }
  }

  async close(): Promise<void> {
    try {
      await this.sh('all=$(docker ps --all --quiet); [ -z "$all" ] || docker rm --force $all');
    } finally {
      this.#daemon?.kill();
      await this.#daemon?.status;
      await this.node.close();
      await this.#holder.stdin.close();
      await this.#holder.status;
      await this.#podman?.close();
      const script = 'find /sys/fs/cgroup/"$1" /sys/fs/cgroup/*/"$1" -depth -type d -delete';
      if (this.#engine) await lookAtHost({ script, args: [this.#group] });
    }
  }
}
