/** What the services that manage disk copies and databases know about the other nodes. @module */
import type { OwnableRecord } from "../../base/replication/sole_owner.ts";
import type { NodeId } from "../../base/id.ts";
import type { Fact, MemberState } from "../../streams.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";

export class Peers {
  readonly #runtime: TreeParts["runtime"];
  readonly #states = new Map<NodeId, MemberState>();

  constructor({ runtime }: Pick<TreeParts, "runtime">) {
    this.#runtime = runtime;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact === "heartbeat.member") this.#states.set(fact.health.node, fact.health.state);
  }

  /** True if a record has a sole owner that is down, so its list of current copies may be outdated. */
  lacksOwner({ sole }: OwnableRecord): boolean {
    return sole !== undefined && !this.isAlive(sole.node);
  }

  /**
   * True if the named node is a cluster member and is not known to be DOWN.
   */
  isAlive(name: string): boolean {
    const { spec, self } = this.#runtime;
    const member = spec.members.find((each) => each.name === name);
    return member !== undefined &&
      (member.id === self || this.#states.get(member.id as NodeId) !== "down");
  }
}
