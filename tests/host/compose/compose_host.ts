/**
 * A host with a real container engine, in a mount namespace of its own, on which the tasks of the
 * compose recipe and the real driver run. A directory that two such hosts mount stands for the disk.
 *
 * The engine is podman. With PENTAD_DOCKER, a directory that has docker, dockerd, containerd and
 * docker-compose, it is docker, in a network namespace.
 *
 * @module
 */
import assert from "node:assert/strict";
import { HostJobs, lookAtHost } from "../../../mod/daemon/protect/host_jobs.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import type { Asking } from "../../../mod/operations/calls.ts";
import type { Cluster, Stepping } from "../../../mod/operations/operation.ts";
import type { Job, Script } from "../../../mod/operations/protect/host_calls.ts";
import type { Task } from "../../../mod/operations/protect/task.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { ContainerEngine } from "../../support/container_engine.ts";
import { AgentNode } from "../agent_world.ts";

export const DOCKER = Deno.env.get("PENTAD_DOCKER");

/** Nothing renews it, and it must outlast a test on a busy machine. */
const LEASE_MS = 3_600_000;
const SET_UP = `mount -t tmpfs -o size=4g none /var/lib; mkdir -p "$1"; mount --bind "$2" "$1"`;
const SET_UP_DOCKER = `ip link set lo up
for each in /run /opt; do mount -t tmpfs none $each; done
mount --make-rshared /var/lib`;
const DOCKERD = `echo "$2" >/run/daemon.json
exec dockerd --config-file /run/daemon.json --iptables=false --bridge=none \\
  --cgroup-parent="/$1" --default-ulimit nofile=1024:1024 >/run/dockerd.log 2>&1`;
const IMAGE_STORES = {
  classic: { "storage-driver": "vfs" },
  containerd: { "storage-driver": "native", features: { "containerd-snapshotter": true } },
};
const COMPOSE = `compose() { docker-compose "$@" >&2; }`;

export class ComposeHost {
  readonly name: string;
  readonly node: AgentNode;
  readonly #settings: string;
  readonly #holder: Deno.ChildProcess;
  readonly #prefix: readonly string[];
  readonly #path: string;
  readonly #jobs = new HostJobs();
  readonly #podman = DOCKER === undefined ? new ContainerEngine() : null;
  #dockerd: Deno.ChildProcess | null = null;

  constructor(name: string, store: keyof typeof IMAGE_STORES = "classic") {
    this.#settings = JSON.stringify(IMAGE_STORES[store]);
    this.name = name;
    const spaces = DOCKER === undefined ? ["--mount"] : ["--mount", "--net"];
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
    if (DOCKER !== undefined) await this.#startDocker(DOCKER);
    this.node.boot(LEASE_MS);
  }

  async #startDocker(tools: string): Promise<void> {
    const { standIns } = runPaths(this.node.folder);
    await this.sh('mkdir -p "$2"; ln -s "$1"/* "$2"; ln -s /bin/true "$2/podman"', tools, standIns);
    await this.sh(SET_UP_DOCKER);
    const [program = "", ...args] = [
      ...this.#prefix,
      "sh",
      "-c",
      DOCKERD,
      "sh",
      this.#group,
      this.#settings,
    ];
    this.#dockerd = new Deno.Command(program, { args, env: { PATH: this.#path } }).spawn();
    await until("dockerd answers", 120, () => this.sh("docker info").then(() => true, () => false));
  }

  get #group(): string {
    return `pentad-docker-${this.#holder.pid}`;
  }

  /** Runs a script, in which `docker` and `compose` are this host's. Throws if it fails. */
  async sh(script: string, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await lookAtHost(
      this.#inside({ script: `${COMPOSE}\n${script}`, args }),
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
      const script = this.#inside(given as Job);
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
      this.#dockerd?.kill();
      await this.#dockerd?.status;
      await this.node.close();
      await this.#holder.stdin.close();
      await this.#holder.status;
      await this.#podman?.close();
      const script = 'find /sys/fs/cgroup/"$1" /sys/fs/cgroup/*/"$1" -depth -type d -delete';
      if (DOCKER !== undefined) await lookAtHost({ script, args: [this.#group] });
    }
  }
}
