/**
 * An administrator who gives the witness vote of a two-node cluster to another disk, or removes the
 * witness, whatever else happens in the meantime. The change is first requested in one step, which
 * must be refused, then step by step as the daemon does it, and retried until it succeeds.
 *
 * @module
 */
import type { Millis } from "../../../../mod/base/time.ts";
import type { NodeRuntime } from "../../../../mod/runtime/mod.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";

/**
 * A command to make the disk with this index the witness or, if the index is null, to remove the
 * witness.
 */
export interface WitnessMove {
  readonly at: Millis;
  readonly disk: number | null;
}

export class WitnessMoves {
  readonly #cluster: SimCluster;
  #wanted: string | null | undefined;
  #tags = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Sets the desired witness and starts the change. */
  order({ disk }: WitnessMove): void {
    this.#wanted = disk === null ? null : this.#cluster.disks[disk]?.uuid ?? null;
    this.nudge();
  }

  /** Continues the witness change. Called periodically. */
  nudge(): void {
    const wanted = this.#wanted;
    // Rotate requests among the nodes that accept writes: a real administrator would not look for
    // the leader first.
    const found = this.#cluster.nodes.filter(({ runtime }) =>
      runtime?.board.position?.writable === true
    );
    const runtime = found[this.#tags % Math.max(1, found.length)]?.runtime;
    if (wanted === undefined || !runtime) return;
    const now = runtime.spec.witness?.disk ?? null;
    if (now === wanted) return;
    this.#ask(runtime, wanted);
    // A witness cannot be replaced in one step, so remove the old one first.
    if (now !== null && wanted !== null) this.#ask(runtime, null);
  }

  #ask(runtime: NodeRuntime, disk: string | null): void {
    const change = { change: "witness", disk } as const;
    runtime.request({ request: "config.change-spec", tag: `witness:${++this.#tags}`, change });
  }

  /** Names a node that does not use the desired witness yet; null if all nodes do. */
  unrest(): string | null {
    const wanted = this.#wanted;
    if (wanted === undefined) return null;
    const other = this.#cluster.nodes.find(({ runtime }) =>
      (runtime?.spec.witness?.disk ?? null) !== wanted
    );
    return other === undefined ? null : `${other.name} does not use the witness ${wanted}`;
  }
}
