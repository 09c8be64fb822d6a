/**
 * Stops a node in an orderly way, and lets it leave the cluster. Before a node leaves, its
 * resources move to other nodes. The cluster hears nothing from a former member, so resources that
 * were still assigned to it could not start elsewhere until an administrator confirmed that it is
 * dead.
 *
 * @module
 */
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import type { MembershipNode } from "../../api/node/membership_node.ts";
import { addCommand } from "../../operations/files/commands.ts";
import { predates } from "../../base/build/build.ts";
import { nameOf, voters } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { awaitsShutdown } from "../../base/problem/running_faults.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { timingOf } from "../../base/timing.ts";
import { busyOn, type HaView } from "../../ha/mod.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { type NodeRuntime, SOLE_OWNER_SINCE } from "../../runtime/mod.ts";
import type { ShutdownHow } from "../../base/cluster/shutdown.ts";
import { releaseRecords } from "../copies/record_requests.ts";
import type { ReplicatedDisks } from "../copies/service.ts";
import type { ReplicatedDatabases } from "../databases/service.ts";
import { mustNotBeNeeded, releaseCopies } from "../members/records.ts";
import { forgetKeys } from "../members/remove_ssh_keys.ts";
import type { NodeRequests } from "../requests.ts";
import { editFile, inText } from "../members/edit_tree_file.ts";
import { readNextVersion } from "./next_version.ts";
import { completeOwnRemoval } from "./own_removal.ts";

/**
 * How long resources may take to move away; a resource that hangs while stopping has a timeout of
 * its own. This is shorter than the client's 60 s timeout, so that the client still receives the
 * names of the resources that did not move.
 */
const MOVE_LIMIT_MS = 50_000;
/** Maximum number of resources that an error message names. */
const NAMED_MAX = 3;

/** How long an orderly stop waits for resources to stop, or to move away first. */
const SHUTDOWN_LIMIT_MS = 600_000;
const SHUTDOWN_LOOK_MS = 5000;

/** True while a resource here takes the time to stop that its own units are allowed. */
export function isStoppingSlowly({ node, self }: NodeRuntime): boolean {
  return awaitsShutdown(busyOn(node.ha.view(), self));
}

/**
 * Stops all resources here, hands over the manager lock and the leadership, and leaves a
 * clean-shutdown marker.
 */
export function drain(runtime: NodeRuntime, how: ShutdownHow = "stop"): Promise<void> {
  return new Promise((resolve, reject) => {
    let end = performance.now() + SHUTDOWN_LIMIT_MS;
    const timer = setInterval(() => {
      if (isStoppingSlowly(runtime)) end = performance.now() + SHUTDOWN_LIMIT_MS;
      if (performance.now() < end) return;
      clearInterval(timer);
      reject(new ProblemError("node.timeout", whatStays(runtime.node.ha.view(), runtime.self)));
    }, SHUTDOWN_LOOK_MS);
    runtime.onDrained(() => {
      clearInterval(timer);
      resolve();
    });
    runtime.request({ request: "ha.shutdown", tag: "api:shutdown", how });
  });
}

/** Lets the other nodes' copies go on without this node, while it still votes. Never rejects. */
export async function leaveData(
  { runtime, copies, databases }: {
    readonly runtime: NodeRuntime;
    readonly copies: ReplicatedDisks;
    readonly databases: ReplicatedDatabases;
  },
  how: ShutdownHow,
): Promise<void> {
  if (how === "restart" && await passesOnOwnership(runtime)) return;

  await Promise.all([
    releaseRecords(copies.records.store),
    releaseRecords(databases.store),
    how === "restart" ? null : databases.leave(),
  ]);
}

/**
 * True if this node is a sole owner, and its next daemon can go on as one. The node then keeps its data,
 * because after a release, writes would wait for a majority if the peer were lost during the restart.
 */
async function passesOnOwnership({ node }: NodeRuntime): Promise<boolean> {
  if (!node.ha.isSoleOwner) return false;
  const version = await readNextVersion();
  return version !== null && !predates(version, SOLE_OWNER_SINCE);
}

/**
 * Prepares a node for its daemon to exit. Returns true if the resources keep running because
 * another daemon starts immediately. Such a restart is announced, which prolongs the lease.
 * Nothing is stopped, and no clean-shutdown marker is written, because it would be false. If no new
 * daemon starts, the keeper stops the resources when that lease expires. A leader hands over the
 * leadership first, so that no election is needed.
 */
export async function goInOrder(node: GoingNode, how: ShutdownHow): Promise<boolean> {
  const { runtime, membership } = node;
  if (how !== "restart" || (isEmpty(runtime) && !runtime.node.ha.view().listsGuests)) {
    await drain(runtime, how);
    return false;
  }
  await new Promise<void>((resolve) => runtime.announceRestart(resolve));
  if (runtime.hasEnded || runtime.node.config.view().leader !== runtime.self) return true;
  await membership.transferLead(null).catch((error) => {
    // If no other node can become the leader, restart anyway.
    if (!(error instanceof ProblemError)) throw error;
  });
  return true;
}

/** The parts of a running member that {@link goInOrder} needs. */
interface GoingNode {
  readonly runtime: NodeRuntime;
  readonly membership: MembershipNode;
}

/**
 * Withdraws the HA commands that a failed attempt to leave the cluster has issued. Returns what an
 * administrator still has to do, or "" if there is nothing to do.
 */
export type Stay = () => Promise<string>;

/**
 * The rollback function ({@link Stay}) for an attempt to leave the cluster that has issued no HA
 * commands: it has nothing to withdraw.
 */
function stays(): Promise<string> {
  return Promise.resolve("");
}

/**
 * True if this node may leave without asking the cluster: the other members removed it, or an
 * administrator confirms that they did (`isOut`). The cluster key should be renewed after a
 * removal, and then no member talks to this node any more. If it had to ask, it could neither leave
 * nor join again.
 */
function mayJustGo({ node }: NodeRuntime, isOut: boolean): boolean {
  const { removed, quorate } = node.config.view();
  return removed || (isOut && !quorate);
}

/**
 * Checks that the node can leave the cluster before anything is stopped, then moves its resources
 * away.
 */
export async function readyToLeave(
  runtime: NodeRuntime,
  member: NodeRequests,
  isOut: boolean,
): Promise<Stay> {
  const { spec, self } = runtime;
  await quorumOrTimeout(runtime);
  const [first, second] = voters(spec);
  if (second === undefined && first?.id === self) {
    throw new ProblemError("join.last-member", `"${nameOf(spec, self)}" is the last voter`);
  }
  if (mayJustGo(runtime, isOut)) return stays;
  mustBeLetGo(runtime, "no resource was stopped");
  mustNotBeNeeded({ runtime }, nameOf(spec, self));
  return await evacuate(runtime, member);
}

/** Ends the membership. The caller must stop the runtime afterwards, whatever the outcome. */
export async function leaveCluster(
  runtime: NodeRuntime,
  member: NodeRequests,
  isOut: boolean,
): Promise<void> {
  const { self } = runtime;
  await drain(runtime).catch((error) => {
    throw error instanceof ProblemError ? new ProblemError("join.held", error.problem.why) : error;
  });
  // A node that was already removed need not request its removal, and would get no answer.
  if (mayJustGo(runtime, isOut)) return;

  const release = () => releaseCopies({ runtime, member }, nameOf(runtime.spec, self));
  await completeOwnRemoval({
    async request() {
      await forgetKeys({ runtime, member }, self);
      await member.changeSpec({ change: "remove", node: self }, release);
    },
    awaitContact: () => quorumOrTimeout(runtime),
    isRemoved: () => runtime.node.config.view().removed,
  });
}

/**
 * Refuses to leave the cluster unless it has a majority now and would still have one without this
 * node. Otherwise the removal could not be committed. `soFar` says what has happened to the resources.
 */
function mustBeLetGo({ spec, self, node, board }: NodeRuntime, soFar: string): void {
  if (!node.config.view().quorate) {
    const why = `this node cannot be removed without a quorum; ${soFar}`;
    const removed = "if the others removed this node while it was away, run pentad leave --removed";
    throw new ProblemError("config.no-quorum", `${why}; ${removed}`);
  }
  const stay = voters(spec).filter(({ id }) => id !== self);
  const online = stay.filter(({ id }) => board.view?.online.includes(id) === true).length;
  const needed = Math.floor(stay.length / 2) + 1;
  if (online >= needed) return;
  const why = `without this node, the cluster needs ${needed} voters online, but has ${online}`;
  throw new ProblemError("config.unsafe-membership", why);
}

/**
 * Waits until this node hears from a majority, but no longer than it takes for a silent peer to
 * count as dead. A node that has just started has not heard from any peer yet, and a member has no
 * quorum during an election.
 */
async function quorumOrTimeout({ node, spec }: NodeRuntime): Promise<void> {
  const { deadMs, beatMs } = timingOf(spec.profile);
  const waits = () => !node.config.view().quorate && !node.config.view().removed;
  for (const end = performance.now() + deadMs; waits() && performance.now() < end;) {
    await pause(beatMs / 2);
  }
}

/** Appends to an error the steps that an administrator still has to take. */
export function withRest(error: unknown, rest: string): unknown {
  if (rest === "" || !(error instanceof ProblemError)) return error;
  const { code, why } = error.problem;
  return new ProblemError(code, `${why}; ${rest}`, { cause: error });
}

/**
 * Moves all resources away if any other node can take them. Throws `join.held` if a resource stays,
 * because no other node may run it or because it does not stop.
 */
async function evacuate(runtime: NodeRuntime, member: NodeRequests): Promise<Stay> {
  if (isEmpty(runtime)) return stays;
  // Resources can move only to a node that is online and not in maintenance. If there is none, this
  // node may still leave, provided that all of its resources are meant to be stopped.
  const view = runtime.node.ha.view();
  const { nodes } = view;
  const fit = nodes.some(({ node, state, maintenance }) =>
    node !== runtime.self && state === "online" && !maintenance
  );
  const maintained = nodes.some(({ node, maintenance }) => node === runtime.self && maintenance);
  if (!fit) {
    const held = busyOn(view, runtime.self).filter(({ wanted }) => wanted === "started");
    if (held.length === 0) return stays;
    // Refuse to leave: the resources that are still assigned to this node could not start elsewhere
    // afterwards until an administrator confirmed that it is dead.
    const ids = held.map(({ id }) => id).join(", ");
    const why = `no node can take over ${ids}: every other node is offline or in maintenance`;
    throw new ProblemError("join.held", why);
  }
  const name = nameOf(runtime.spec, runtime.self);
  const order = (to: "on" | "off") => {
    const edit = inText((text) => addCommand(text, `maintenance ${name} ${to}`));
    return editFile({ runtime, member }, { path: COMMANDS_FILE, edit, reason: "leave" });
  };
  const back =
    `"${name}" is still in maintenance; to end that, run pentad node maintenance ${name} off`;
  const stay: Stay = maintained ? stays : () => order("off").then(() => "", () => back);
  await order("on");
  try {
    await emptied(runtime);
    // Moving the resources took time, so check again whether a majority remains.
    await quorumOrTimeout(runtime);
    mustBeLetGo(runtime, "its resources have already moved away");
  } catch (error) {
    throw withRest(error, await stay());
  }
  return stay;
}

async function emptied(runtime: NodeRuntime): Promise<void> {
  for (const end = performance.now() + MOVE_LIMIT_MS; !isEmpty(runtime);) {
    if (performance.now() > end) {
      throw new ProblemError("join.held", whatStays(runtime.node.ha.view(), runtime.self));
    }
    await pause(timingOf(runtime.spec.profile).beatMs / 2);
  }
}

/** Names the resources that are still on a node, each with the reason. */
export function whatStays(view: Pick<HaView, "resources">, self: NodeId): string {
  const stay = busyOn(view, self).map(({ id, reason }) => reason.includes(id) ? reason : id);
  return firstOf(stay, NAMED_MAX, "; ") || "resources are still stopping";
}

function isEmpty({ node, self }: NodeRuntime): boolean {
  return busyOn(node.ha.view(), self).length === 0;
}
