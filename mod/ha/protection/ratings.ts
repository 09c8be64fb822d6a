/**
 * What one node means for a service that needs a new host. This asks the manager's own gates, so
 * that it cannot disagree with the decision that follows a real loss.
 *
 * @module
 */
import type { Member } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import { formatShortage } from "../load/room.ts";
import { type Closed, closedTo, readinessOf, unfit } from "../manager/eligibility.ts";
import { isOutstanding, NOT_CHECKED, NOT_REPORTED } from "../readiness/obstacle.ts";
import { blamed, type Draft } from "../manager/plan_state.ts";
import { failureGap, hasFailedOn, hasInstances } from "./failures.ts";
import { leaderGap, type Leaders, leadersOf } from "./followers.ts";
import type { Gap, Grounds, Service } from "./gap.ts";

export interface Rating {
  readonly member: Member;
  /** Null if the node is ready for the service. */
  readonly gap: Gap | null;
  /** True if the manager does not know of the gap, and so may choose the node. */
  readonly mayBeChosen?: boolean;
  /** True if the node lacks something, so that a planned move there would fail too. */
  readonly isObstacle?: boolean;
}

/** The nodes that are left if one host is lost, and the memory that its services take on them. */
export class Survivors {
  /** Each node, with the gap that keeps every service from it. */
  readonly all: readonly Rating[];
  readonly #grounds: Grounds;
  readonly #draft: Draft;
  readonly #taken = new Map<NodeId, number>();

  constructor(grounds: Grounds, draft: Draft, host: NodeId) {
    this.#grounds = grounds;
    this.#draft = draft;
    this.all = grounds.situation.spec.members.filter(({ id }) => id !== host)
      .map((member) => ({ member, gap: absenceOf(grounds, draft, member) }));
  }

  /** In bytes; infinite if the node has not reported its memory. */
  free(node: NodeId): number {
    return (this.#draft.freeMemory(node) ?? Infinity) - (this.#taken.get(node) ?? 0);
  }

  /** Notes that a service would go to this node. */
  take(node: NodeId, service: Service): void {
    this.#taken.set(node, (this.#taken.get(node) ?? 0) + this.#memoryOf(service));
  }

  leadersOf(service: Service): Leaders {
    return leadersOf(this.#grounds, this.#draft, service);
  }

  /** Returns a function that rates one of {@link all} for a service. */
  raterFor(service: Service, outageMs: Millis): (survivor: Rating) => Rating {
    const [grounds, draft] = [this.#grounds, this.#draft];
    const { rules, definitions } = grounds.situation;
    const closedFor = closedTo(grounds.situation, draft, { id: service.id, when: "then" });
    const { moving, staying } = this.leadersOf(service);
    const needed = this.#memoryOf(service);
    // Members that still wait for their turn to start would have to come along too.
    const wanted = rules.together(service.id)
      .filter((id) => definitions.resources.get(id)?.wanted === "started");
    return (survivor) => {
      const { member } = survivor;
      const closed = closedFor(member);
      // The manager's gate knows only where the leaders are now, and not where they would go.
      const isLed = closed !== null && [...moving, ...staying].some(({ by }) => by === closed.rule);
      if (closed !== null && !isLed) return { member, gap: ruleGap(member, closed) };
      const rating = survivor.gap === null ? unready(grounds, wanted, member) : survivor;
      if (rating !== null && rating.gap?.isUnknown !== true) return rating;
      const unled = staying.length === 0 ? null : leaderGap(grounds, draft, { staying, member });
      if (unled !== null) return { member, gap: unled };
      const free = Math.max(0, this.free(member.id));
      if (needed > free) {
        return { member, gap: memoryGap(member, formatShortage({ needed, free })) };
      }
      const failed = service.members.find((id) => hasFailedOn(grounds, id, member.id));
      const isAvoided = draft.wasTried(service.id, member.id);
      if (failed !== undefined || isAvoided) {
        const { services } = grounds.situation.status;
        const id = failed ?? service.members.find((each) =>
          blamed(services.get(each)).includes(member.id)
        ) ?? service.id;
        const mayBeChosen = !isAvoided && !hasInstances(grounds, id);
        return { member, gap: failureGap(grounds, id, member), mayBeChosen };
      }
      for (const id of service.members) {
        const gap = grounds.copyGap(id, member.name, outageMs);
        if (gap !== null) return { member, gap, mayBeChosen: true };
      }
      return rating ?? survivor;
    };
  }

  #memoryOf({ members }: Service): number {
    const { sizes } = this.#grounds.situation;
    return sizes === undefined
      ? 0
      : members.reduce((sum, id) => sum + sizes.resource(id).memory, 0);
  }
}

function ruleGap({ name }: Member, { rule, why }: Closed): Gap {
  return {
    cause: "rule",
    reason: `rule "${rule}" excludes ${name}: ${why}`,
    remedy: `add a node, or relax the rule with pentad ha rules set ${rule}`,
  };
}

function memoryGap({ name }: Member, shortage: string): Gap {
  return {
    cause: "memory",
    reason: `${name} ${shortage}`,
    remedy: `free or add memory on ${name}, or add a node`,
  };
}

function absenceOf({ situation }: Grounds, draft: Draft, { id, name }: Member): Gap | null {
  const why = unfit(situation, draft, id) ??
    (situation.unsteady?.(id) === true ? "keeps losing its lease" : null);
  if (why === null) return null;
  const reason = `${name} ${why}`;
  if (draft.isOnline(id) && draft.nodes.get(id)?.maintenance === true) {
    const remedy = `when the work is done, run pentad node maintenance ${name} off`;
    return { cause: "maintenance", reason, remedy };
  }
  const remedy = unfit(situation, draft, id) === null
    ? `run pentad check on ${name}; it counts again after ten minutes without a failure`
    : `bring ${name} back, or run pentad check there`;
  return { cause: "node", reason, remedy };
}

/** What a node lacks for these resources, or why that is unknown; null if it is ready. */
export function unready(
  grounds: Grounds,
  ids: readonly ResourceId[],
  member: Member,
): Rating | null {
  const { id: node, name } = member;
  let unknown: Rating | null = null;
  for (const id of ids) {
    const readiness = readinessOf(grounds.situation, id, node);
    if (readiness.state === "unknown") {
      const isAwaited = readiness.why === NOT_CHECKED || readiness.why === NOT_REPORTED;
      const test = hasInstances(grounds, id)
        ? `check by hand that ${id} can start on ${name}`
        : `test the start there with pentad ha relocate ${id} ${name}`;
      const [cause, remedy] = isAwaited
        ? ["unreported", `wait a moment; if ${name} runs an older version, upgrade it`]
        : ["unchecked", test];
      const reason = `${name} ${readiness.why}`;
      const gap = { cause, reason, remedy, isUnknown: true } as const;
      unknown ??= { member, gap, mayBeChosen: true };
    } else if (readiness.state === "not-ready") {
      for (const obstacle of readiness.obstacles) {
        const { cause, what, remedy, isBinding } = obstacle;
        const gap = { cause, reason: `${what} on ${name}`, remedy: `on ${name}: ${remedy}` };
        if (!isOutstanding(obstacle)) return { member, gap, isObstacle: true };
        unknown = { member, gap: { ...gap, isUnknown: true }, mayBeChosen: !isBinding };
      }
    }
  }
  return unknown;
}
