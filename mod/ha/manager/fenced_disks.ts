/**
 * Records which shared disks each node's registration was removed from. The storage core reports
 * these removals, and they count as a storage proof while the node is in `fence`. A node that is
 * heard from again may have registered again, so its records are dropped.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { ManagerStatus } from "../files/manager_status.ts";

/** Tracks which nodes were removed from which shared disks. */
export class Ejections {
  /** For each node, the UUIDs of the disks from which it was removed. */
  readonly #disks = new Map<NodeId, ReadonlySet<string>>();
  /** Nodes that some member has removed from all of that member's disks. */
  readonly #all = new Set<NodeId>();

  /**
   * Records the disks from which a node was removed. `disks` is null if a member has removed the
   * node from all of that member's disks; other calls name these disks.
   */
  add(node: NodeId, disks: readonly string[] | null): void {
    if (disks === null) this.#all.add(node);
    else this.#disks.set(node, new Set([...this.#disks.get(node) ?? [], ...disks]));
  }

  /** Drops the records of a node, which may have registered again. */
  forget(node: NodeId): void {
    this.#disks.delete(node);
    this.#all.delete(node);
  }

  /** Drops the records of all nodes that are not in `fence`. */
  keepFenced(status: ManagerStatus): void {
    for (const node of [...this.#disks.keys(), ...this.#all]) {
      if (status.nodes.get(node)?.state !== "fence") this.forget(node);
    }
  }

  /**
   * True if the node can no longer write to any of these disks; an empty list stands for all disks.
   */
  covers(node: NodeId, luns: readonly string[]): boolean {
    // Do not use `#all` for named disks: the member that has removed the node from all of its own
    // disks may lack one of these.
    if (luns.length > 0) return luns.every((uuid) => this.#disks.get(node)?.has(uuid) === true);
    return this.#all.has(node);
  }
}
