/**
 * Complete nodes on this machine, like those of `pentad demo`, with more ways to connect them and
 * to inject faults. Benchmarks and tests/daemon use them.
 *
 * @module
 */
import type { WitnessState } from "../../mod/api/node/storage_node.ts";
import type { ProfileName } from "../../mod/base/timing.ts";
import { LocalCluster as Cluster } from "../../mod/demo/local_cluster.ts";
import {
  type CliResult,
  LocalNode as Node,
  type LocalNodeOptions,
  type NodePlace,
  type PentadCommand,
  settingsAt,
} from "../../mod/demo/local_node.ts";
import { commandLine } from "../../mod/demo/processes.ts";
import { freeFolder } from "../../mod/host/linux/fuse/mount_point.ts";
import type { Namespaces } from "./namespaces.ts";
import { pentad } from "./pentad_command.ts";
import { setUp } from "./set_up.ts";

export { pause } from "../../mod/host/linux/process/process_tracker.ts";

const DECODER = new TextDecoder();

/** Options of a local cluster. */
export interface LocalClusterOptions {
  readonly names: readonly string[];
  /** Whether the nodes share a LUN (a file). */
  readonly disk: boolean;
  /** Number of additional LUNs, which no node uses yet; default 0. */
  readonly spareDisks?: number;
  /** `process` replaces the watchdog device on hosts without one. */
  readonly watchdog: "process" | "none";
  /** Runs each node in its own network namespace; default: all on loopback, each behind a cable. */
  readonly network?: Pick<Namespaces, "address" | "prefix"> & Partial<Pick<Namespaces, "second">>;
  /** Gives the nodes a second link; needs `network`. */
  readonly secondLink?: boolean;
  /**
   * Connects the nodes directly, without cables: nothing can be cut, and this process forwards
   * nothing.
   */
  readonly direct?: boolean;
  /** Each node mounts the tree at `pve` in its folder; needs root and /dev/fuse. */
  readonly mount?: boolean;
  /** Settings that all nodes have in addition to, or instead of, the usual ones. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** The pentad that the nodes run; default: the one under test. */
  readonly command?: PentadCommand;
  /** Has no effect: each daemon's output always goes to its node's folder. */
  readonly verbose?: boolean;
}

/** One node, which can also run in a network namespace. */
export class LocalNode extends Node {
  /** Command prefix that runs the daemon in its namespace. */
  readonly #prefix: readonly string[];

  constructor(options: LocalNodeOptions, prefix: readonly string[] = []) {
    super(options);
    this.#prefix = prefix;
  }

  protected override get daemonCommand(): PentadCommand {
    const [program, ...words] = [...this.#prefix, ...super.daemonCommand];
    return [program ?? "", ...words];
  }

  /** Asking forty times a second takes a tenth of a core. This delays a wait by at most a tenth. */
  protected override pauseAfter(waitedMs: number): number {
    return Math.max(super.pauseAfter(waitedMs), Math.min(250, waitedMs / 10));
  }

  /** The API answers before a member has read its database, so this waits for that too. */
  override async start(...flags: readonly string[]): Promise<void> {
    await super.start(...flags);
    await this.until(
      "the node has read its database",
      ({ cluster, node, failed }) => cluster === null || node?.boot !== "" || failed !== null,
    );
  }

  /** Runs a daemon that is expected to exit on its own. */
  async daemonOnce(): Promise<CliResult> {
    const [program, ...args] = super.daemonCommand;
    const { code, stdout, stderr } = await new Deno.Command(program, {
      args: [...args, "daemon", "--settings", this.settings],
      env: this.environment,
      stdin: "null",
    }).output();
    return { code, stdout: DECODER.decode(stdout), stderr: DECODER.decode(stderr) };
  }

  /** Where the node mounts the tree. */
  get mount(): string {
    return `${this.folder}/pve`;
  }

  /** Unmounts what a killed daemon left mounted. */
  async releaseMount(): Promise<void> {
    if (!Deno.readTextFileSync("/proc/self/mountinfo").includes(` ${this.mount} `)) return;
    await new Deno.Command("umount", { args: ["-f", "-l", this.mount] }).output();
  }

  /** Kills only the daemon; its keeper and resources keep running. */
  async crash(): Promise<void> {
    Deno.kill(this.pid, "SIGKILL");
    await this.ended();
  }

  /** Stops the daemon cleanly; throws if its exit code is not 0. */
  async stop(): Promise<void> {
    Deno.kill(this.pid, "SIGTERM");
    const code = await this.ended();
    if (code !== 0) throw new Error(`${this.name} ended with ${code}:\n${this.log()}`);
  }

  /**
   * Waits until `sleep SECONDS` runs on this node, and returns the IDs of its processes. A resource
   * that has just started is still a shell, and then has no command line for a moment.
   */
  async sleepers(seconds: string): Promise<readonly number[]> {
    const isSleeper = (pid: number) => commandLine(pid) === `sleep\0${seconds}\0`;
    await this.until(`sleep ${seconds} runs`, () => this.pids(seconds).some(isSleeper));
    return this.pids(seconds);
  }

  /** What the node knows about the witness. */
  async witness(): Promise<WitnessState> {
    return await (await this.api("GET", "/v1/storage/witness")).json();
  }
}

/** Several nodes, each with its own folder and cable, and a shared LUN if requested. */
export class LocalCluster extends Cluster<LocalNode> {
  constructor(options: LocalClusterOptions) {
    const luns = options.disk ? 1 + (options.spareDisks ?? 0) : 0;
    super({ names: options.names, luns, make: (place, at) => makeNode(place, at, options) });
  }

  /** Starts all nodes, forms a cluster of them and waits until all of them vote. */
  form(profile: ProfileName = "fast"): Promise<void> {
    return setUp(() => this.#form(profile));
  }

  async #form(profile: ProfileName): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    const disk = (node: LocalNode) => this.lun === null ? [] : ["--disk", node.disk];
    const first = profile === "quiet" ? "fast" : profile;
    await this.node(0).run("init", "local", "--profile", first, ...disk(this.node(0)));
    for (const node of this.nodes.slice(1)) {
      const ticket = await this.node(0).run("join", "ticket", "new");
      await node.run("join", "--ticket", ticket, ...disk(node));
      await node.until("it votes", (status) =>
        status.config.writable &&
        status.nodes.find((member) => member.self)?.role === "voter");
    }
    for (const node of this.nodes) {
      await node.until(
        "all are online",
        (status) =>
          status.quorate && status.nodes.length === this.nodes.length &&
          status.nodes.every((member) => member.state === "online"),
      );
    }
    if (profile === first) return;
    await this.node(0).run("heartbeat", "profile", profile, "--accept-risk", "false-alarms");
  }

  /** Shortens the wait for a proof of death with `standard` from 60 s to 20 s. */
  async turnOffPadding(): Promise<void> {
    await this.node(0).run("heartbeat", "padding", "off");
    for (const node of this.nodes) {
      await node.until("the padding is off", ({ nodes }) => {
        return nodes.every(({ padding }) => padding === false);
      });
    }
  }

  /** Kills all processes and removes all files. */
  async close(): Promise<void> {
    for (const node of this.nodes) {
      node.signal("SIGCONT");
      await node.powerCut();
      await node.releaseMount();
      // If temporary files are outside /tmp, the daemon has made the folder immutable.
      await freeFolder(node.mount);
      node.releaseGroups();
      node.hangUp();
      node.cable.close();
    }
    await Deno.remove(this.folder, { recursive: true });
  }
}

function makeNode(place: NodePlace, at: number, options: LocalClusterOptions): LocalNode {
  const { network, secondLink = false, direct = false, mount = false, watchdog } = options;
  const { name, folder } = place;
  const cabled = network === undefined && !direct;
  const here = network?.address(at) ?? place.here;
  const usual = settingsAt({ ...place, here, there: cabled ? place.there : here });
  const second = secondLink ? [`${network?.second?.(at)}:5404`] : [];
  const settings = {
    ...usual,
    links: [...usual.links, ...second],
    bind: { ...usual.bind, links: [...usual.bind.links, ...second] },
    watchdog,
    mount: mount ? `${folder}/pve` : "off",
    ...options.settings,
  };
  const { command = pentad() } = options;
  const node = new LocalNode({ name, folder, settings, command }, network?.prefix(at));
  if (cabled) node.connect(place);
  return node;
}
