/**
 * Records which shared disks each node's SCSI registration was removed from. The storage core
 * reports these removals, and while the node is in state `fence`, they prove that it can no longer
 * write to those disks. A node that is heard from again may have registered again, so its records
 * are dropped.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { ManagerStatus } from "../files/manager_status.ts";

/** Tracks which nodes were removed from which shared disks. */
export class Ejections {
  /** For each node, the UUIDs of the disks from which it was removed. */
  readonly #disks = new Map<NodeId, ReadonlySet<string>>();
  /**
   * Nodes that another member has locked out of all the shared disks to which it has access.
   */
  readonly #all = new Set<NodeId>();

  /**
   * Records the shared disks from which a node was locked out. `disks` is null if another member
   * has locked it out of all the shared disks to which that member has access; the individual disks
   * are reported in separate calls.
   */
  add(node: NodeId, disks: readonly string[] | null): void {
    if (disks === null) this.#all.add(node);
    else this.#disks.set(node, new Set([...this.#disks.get(node) ?? [], ...disks]));
  }

  /** Forgets which disks a node was removed from, because it may have registered on them again. */
  forget(node: NodeId): void {
    this.#disks.delete(node);
    this.#all.delete(node);
  }

  /** Forgets the removals from shared disks for every node that is not in state `fence`. */
  keepFenced(status: ManagerStatus): void {
    for (const node of [...this.#disks.keys(), ...this.#all]) {
      if (status.nodes.get(node)?.state !== "fence") this.forget(node);
    }
  }

  /**
   * True if the node can no longer write to any of the shared disks in `luns`; an empty list stands
   * for all disks.
   */
  covers(node: NodeId, luns: readonly string[]): boolean {
    // Check each disk in `luns` individually. It is not enough that some member has removed the
    // node from all the disks that it can access, because that member might not have access to
    // every listed disk.
    if (luns.length > 0) return luns.every((uuid) => this.#disks.get(node)?.has(uuid) === true);
    return this.#all.has(node);
  }
}
