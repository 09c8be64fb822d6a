/**
 * A resource of a silent node waits for a proof of that node's death, even if no other node could
 * start it afterwards. Users must not be told to wait for such a takeover. Pure.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { Draft } from "../manager/plan_state.ts";
import type { Grounds } from "./gap.ts";
import { type Rating, Survivors } from "./ratings.ts";
import { prospectOf } from "./standby.ts";

/** Returns why the manager would place the resource on no other node; null if it might. */
export function whyStranded(grounds: Grounds, draft: Draft, id: ResourceId): string | null {
  const { rules, status } = grounds.situation;
  const host = status.services.get(id)?.node ?? null;
  const members = rules.together(id);
  // Where a follower may go depends on where its leader goes.
  if (host === null || members.some((each) => rules.leaders(each).length > 0)) return null;

  const service = { host, id, members };
  const survivors = new Survivors(grounds, draft, host);
  const { gap, ratings } = prospectOf(grounds, survivors, { service, outageMs: 0 });
  const present = ratings.filter(({ member }) => draft.isOnline(member.id));
  return present.length > 0 && present.every(isExcluded) ? gap?.reason ?? null : null;
}

function isExcluded({ gap, isObstacle }: Rating): boolean {
  return isObstacle === true || gap?.cause === "rule" || gap?.cause === "maintenance";
}
