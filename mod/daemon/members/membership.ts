/** Members and leadership: turns the API's requests into requests to the node. @module */
import { buildName, FIRST_RELEASE, THIS_BUILD } from "../../base/build/build.ts";
import type {
  AddressChange,
  ForceAnswer,
  ForceRequest,
  HostNeed,
  MemberRow,
  MembershipNode,
  ReaddressRequest,
  ReplaceRequest,
} from "../../api/node/membership_node.ts";
import { assert } from "../../base/assert.ts";
import { toHex } from "../../base/codec/bytes.ts";
import { type Member as ClusterMember, nameOf } from "../../base/cluster/cluster.ts";
import { type NodeId, requestId } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type ProfileName, profileSteps, timingOf } from "../../base/timing.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { MemberAddressBook } from "./addresses.ts";
import { forgetKeys } from "./remove_ssh_keys.ts";
import type { NodeRequests } from "../requests.ts";
import { forgetFormerCopies, mustNotBeNeeded, noteElectable, releaseCopies } from "./records.ts";
import { renameMember } from "./rename.ts";
import { needsOfSuccessor, passCopiesOn } from "./successor.ts";

/** Carries out the API's requests about members and leadership on a running node. */
export class Membership implements MembershipNode {
  readonly #runtime: NodeRuntime;
  readonly #member: NodeRequests;
  readonly #addresses: Pick<MemberAddressBook, "change">;
  readonly #servesProxmox: boolean;

  constructor(
    runtime: NodeRuntime,
    member: NodeRequests,
    { addresses, servesProxmox }: {
      readonly addresses: Pick<MemberAddressBook, "change">;
      readonly servesProxmox: boolean;
    },
  ) {
    this.#servesProxmox = servesProxmox;
    this.#runtime = runtime;
    this.#member = member;
    this.#addresses = addresses;
  }

  rename(name: string, to: string): Promise<void> {
    const parts = {
      runtime: this.#runtime,
      member: this.#member,
      servesProxmox: this.#servesProxmox,
    };
    return renameMember(parts, name, to);
  }

  readdress(ask: ReaddressRequest | null): Promise<AddressChange> {
    return this.#addresses.change(ask);
  }

  members(): { readonly leader: string | null; readonly members: readonly MemberRow[] } {
    const { spec } = this.#runtime;
    const { leader } = this.#runtime.node.config.view();
    return {
      leader: leader === null ? null : nameOf(spec, leader),
      members: spec.members.map((member) => this.#row(member)),
    };
  }

  async promote(name: string): Promise<void> {
    const node = this.#member.idOf(name);
    const { spec } = this.#runtime;
    if (spec.members.some(({ id, role }) => id === node && role === "voter")) return;
    await this.#member.changeSpec({ change: "promote", node });
  }

  async removeMember(name: string): Promise<void> {
    const node = this.#member.idOf(name);
    const parts = { runtime: this.#runtime, member: this.#member };
    mustNotBeNeeded(parts, name);
    await this.#remove(name, node, () => releaseCopies(parts, name));
  }

  async replaceMember(request: ReplaceRequest): Promise<readonly HostNeed[]> {
    const { name, commit } = request;
    const parts = { runtime: this.#runtime, member: this.#member };
    await this.#member.barrier();
    const needs = needsOfSuccessor(parts, request);
    if (!commit) return needs;
    const dead = this.#runtime.spec.members.find((each) => each.name === name);
    if (dead === undefined) await passCopiesOn(parts, request);
    else await this.#remove(name, dead.id, () => passCopiesOn(parts, request));
    return needs;
  }

  /** `settleCopies` runs before each attempt to remove the member, and throws to refuse it. */
  async #remove(name: string, node: NodeId, settleCopies: () => Promise<void>): Promise<void> {
    this.#mustBeIdle(name, node);
    // Hand over the leadership first, because removing the leader would force an election. If no
    // other node can take over, the removed node leads until its removal is committed.
    if (this.#runtime.node.config.view().leader === node) {
      await this.transferLead(null).catch((error) => {
        if (!(error instanceof ProblemError)) throw error;
      });
    }
    await forgetKeys({ runtime: this.#runtime, member: this.#member }, node);
    // Before each attempt to remove the node, check that the manager has not placed a resource on
    // it in the meantime. After the removal, that resource could not start elsewhere until an
    // administrator confirmed that the node is dead.
    await this.#member.changeSpec({ change: "remove", node }, async () => {
      // Catch up with committed changes, but ignore a failure: without a majority, removing the
      // member will fail too, and report the reason.
      await this.#member.barrier().catch(() => {});
      this.#mustBeIdle(name, node);
      await settleCopies();
    });
  }

  /** Refuses to remove a member that has resources, unless it is known to be dead. */
  #mustBeIdle(name: string, node: NodeId): void {
    const { resources, nodes } = this.#runtime.node.ha.view();
    const dead = nodes.some((each) => each.node === node && each.state === "dead");
    // An instance in `error` is known not to run, and its record goes with the member.
    const busy = perNode(resources).filter(({ node: at, state, instances }) =>
      at === node && state !== "stopped" && !(instances && state === "error")
    );
    if (busy.length === 0 || dead) return;
    const ids = busy.map(({ id }) => id).join(", ");
    throw new ProblemError("config.member-in-use", `"${name}" still has ${ids}`);
  }

  async changeProfile(wanted: ProfileName): Promise<void> {
    for (const profile of profileSteps(this.#runtime.spec.profile, wanted)) {
      // deno-lint-ignore no-await-in-loop -- one step after the other
      await this.#member.changeSpec({ change: "profile", profile }, () => {
        this.#mustAllFollow();
        return Promise.resolve();
      });
      // deno-lint-ignore no-await-in-loop
      if (profile !== wanted) await pause(timingOf(profile).deadMs);
    }
  }

  /**
   * Throws unless all members are online and run a version that can switch to a timing profile with
   * shorter leases at runtime.
   */
  #mustAllFollow(): void {
    const { spec, board, node } = this.#runtime;
    for (const { node: id, isUpgraded } of node.heartbeat.view().peers) {
      const state = board.members.get(id)?.state ?? "unknown";
      if (state === "online" && isUpgraded) continue;
      const fault = state === "online" ? `runs pentad ${buildName(FIRST_RELEASE)}` : `is ${state}`;
      throw new ProblemError("heartbeat.profile-refused", `"${nameOf(spec, id)}" ${fault}`);
    }
  }

  async transferLead(name: string | null): Promise<string> {
    const to = name === null ? null : this.#member.idOf(name);
    const fact = await this.#member.ask((tag) => ({ request: "config.transfer", tag, to }));
    assert(fact.fact === "config.outcome", "A leadership transfer returns an outcome");
    const { outcome } = fact;
    if (!outcome.ok) throw new ProblemError(outcome.problem.code, outcome.problem.why);
    const { leader } = this.#runtime.node.config.view();
    return name ?? nameOf(this.#runtime.spec, leader ?? this.#runtime.self);
  }

  async forceSingle({ commit, author, reason }: ForceRequest): Promise<ForceAnswer> {
    const { spec, self } = this.#runtime;
    const consent = commit ? "force-single, accept-risk=data-loss" : "force-single";
    const ask = {
      commit,
      id: requestId(toHex(randomBytes(8))),
      author: `${author}@${nameOf(spec, self)}`,
      reason: reason === "" ? consent : `${consent}: ${reason}`,
      time: Math.floor(Date.now() / 1000),
    };
    const fact = await this.#member.ask((tag) => ({ request: "config.force-single", tag, ask }));
    assert(fact.fact === "config.forced", "A request to continue alone returns a report");
    const { problem, report, index } = fact;
    if (problem !== null) throw new ProblemError(problem.code, problem.why);
    if (index !== null) {
      const parts = { runtime: this.#runtime, member: this.#member };
      if (!fact.isWitnessed) await noteElectable(parts, spec);
      await forgetFormerCopies(parts).catch((error) => {
        // The node does continue alone. The next ticket repeats this before any machine can join.
        if (!(error instanceof ProblemError)) throw error;
      });
    }
    return { done: index !== null, report };
  }

  #row({ id, name, role }: ClusterMember): MemberRow {
    const { self, board, node } = this.#runtime;
    const view = node.config.view();
    const leads = view.leader === self;
    const peer = view.peers.find((each) => each.node === id);
    const heard = node.heartbeat.view().peers.find((each) => each.node === id);
    const build = id === self ? THIS_BUILD : heard?.build;
    const state = id === self ? "online" : board.members.get(id)?.state ?? "unknown";
    return {
      ...{ name, id, self: id === self, role, leader: view.leader === id },
      state,
      lag: !leads ? null : id === self ? 0 : peer?.lag ?? null,
      note: noteOf(peer, role, state === "online"),
      ...(build && { version: buildName(build) }),
    };
  }
}

type Peer = ReturnType<NodeRuntime["node"]["config"]["view"]>["peers"][number];

function noteOf(peer: Peer | undefined, role: ClusterMember["role"], isOnline: boolean): string {
  if (peer?.diverged) return "differs from its peers";
  if (peer?.snapshot) return `receiving a snapshot, ${peer.snapshot.chunks} chunks so far`;
  const { catchUp } = peer ?? {};
  if (!catchUp) return "";
  if (catchUp.ready && role === "learner" && !isOnline) {
    return "waiting for its heartbeats; pentad check names a blocked port";
  }
  if (catchUp.ready) return role === "learner" ? "ready to vote" : "";
  return catchUp.slow ? "too slow to vote" : `catching up, round ${catchUp.round}`;
}
