/** Says what is about to happen to a guest. Pure. @module */
import { CACHE_MODE, CLOUD_INIT } from "../../../base/proxmox/drives.ts";
import { formatBytes } from "../../../base/size.ts";
import { BYTES_PER_S, hashPlan, type Outcome } from "../plan_text.ts";
import { describeLink } from "../../links/choice.ts";
import { type GuestPlan, isManaged } from "./plan.ts";

/** To create one volume, and to delete another. */
const VOLUME_S = 10;

export function describePlan(plan: GuestPlan): Outcome {
  const { guest, standby, moves, isRunning } = plan;
  const offline = moves.filter(({ isOffline }) => isRunning && isOffline);
  const pauseS = Math.round(
    offline.reduce((sum, { used }) => sum + VOLUME_S + used / BYTES_PER_S, 0),
  );
  const pause = offline.length === 0
    ? `${guest.id} ${isRunning ? "keeps running" : "stays stopped"}`
    : `${guest.id} is shut down for about ${pauseS} s and started again, because Proxmox VE cannot ` +
      `move ${offline.map(({ key }) => key).join(", ")} while it runs`;
  const link = plan.link === undefined ? [] : describeLink(plan.link, "disk");
  const lines = [...describeMoves(plan), ...link, ...describeHa(plan)];
  const essence = moves.map(({ source, target, isOffline }) => [source, target.id, isOffline]);
  return {
    name: guest.id,
    resource: guest.id,
    node: guest.node,
    standby,
    plan: lines.length === 0 ? [] : [...lines, pause],
    plan_id: hashPlan([guest, standby, isRunning, essence, ...link]),
    pause_s: pauseS,
  };
}

function describeMoves({ guest, standby, moves, isRunning }: GuestPlan): readonly string[] {
  const [first] = moves;
  if (first === undefined) return [];
  const { id, pool, isNew } = first.target;
  const cached = moves.filter(({ setsCache }) => setsCache).map(({ key }) => key).join(", ");
  const when = isRunning ? ", from the next start or migration at the latest" : "";
  return [
    ...standby === null ? [] : [
      `the ${
        isNew ? "new " : ""
      }storage "${id}" keeps each volume in ${pool} on ${guest.node} and ${standby}`,
    ],
    ...moves.map(({ key, source, target, bytes }) => {
      const size = bytes > 0 ? ` (${formatBytes(bytes)})` : "";
      const how = CLOUD_INIT.test(source) ? "is generated again on" : "is copied to";
      return `${key}${size} ${how} "${target.id}", and ${source} is then deleted`;
    }),
    ...cached === "" ? [] : [`${CACHE_MODE} applies to ${cached}${when}`],
  ];
}

function describeHa({ guest: { id, node, direction }, haState }: GuestPlan): readonly string[] {
  if (direction === "protect") return isManaged(haState) ? [] : [`${id} is added to HA`];
  return haState === null ? [] : [`${id} leaves HA; ${node} starts it at boot only with onboot: 1`];
}
