/** Lists the members and their incarnations, for matching against power supply reports. @module */
import type { NodeId } from "../base/id.ts";
import type { MemberHealth } from "../streams.ts";
import type { HaContext } from "./context.ts";
import type { PoweredMember } from "./files/power_supply.ts";

/** Returns all members with their state as seen from this node. */
export function poweredMembers(
  { spec, self, boot }: Pick<HaContext, "spec" | "self" | "boot">,
  health: (node: NodeId) => MemberHealth | null,
): readonly PoweredMember[] {
  return spec.members.map(({ id, name }) => {
    const known = health(id);
    return id === self
      ? { id, name, isOnline: true, boot }
      : { id, name, isOnline: known?.state === "online", boot: known?.boot ?? null };
  });
}
