/**
 * `ha/power`: the nodes that run on the battery of an uninterruptible power supply. Each line has the
 * form `NODE battery|low BOOT`, where BOOT identifies the incarnation of the node's daemon. The
 * line is ignored once there is a new incarnation, because the host has then rebooted.
 *
 * If one battery is low and no running node has mains power, all resources are stopped cleanly:
 * moving them to a node that is about to lose power would only interrupt them again.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { Reason } from "../../base/reason.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Definitions, Resource } from "./resources.ts";

export const POWER_FILE = TREE_FILES.power.path;

/** The battery state of a node without mains power; `low`: its host is about to power off. */
export type Battery = "battery" | "low";

/** What a node has reported about its power supply, in the incarnation `boot` of its daemon. */
export interface BatteryNote {
  readonly battery: Battery;
  readonly boot: string;
}

/** Parses `ha/power`, the list of nodes that are on battery; invalid lines are skipped. */
export function parsePower(text: string): ReadonlyMap<string, BatteryNote> {
  return new Map(
    text.split("\n").flatMap((line) => {
      const [node = "", battery, boot = ""] = line.trim().split(/\s+/);
      const isValid = (battery === "battery" || battery === "low") && /^[0-9a-f]{16}$/.test(boot);
      return isValid ? [[node, { battery, boot }]] : [];
    }),
  );
}

/** A member's state as of its last heartbeat. */
export interface PoweredMember {
  readonly id: NodeId;
  readonly name: string;
  readonly isOnline: boolean;
  /** The member's incarnation; null if the member was never heard from. */
  readonly boot: string | null;
}

/**
 * Returns the text of `ha/power` with a node's battery state updated. `battery` is null if the node
 * has mains power.
 */
export function withPower(
  text: string,
  members: readonly Pick<PoweredMember, "name" | "boot">[],
  { name, battery }: { readonly name: string; readonly battery: Battery | null },
): string {
  const notes = parsePower(text);
  const lines = members.flatMap((member) => {
    const note = notes.get(member.name);
    if (member.name === name) {
      return battery === null || member.boot === null ? [] : [[name, battery, member.boot]];
    }
    return note === undefined || note.boot !== member.boot
      ? []
      : [[member.name, note.battery, note.boot]];
  });
  return lines.map((line) => `${line.join(" ")}\n`).join("");
}

/** Returns the battery state of each node that has no mains power. */
export function batteriesOf(
  notes: ReadonlyMap<string, BatteryNote>,
  members: readonly PoweredMember[],
): ReadonlyMap<NodeId, Battery> {
  return new Map(members.flatMap(({ id, name, boot }) => {
    const note = notes.get(name);
    return note === undefined || (boot !== null && note.boot !== boot) ? [] : [[id, note.battery]];
  }));
}

/**
 * Detects that the whole cluster is about to lose power: no running node has mains power, and some
 * node's battery is low. Returns the name of that node, or else null.
 */
export function lastBattery(
  notes: ReadonlyMap<string, BatteryNote>,
  members: readonly PoweredMember[],
): string | null {
  const batteries = batteriesOf(notes, members);
  const hasMains = members.some(({ id, isOnline }) => isOnline && !batteries.has(id));
  return hasMains ? null : members.find(({ id }) => batteries.get(id) === "low")?.name ?? null;
}

/**
 * Returns a copy of the resource definitions in which every resource that should run has the wanted
 * state `stopped` instead; `because` supplies the reason.
 */
export function stoppedFor(
  definitions: Definitions,
  because: (resource: Resource) => Reason,
): Definitions {
  const resources = new Map([...definitions.resources].map(([id, resource]) => [
    id,
    resource.wanted === "started"
      ? { ...resource, wanted: "stopped" as const, because: because(resource) }
      : resource,
  ]));
  return { ...definitions, resources };
}
