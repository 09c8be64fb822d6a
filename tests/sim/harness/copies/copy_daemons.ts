/** Connects a replicated disk to its hosts: their programs, and each daemon that they start. @module */
import type { ReplicatedDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Fact } from "../../../../mod/streams.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { copyPrograms } from "./commands.ts";
import { CopyDaemon, type ReportCode } from "./copy_daemon.ts";
import { DISK, type SimReplicatedDisk } from "./replicated_disk.ts";

/** What {@link CopyDaemons} needs from the run. */
export interface CopyDaemonsParts {
  readonly disk: SimReplicatedDisk;
  readonly say: (host: string, text: string) => void;
  readonly onReport: (node: SimNode, code: ReportCode) => void;
}

export class CopyDaemons {
  /** The class for hosts that have another version installed. */
  otherBuild = CopyDaemon;
  readonly #cluster: SimCluster;
  readonly #parts: CopyDaemonsParts;
  readonly #newest = new Map<SimNode, { readonly life: number; readonly daemon: CopyDaemon }>();

  constructor(cluster: SimCluster, parts: CopyDaemonsParts) {
    this.#cluster = cluster;
    this.#parts = parts;
    for (const { host } of cluster.nodes) {
      for (const [name, program] of copyPrograms(cluster.world, parts.disk, host.index)) {
        host.processes.programs.set(name, program);
      }
    }
  }

  /** Returns the part of the node's newest daemon that manages the copies, once it is ready. */
  find(node: SimNode): CopyDaemon | undefined {
    const known = this.#newest.get(node);
    return known?.life === node.host.lives ? known.daemon : undefined;
  }

  /** Returns the newest record that any running daemon has. */
  record(): ReplicatedDisk | null {
    const known = [...this.#newest].filter(([{ runtime }]) => runtime !== null)
      .map(([, { daemon }]) => daemon.read(DISK));
    return known.toSorted((a, b) => b.version - a.version)[0]?.disk ?? null;
  }

  onFact(node: SimNode, fact: Fact): void {
    const { world } = this.#cluster;
    const { disk, say, onReport } = this.#parts;
    const { runtime, host, name } = node;
    if (runtime === null || host.daemon === null) return;

    if (this.find(node) === undefined) {
      const daemon = new (node.build === null ? CopyDaemon : this.otherBuild)({
        world,
        node,
        runtime,
        incarnation: host.daemon,
        prng: world.prng(`copies ${name} ${host.lives}`),
        disk,
        say: (text) => say(name, `copies ${text}`),
        onReport: (code) => onReport(node, code),
      });
      this.#newest.set(node, { life: host.lives, daemon });
    }
    this.find(node)?.onFact(fact);
  }
}
