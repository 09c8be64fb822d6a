/**
 * Computes the manager's next decisions from the current ones, the wanted states and the nodes'
 * reports. A pure function; `manager.ts` writes its result as one transaction, which succeeds only
 * if the status that the plan started from is unchanged.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import { isPartial } from "../../base/cluster/death_proof.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { finish, inSlices, pause, type Sliced } from "../../base/slices.ts";
import { formatReason, type Reason, reason } from "../../base/reason.ts";
import type { DeathProof } from "../../streams.ts";
import { whyEvicted } from "../checks/moves.ts";
import { isVouchedFor, planNodes } from "./node_plan.ts";
import { Draft } from "./plan_state.ts";
import {
  afterFailure,
  afterInvalid,
  excludedAfter,
  sinceMended,
  triedAgain,
  unblamed,
} from "./failure_policy.ts";
import { adopt, found, strayOf } from "./discovery.ts";
import { isLeaseless } from "./eligibility.ts";
import { MACHINE_MOVES_MAX, ownerOf } from "../files/vm_definitions.ts";
import { frozenPlan, modeAfter, modeOrder, unsettled } from "./disarmed_plan.ts";
import { cold, sentOff, turnOf, withoutPast, wouldStop } from "./migration_plan.ts";
import {
  homeTarget,
  idleOrders,
  type Move,
  orderedMove,
  settled,
  stayed,
  unended,
  wantedMove,
} from "./moves.ts";
import { choose, isAnchored } from "./placement.ts";
import { mayOutlive, withCoverage } from "../ownership/coverage.ts";
import { sentWhileStopped, startOf } from "../ownership/leaving.ts";
import { recoverStopped } from "../ownership/stopped_guests.ts";
import {
  followedAway,
  isTransferredBy,
  liveIfPossible,
  mayStillGo,
  offlineTransfer,
  transferTurn,
  whyPostponed,
} from "../ownership/transfer_plan.ts";
import { followingGroup } from "../policy/group_moves.ts";
import { afterLeader } from "../instances/follower_moves.ts";
import { hasInstances, planInstances } from "../instances/plan.ts";
import { hasEndedOn, Proofs } from "./proofs.ts";
import { withoutStopOrders, withStopOrders } from "./stop_orders.ts";
import {
  inOrder,
  isGone,
  isWaiting,
  lacks,
  localOf,
  stillWaitsFor,
  stopsFor,
  stranded,
  waitsFor,
  waitsForFormer,
} from "../ordering/plan_order.ts";
import { decisionBytes, DECISIONS_BYTES_MAX, isUnread } from "../files/resources.ts";
import { type Resource, spoken, wantedNow } from "../files/resources.ts";
import { type Plan, remembered, type Situation, type Takeover } from "./plan_input.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import type { LocalState } from "../wire.ts";

/**
 * Computes the manager's next plan. If there is nothing to decide, the plan leaves
 * `ha/manager_status` unchanged.
 */
export function plan(situation: Situation): Plan {
  return finish(planInSlices(situation));
}

/**
 * Like {@link plan}, but yields periodically if there are many resources. Its input must not
 * change in the meantime.
 */
export function* planInSlices(situation: Situation): Sliced<Plan> {
  const planned = yield* planForMode(withoutStopOrders(situation));
  return withCoverage(withStopOrders(planned, situation), situation);
}

function* planForMode(situation: Situation): Sliced<Plan> {
  if (situation.mode === "disarmed") return frozenPlan(situation);
  const disarm = modeOrder(situation) === "disarm";
  const why = disarm ? unsettled(situation) : null;
  if (disarm && why === null) return frozenPlan(situation);
  const planner = new Planner(situation);
  if (why !== null) planner.say("HA stays armed", reason("ha.disarm-refused", { why }));
  pause();
  return yield* planner.plan();
}

/** The definition of a resource; undefined if there is none. */
type Wanted = Resource | undefined;

class Planner {
  readonly #situation: Situation;
  readonly #draft: Draft;
  readonly #said: { text: string; because: Reason }[] = [];
  readonly #takeovers: Takeover[] = [];
  /**
   * Counts the virtual machines whose definition this plan tries to move to another node, so that
   * their number can be limited.
   */
  #moved = 0;
  /** Number of bytes that are left in `ha/manager_status` for new resources. */
  #room: number;
  readonly #proofs: Proofs;

  constructor(situation: Situation) {
    this.#situation = remembered(situation);
    this.#room = DECISIONS_BYTES_MAX - decisionBytes(situation.status.services.keys());
    const nodes = planNodes(situation, (text, because) => this.#said.push({ text, because }));
    this.#draft = new Draft(
      situation.rules,
      nodes,
      situation.status.services,
      situation.sizes,
    );
    this.#proofs = new Proofs(this.#situation, nodes);
    // A node's load does not include resources that are assigned to it but not yet running, so
    // count these resources separately.
    for (const [id, { state, node, instances }] of situation.status.services) {
      if (instances !== undefined) this.#room -= instances.length * decisionBytes([id]);
      if (state !== "started" || node === null) continue;
      if (this.#local(id, node).state !== "running") this.#draft.place(node, id);
    }
  }

  *plan(): Sliced<Plan> {
    const { definitions, status, out } = this.#situation;
    const ids = new Set([...status.services.keys(), ...definitions.resources.keys()]);
    // Add already running resources to the plan before placing any others, because rules may forbid
    // other resources to share a node with them.
    adopt(this.#situation, this.#draft);
    yield* inSlices(inOrder(ids, this.#situation), (id) => this.#service(id));
    const { nodes, services } = this.#draft;
    for (const because of idleOrders(this.#situation)) this.say("command ignored", because);
    return {
      out: new Map([...out].filter(([id]) => !isVouchedFor(this.#situation, id))),
      status: { nodes, services: new Map(services) },
      mode: this.#modeAfter(nodes),
      said: this.#said,
      takeovers: this.#takeovers,
      eject: this.#proofs.eject,
      awaited: this.#proofs.awaited,
    };
  }

  say(text: string, because: Reason): void {
    this.#said.push({ text, because });
  }

  #modeAfter(nodes: Situation["status"]["nodes"]): Situation["mode"] {
    const { mode } = this.#situation;
    const next = modeAfter(mode, nodes);
    if (next !== mode) this.say("HA is armed", reason("ha.armed"));
    return next;
  }

  #instances(id: ResourceId): ServiceEntry | null {
    return planInstances({
      situation: this.#situation,
      draft: this.#draft,
      proofs: this.#proofs,
      say: (text, because) => this.say(text, because),
      reserve: () => (this.#room -= decisionBytes([id])) >= 0,
    }, id);
  }

  #service(id: ResourceId): void {
    if (hasInstances(this.#situation, id)) return this.#draft.set(id, this.#instances(id));
    const { definitions, status } = this.#situation;
    const resource = definitions.resources.get(id);
    const mended = sinceMended(this.#situation, this.#draft, status.services.get(id));
    const freed = mended && followingGroup(this.#situation, this.#draft, { id, entry: mended });
    const known = freed && settled(this.#situation, id, freed);
    if (known !== undefined) this.#draft.set(id, known);
    // This resource is missing from the damaged `ha/resources.cfg` and has no status entry either,
    // so it must have been removed before the file was damaged. Do not bring it back.
    if (known === undefined && definitions.missing.has(id)) return;
    if (known?.transfer !== undefined) return this.#draft.set(id, this.#transferring(id, known));
    if (isUnread(definitions, id) || resource?.wanted === "ignored") {
      // Leave an ignored or unreadable resource alone, but finish any live migration in progress:
      // stopping halfway could leave the virtual machine halted on both nodes.
      return known?.live === undefined ? undefined : this.#draft.set(id, this.#ended(id, known));
    }
    const old = known ?? this.#draft.get(id) ?? found(this.#situation, this.#draft, id);
    if (old === null) return;
    // If `ha/manager_status` is full, a new resource must wait until old entries are deleted.
    if (known === undefined && (this.#room -= decisionBytes([id])) < 0) {
      return this.#draft.set(id, null);
    }
    if (known === undefined && old.why !== null) this.#say(id, old, old.why);
    const next = this.#next(id, old, resource);
    if (next === null) this.say(`${spoken(id)}: forgotten`, wantedNow(id, resource));
    this.#draft.set(id, next === null ? null : withoutPast(old, next));
  }

  #transferring(id: ResourceId, old: ServiceEntry): ServiceEntry {
    const ask = { id, old, proofs: this.#proofs };
    const { next, because } = transferTurn(this.#situation, this.#draft, ask);
    if (because === null || this.#moved++ >= MACHINE_MOVES_MAX) return old;
    if (next.state === "started" && next.node !== null) this.#draft.place(next.node);
    return this.#say(id, next, because);
  }

  #ended(id: ResourceId, known: ServiceEntry): ServiceEntry {
    const { node, state } = known;
    if (node === null || !this.#draft.isOnline(node)) return known;
    if (state === "relocate") {
      return this.#migrating(id, known, isGone(this.#situation, id, node)) ?? known;
    }
    return this.#local(id, node).state === "running" ? cold(known) : known;
  }

  /** Returns the next status entry for a resource; null if it needs no entry any more. */
  #next(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const run = resource?.wanted === "started";
    switch (old.state) {
      case "stopped":
        if (resource === undefined) return null;
        if (!run) return this.#resting(id, old);
        // A retry has already chosen which failures still count.
        return this.#begun(id, old.why?.code === "ha.retried" ? old : { ...old, tried: [] });
      case "request_start":
      case "started":
        return this.#started(id, old, resource);
      case "request_stop":
        return this.#stopping(id, old, resource);
      case "relocate":
        return this.#relocating(id, old, resource);
      case "fence":
        return this.#fenced(id, old, resource);
      case "recovery":
        return this.#recovering(id, old, resource);
      case "freeze":
        return this.#frozen(id, old, resource);
      case "error": {
        if (!run) return this.#stopping(id, old, resource);
        if (old.node !== null) this.#proofs.awaitDeath(old.node);
        const next = triedAgain(this.#situation, this.#draft, { id, old, resource });
        if (next === null || next.state === "error") return next ?? old;
        if (next.state !== "relocate") return this.#say(id, next, reason("ha.retried", { id }));
        const except = excludedAfter(this.#situation, this.#draft, { id, tried: next.tried });
        const placed = this.#place(id, next, { except });
        // The resource stays in `error` if it cannot be placed yet.
        return placed.state === "started" ? placed : old;
      }
    }
  }

  /**
   * Returns the next status entry for a stopped resource that should not run. If it is a virtual
   * machine, its definition may still move to another node.
   */
  #resting(id: ResourceId, old: ServiceEntry): ServiceEntry {
    const sent = sentWhileStopped(this.#situation, this.#draft, { id, old });
    if (sent === null || sent.next === old) return this.#recoverStopped(id, old);
    if (sent.next.node !== old.node && this.#moved++ >= MACHINE_MOVES_MAX) return old;
    const { node: target } = sent.next;
    const isGiven = target !== null && sent.next.target === null;
    const turn = isGiven && offlineTransfer(this.#situation, this.#draft, { id, old, target });
    const { next, because } = turn || sent;
    return this.#say(id, next, because);
  }

  #recoverStopped(id: ResourceId, old: ServiceEntry): ServiceEntry {
    const turn = recoverStopped(this.#situation, this.#draft, { id, old });
    if (turn === null || turn.because === null) return turn?.next ?? old;
    return this.#moved++ < MACHINE_MOVES_MAX ? this.#say(id, turn.next, turn.because) : old;
  }

  #begun(id: ResourceId, old: ServiceEntry): ServiceEntry {
    if (this.#situation.rules.unknown) {
      const why = "ha/rules.cfg cannot be read, and a rule in it may exclude any node";
      const because = reason("ha.no-node", { id, why });
      return this.#unplaced(id, old, { proof: null, because });
    }
    const former = this.#waitsForFormer(id);
    if (former !== null) return this.#unplaced(id, old, { proof: null, because: former });
    const there = strayOf(this.#situation, this.#draft, id);
    if (there === null || there === "unseen") return there === null ? this.#place(id, old) : old;
    const { node, because } = there;
    if (node === null) return this.#unplaced(id, old, { proof: null, because });
    return this.#say(id, { ...old, state: "started", node }, because);
  }

  #started(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { node } = old;
    if (node === null) return { ...old, state: "stopped" };
    const name = nameOf(this.#situation.spec, node);
    const follows = resource?.wanted === "started" && this.#draft.isOnline(node);
    const left = follows ? afterLeader(this.#situation, this.#draft, { id, node, old }) : null;
    if (left !== null) return this.#say(id, left.next, left.because);
    const frozen = this.#draft.nodes.get(node)?.shutdown?.how === "freeze" &&
      !this.#isHandedOver(id);
    if (frozen && resource?.wanted === "started") {
      return this.#say(id, { ...old, state: "freeze" }, reason("ha.frozen", { id, node: name }));
    }
    if (!this.#draft.isOnline(node)) return this.#toFence(id, old, name);
    if (resource?.wanted !== "started") return this.#unwanted(id, old, resource);
    const followed = followedAway(this.#situation, this.#draft, { id, old });
    if (followed !== null) return this.#say(id, followed.next, followed.because);
    const { state, why } = this.#local(id, node);
    if (state === "failed") return this.#failed(id, old, { resource, why });
    if (state === "invalid") {
      return this.#say(id, afterInvalid(old), reason("ha.invalid", { id, why }));
    }
    const parted = this.#parted(id, old, { node, state });
    if (parted !== null) return parted;
    const lacking = lacks(this.#situation, this.#draft, { id, runs: state !== "stopped" });
    if (lacking !== null) return this.#stopFor(id, old, lacking);
    // If the node has lost its lease, the resource was killed. It can start elsewhere as soon as
    // the node reports it stopped, even if some of the node's other resources have not exited yet.
    if (state === "stopped" || state === "starting") {
      const away = this.#away(id, old, { node, name });
      if (away !== null) return away;
    }
    const placed = { id, node, tried: old.tried, home: old.home };
    const order = orderedMove(this.#situation, this.#draft, placed);
    if (order !== null && "refused" in order) {
      this.#said.push({ text: `${spoken(id)} stays`, because: order.refused });
    } else {
      // A resource that is not healthy yet is moved only for maintenance or a failed check, or
      // while it is waiting for other resources to start.
      const { maintenance, shutdown } = this.#draft.nodes.get(node) ?? {};
      const comes = old.live !== undefined && state !== "running";
      const must = maintenance === true || shutdown?.how === "migrate" ||
        whyEvicted(this.#situation, id, node) !== null;
      const waits = state === "stopped" && isWaiting(this.#situation, this.#draft, id);
      const may = state === "running" || ((must || waits) && !comes);
      const move = order ?? (may ? wantedMove(this.#situation, this.#draft, placed) : null);
      const stays = move?.soft === true && wouldStop(this.#situation, id, node);
      const next = move === null || stays ? null : this.#sentOff(id, old, { node, move });
      if (next !== null) return next;
    }
    const lost = state === "stopped" ? stranded(this.#situation, this.#draft, id) : null;
    if (lost !== null) return this.#failed(id, old, { resource, why: lost });
    if (old.live !== undefined && state === "running") return cold(old);
    return stayed(this.#situation, this.#draft, { id, node, old });
  }

  /** Begins a move; null if the resource is a guest that has to stay for now. */
  #sentOff(
    id: ResourceId,
    old: ServiceEntry,
    { node, move }: { readonly node: NodeId; readonly move: Move },
  ): ServiceEntry | null {
    const why = whyPostponed(this.#situation, this.#draft, { id, old, asked: move.asked });
    if (why !== null) {
      const to = nameOf(this.#situation.spec, move.target);
      const because = reason("ha.order-refused", { id, node: to, why });
      if (move.asked !== null) this.say(`${spoken(id)} stays`, because);
      return null;
    }
    // A resource that has to stop because a dependency is restarting cannot migrate live.
    const runs = this.#local(id, node).state === "running" &&
      stopsFor(this.#situation, this.#draft, id) === null;
    const next = sentOff(this.#situation, old, { id, node, move, runs });
    if (!isTransferredBy(this.#draft, node, id)) return this.#say(id, next, move.because);
    const transfer = liveIfPossible(this.#situation, this.#draft, { id, node, move, next });
    return this.#say(id, transfer, move.because);
  }

  /** Stops a resource that should not run. */
  #unwanted(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry {
    return this.#say(id, { ...old, state: "request_stop", target: null }, wantedNow(id, resource));
  }

  /**
   * Stops a resource until its dependencies are running again; it then returns to its previous
   * node.
   */
  #stopFor(id: ResourceId, old: ServiceEntry, because: Reason): ServiceEntry {
    const home = old.home ?? old.node;
    return this.#say(id, { ...cold(old), state: "request_stop", target: null, home }, because);
  }

  /**
   * Moves a resource that is being stopped because the node is shutting down. As in any other move,
   * the resource starts elsewhere once its node reports that it no longer runs there, so it waits
   * neither for the node's other resources nor for a proof of death. Returns null if the node is
   * not shutting down, or no other node can take the resource.
   */
  #parted(
    id: ResourceId,
    old: ServiceEntry,
    { node, state }: { readonly node: NodeId; readonly state: LocalState | "unknown" },
  ): ServiceEntry | null {
    if (state !== "stopping" && state !== "stopped") return null;
    const ends = this.#situation.present(node)?.departure === "begun";
    const { shutdown } = this.#draft.nodes.get(node) ?? {};
    const failsOver = shutdown === null || (shutdown?.how === "freeze" && this.#isHandedOver(id));
    if (!ends || !failsOver) return null;
    if (whyPostponed(this.#situation, this.#draft, { id, old, asked: null }) !== null) return null;
    const { node: target } = choose(this.#situation, this.#draft, {
      id,
      except: [node],
      idle: true,
    });
    if (target === null) return null;
    const { spec } = this.#situation;
    const names = { from: nameOf(spec, node), node: nameOf(spec, target) };
    const next = { ...cold(old), state: "relocate", target } as const;
    return this.#say(id, next, reason("ha.parted", { id, ...names }));
  }

  /**
   * Reassigns a resource that is not running if its node has no lease or keeps losing it. Returns
   * null if the resource stays, or if no other node can take it.
   */
  #away(
    id: ResourceId,
    old: ServiceEntry,
    { node, name }: { readonly node: NodeId; readonly name: string },
  ): ServiceEntry | null {
    const isUnsteady = this.#situation.unsteady?.(node) === true;
    const isAvoided = isUnsteady && !isAnchored(this.#situation, this.#draft, { id, node });
    if (!isAvoided && !isLeaseless(this.#situation, node)) return null;
    if (whyPostponed(this.#situation, this.#draft, { id, old, asked: null }) !== null) return null;
    const except = [...old.tried, node];
    const choice = choose(this.#situation, this.#draft, { id, except, idle: !isUnsteady });
    if (choice.node === null) return null;
    // Do not move to another node that keeps losing its lease: the resource would be moved back
    // before it had started.
    const isBetter = this.#situation.unsteady?.(choice.node) !== true;
    if (!isBetter && !isLeaseless(this.#situation, node)) return null;
    const why = isUnsteady
      ? "that node keeps losing its lease, and would soon kill the resource again"
      : "that node does not hold its lease, so it cannot start anything";
    const to = nameOf(this.#situation.spec, choice.node);
    const because = reason("ha.migrated", { id, from: name, node: to, why });
    return this.#say(id, { ...old, state: "relocate", target: choice.node }, because);
  }

  #failed(
    id: ResourceId,
    old: ServiceEntry,
    { resource, why }: { resource: Resource; why: string },
  ): ServiceEntry {
    const { spec, self } = this.#situation;
    const node = nameOf(spec, old.node ?? self);
    this.say(`${spoken(id)} failed on ${node}`, reason("ha.monitor-failed", { id, node, why }));
    const turn = afterFailure(this.#situation, this.#draft, { id, old, resource, why });
    return this.#say(id, turn.next, turn.because);
  }

  #stopping(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { node } = old;
    const gone = node === null || this.#draft.nodes.get(node)?.state === "dead" ||
      isGone(this.#situation, id, node) || this.#hasEnded(id, node);
    if (gone) return this.#rest(id, old, resource);
    if (resource?.wanted === "started") this.#proofs.awaitDeath(node);
    return unended(this.#situation, id, old);
  }

  #relocating(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry {
    const { node, target } = old;
    const name = node === null ? "?" : nameOf(this.#situation.spec, node);
    if (node === null || !this.#draft.isOnline(node)) return this.#toFence(id, old, name);
    if (resource?.wanted !== "started") return this.#unwanted(id, old, resource);
    const gone = isGone(this.#situation, id, node);
    const moved = this.#migrating(id, old, gone);
    if (moved !== null) return moved;
    if (!gone) return unended(this.#situation, id, old);
    // The reason for the move may no longer exist, so decide again where the resource should run.
    const placed = { id, node: target ?? node, tried: old.tried, home: old.home };
    const preferred = homeTarget(this.#situation, this.#draft, placed) ?? target;
    const leaving = target !== null && preferred === target && { id, old, target };
    const turn = leaving && offlineTransfer(this.#situation, this.#draft, leaving);
    if (turn && mayStillGo(this.#situation, this.#draft, leaving)) {
      return this.#say(id, turn.next, turn.because);
    }
    const how = { preferred, except: old.tried, from: node };
    return this.#place(id, { ...cold(old), target: null }, how);
  }

  /** Continues a live migration; null if there is none. */
  #migrating(id: ResourceId, entry: ServiceEntry, gone: boolean): ServiceEntry | null {
    const room = () => this.#moved++ < MACHINE_MOVES_MAX;
    const turn = turnOf(this.#situation, this.#draft, { id, entry, gone, room });
    return turn?.because ? this.#say(id, turn.next, turn.because) : turn?.next ?? null;
  }

  /**
   * Returns the next status entry for a resource whose node shut down cleanly and is expected back.
   * Only an administrator's confirmation that the node is dead lets the resource start elsewhere.
   */
  #frozen(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { node } = old;
    if (node === null) return { ...old, state: "stopped" };
    const entry = this.#draft.nodes.get(node);
    const run = resource?.wanted === "started";
    const isDead = entry?.state === "dead";
    if (!run) {
      return isDead || isGone(this.#situation, id, node) ? this.#rest(id, old, resource) : old;
    }
    if (isDead && entry?.confirmed === true) return this.#place(id, old, { proof: "confirmed" });
    // A manager of an older version, or a policy that has been removed since, has frozen it.
    if (isDead && this.#isHandedOver(id)) return this.#fenced(id, old, resource);
    if (entry?.state !== "online" || entry.shutdown !== null) return old;
    const because = reason("ha.thawed", { id, node: nameOf(this.#situation.spec, node) });
    return this.#say(id, { ...old, state: "started" }, because);
  }

  /**
   * Returns the next status entry for a resource whose node was proven dead, but which no other
   * node could take.
   */
  #recovering(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { node } = old;
    // True if the node is back online. If it was only locked out of the shared disks, it may still
    // be running the resource.
    const back = node !== null && this.#draft.isOnline(node);
    if (back && !isGone(this.#situation, id, node)) return old;
    // Get a fresh proof, because the node may have come back since it was first proven dead.
    const proof = back || node === null ? null : this.#proofs.of(node, resource);
    if (proof === null && !back && node !== null) return old;
    if (resource?.wanted !== "started") {
      // After a partial proof the resource may still be running, so it must not count as stopped.
      const mayRun = isPartial(proof) && !this.#hasEnded(id, node);
      return mayRun ? old : this.#rest(id, old, resource);
    }
    // If the node is back, it has reported that the resource no longer runs there, so the resource
    // is placed like a stopped one, without a proof of death.
    return this.#place(id, back ? { ...old, state: "stopped" } : old, { proof });
  }

  #fenced(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { node } = old;
    const entry = node === null ? undefined : this.#draft.nodes.get(node);
    if (node === null || entry === undefined) return old;
    const run = resource?.wanted === "started";
    if (entry.state === "online" && !run) return this.#unwanted(id, old, resource);
    if (entry.state === "online") {
      const because = reason("ha.thawed", { id, node: nameOf(this.#situation.spec, node) });
      return this.#say(id, { ...old, state: "started" }, because);
    }
    const proof = this.#proofs.of(node, resource);
    // After a partial proof the resource may still be running, so it must not count as stopped.
    if (proof === null || (!run && isPartial(proof) && !this.#hasEnded(id, node))) return old;
    return run ? this.#place(id, old, { proof }) : this.#rest(id, old, resource);
  }

  #hasEnded(id: ResourceId, node: NodeId | null): boolean {
    return node !== null && hasEndedOn(this.#situation, this.#draft.nodes, { id, node });
  }

  #isHandedOver(id: ResourceId): boolean {
    return this.#situation.handedOver?.has(id) === true;
  }

  #toFence(id: ResourceId, old: ServiceEntry, name: string): ServiceEntry {
    const because = reason("ha.node-fail", { node: name, id });
    return this.#say(id, { ...old, state: "fence", target: null }, because);
  }

  /**
   * Assigns the resource to a node. If a `proof` of its current node's death is given, this is a
   * takeover.
   */
  #place(
    id: ResourceId,
    old: ServiceEntry,
    how: {
      readonly proof?: DeathProof | null;
      readonly preferred?: NodeId | null;
      readonly except?: readonly NodeId[];
      readonly from?: NodeId;
    } = {},
  ): ServiceEntry {
    const { proof = null, except = [] } = how;
    const from = old.node;
    // A resource that moves is placed without waiting for the resources that must start before it.
    // It then waits for them on its new node, so that it is already known where the resource will
    // run.
    const waits = old.state === "relocate"
      ? lacks(this.#situation, this.#draft, { id, runs: false })
      : stillWaitsFor(this.#situation, this.#draft, { id, why: old.why });
    if (waits !== null) return this.#unplaced(id, old, { proof, because: waits });
    const owned = this.#owned(id, old, proof);
    if (owned !== null) return owned;
    // The resource's previous node need not be excluded in a takeover: a node that is being fenced
    // or is dead is never a candidate.
    const choice = choose(this.#situation, this.#draft, {
      ...{ ...how, id, except },
      ...{ home: old.home ?? this.#findSource(id, old), idle: true },
    });
    if (choice.node === null) {
      return this.#unplaced(id, old, { proof, because: choice.because });
    }
    if (proof !== null && from !== null && from !== choice.node) {
      this.#takeovers.push({ id, from, to: choice.node, proof });
    }
    const leaving = { id, old, target: choice.node };
    const turn = proof === null ? offlineTransfer(this.#situation, this.#draft, leaving) : null;
    if (turn !== null) return this.#say(id, turn.next, turn.because);
    const home = old.home === choice.node ? null : old.home;
    const placed = { ...old, state: "started", node: choice.node, target: null, home } as const;
    return this.#say(id, placed, choice.because);
  }

  /** A newly protected service starts where it ran, because not all of its data may move with it. */
  #findSource(id: ResourceId, old: ServiceEntry): NodeId | null {
    const { protectedResources, spec } = this.#situation;
    const service = old.node === null ? protectedResources?.get(id) : undefined;
    if (service === undefined) return null;
    return spec.members.find(({ name }) => name === service.source)?.id ?? null;
  }

  /**
   * Returns why a renamed resource cannot start yet: it may still be running under a former name.
   * Returns null if there is no need to wait.
   */
  #waitsForFormer(id: ResourceId): Reason | null {
    const former = waitsForFormer(this.#situation, id);
    if (former === null) return null;
    const node = this.#draft.get(former.other)?.node ?? null;
    if (node !== null) this.#proofs.awaitDeath(node);
    return former.because;
  }

  /**
   * Returns the next status entry for a virtual machine that must either wait, or start on its
   * owner (the node that holds its definition). It is allowed to leave its owner only if it is
   * known not to be running there. Returns null if the resource may be placed on another node.
   */
  #owned(id: ResourceId, old: ServiceEntry, proof: DeathProof | null): ServiceEntry | null {
    const owner = this.#situation.out.size > 0 ? null : ownerOf(this.#situation, id);
    if (owner === null) return null;
    if ("why" in owner) {
      const because = reason("ha.no-node", { id, why: owner.why });
      return this.#unplaced(id, old, { proof, because });
    }
    const { node, name } = owner;
    const { nodes } = this.#draft;
    const isInDoubt = proof !== null && mayOutlive(this.#situation, nodes, { id, old, proof });
    if (node === old.node && isInDoubt) {
      // A missing reason may have been omitted from a large status, and is not logged again.
      if (old.why === null || old.why.code === "ha.uncovered") return old;
      return this.#say(id, old, reason("ha.uncovered", { id, node: name }));
    }
    if (node === old.node && (proof !== null || old.state === "relocate")) {
      return this.#moved++ < MACHINE_MOVES_MAX ? null : old;
    }
    if (old.state === "stopped" && this.#draft.isOnline(node)) {
      const start = startOf(this.#situation, this.#draft, { id, old, owner: node });
      if (start.at === "free") return this.#moved++ < MACHINE_MOVES_MAX ? null : old;
      if (start.at === "nowhere") {
        const { target, because } = start;
        // Setting `target` in the status entry asks the node that owns the virtual machine to check
        // whether it is running there.
        const asks = old.target === target ? old : { ...old, target };
        return this.#unplaced(id, asks, { proof, because });
      }
    }
    const because = reason("ha.owned", { id, node: name });
    return this.#say(id, { ...old, state: "started", node, target: null }, because);
  }

  /**
   * Returns the status entry for a resource that no node may run now: the resource waits, and the
   * entry records what it is waiting for.
   */
  #unplaced(
    id: ResourceId,
    old: ServiceEntry,
    { proof, because }: { readonly proof: DeathProof | null; readonly because: Reason },
  ): ServiceEntry {
    const state = proof !== null || old.state === "recovery" ? "recovery" : "stopped";
    const same = old.why !== null && formatReason(old.why) === formatReason(because);
    const next: ServiceEntry = { ...old, state, why: because };
    // Log why the resource is waiting only if that has changed. A missing previous reason counts as
    // unchanged: reasons are omitted when `ha/manager_status` is large, and would otherwise be
    // logged again with every plan.
    const isKnown = this.#situation.status.services.has(id) && old.state === state;
    if (isKnown && (old.why === null || old.why.code === because.code)) return same ? old : next;
    return this.#say(id, next, because);
  }

  /** Returns the status entry for a resource that has stopped; null if it is no longer defined. */
  #rest(id: ResourceId, old: ServiceEntry, resource: Wanted): ServiceEntry | null {
    const { spec, self } = this.#situation;
    if (resource === undefined) return null;
    // True if this stopped resource should be running: either the stop was temporary, or its
    // definition has changed since the stop. The next plan then places it on a node.
    const run = resource.wanted === "started";
    const because = run
      ? waitsFor(this.#situation, this.#draft, id) ??
        reason("ha.stopped", { id, node: nameOf(spec, old.node ?? self) })
      : wantedNow(id, resource);
    const home = run ? old.home : null;
    return this.#say(id, { ...unblamed(old), state: "stopped", target: null, home }, because);
  }

  #say(id: ResourceId, entry: ServiceEntry, because: Reason): ServiceEntry {
    const node = entry.node === null ? "" : `, node=${nameOf(this.#situation.spec, entry.node)}`;
    this.#said.push({ text: `${spoken(id)}: ${entry.state}${node}`, because });
    return { ...entry, why: because };
  }

  #local(id: ResourceId, node: NodeId) {
    return localOf(this.#situation, id, node);
  }
}
