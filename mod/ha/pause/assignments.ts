/**
 * A paused resource may resume only if no other node can have run it in the meantime. The newest
 * decision does not show that, because the resource may have been given away and back. So this
 * follows every version of the decisions, and knows since when each resource has been this node's.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { ServiceEntry } from "../files/manager_status.ts";

/** In these states, the manager waits for this node's report or for a proof of its death. */
const KEPT_STATES: readonly string[] = ["started", "fence", "request_stop", "relocate"];

type Decisions = Pick<HaFiles, "status" | "statusVersion" | "mode" | "out">;

/** Knows which resources have been assigned to this node without a break. */
export class Assignments {
  readonly #self: NodeId;
  /** For each resource of this node, the version of the decisions that began its assignment. */
  #since = new Map<ResourceId, number>();
  #version = 0;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Called after each change of the tree. `isSnapshot`: the changes in between were skipped. */
  onApplied({ status, statusVersion, mode, out }: Decisions, isSnapshot: boolean): void {
    const before = isSnapshot && statusVersion !== this.#version ? null : this.#since;
    this.#since = new Map();
    this.#version = statusVersion;

    // In these cases somebody else is free to start the resources, whatever their entries say.
    if (status.nodes.get(this.#self)?.state === "dead") return;
    if (mode === "disarmed" || out.size > 0) return;

    for (const [id, entry] of status.services) {
      if (this.#isOwn(entry)) this.#since.set(id, before?.get(id) ?? statusVersion);
    }
  }

  /** True if the resource has been this node's from that version up to the one applied now. */
  isKeptSince(id: ResourceId, version: number): boolean {
    return (this.#since.get(id) ?? Infinity) <= version;
  }

  #isOwn({ node, state, live, transfer }: ServiceEntry): boolean {
    const isMigrating = live !== undefined || transfer !== undefined;
    return node === this.#self && KEPT_STATES.includes(state) && !isMigrating;
  }
}
