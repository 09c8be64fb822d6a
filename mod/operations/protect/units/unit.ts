/** The recipe for any systemd service, of one unit or of several. Pure. @module */
import { enterBoot, leaveBoot, leaveBootElsewhere } from "../boot.ts";
import { extendGroup } from "../group/extend.ts";
import { handOverGroup } from "../group/handover.ts";
import { addressOf, type Member } from "../group/members.ts";
import { type GroupRecipe, protectAsGroup } from "../group/protect.ts";
import { unprotectGroup } from "../group/unprotect.ts";
import { applyChange, type Plan, planType, readUnitLayout } from "../plan.ts";
import { recipe } from "../recipe.ts";
import { planLastCheck } from "./clients.ts";
import { type Details, discover } from "./discovery.ts";
import { dropRemovedUnits, inspectUnits, UNIT_SCRIPTS } from "./handover.ts";
import { preflightUnit, preflightWayBack } from "./preflight.ts";
import { copySettings } from "./settings_files.ts";

const SLUG_MAX = 24;

export const UNIT_RECIPE = recipe(planType<Details>("unit"), {
  recognizes: (service) => !service.includes("/"),
  inspect: (request, cluster) => discover(request, null, cluster),
  inspectAgain: discover,
  describe: ({ service }) => [
    ...service.directories.length > 0
      ? []
      : ["no directory moves with it: none was found (see --data)"],
    ...service.details.linked.map((path) =>
      `a link leads to ${path}, which does not move with it (see --data)`
    ),
  ],
  protect: (plan) => protectAsGroup(plan, planCutover(plan)),
  extend: (plan) => extendGroup(plan, planCutover(plan)),
  inspectWayBack: preflightWayBack,
  unprotect: (plan) => [
    ...unprotectGroup(plan, {
      members: membersOf(plan),
      preflight: () => preflightWayBack(plan),
      start: [enterBoot(plan)],
    }),
    ...planLastCheck(plan),
  ],
  handover: handOverGroup<Details>({
    ...UNIT_SCRIPTS,
    inspect: inspectUnits,
    adopt: (transfer, stop) => [stop, dropRemovedUnits(transfer)],
  }),
});

function planCutover(plan: Plan): GroupRecipe {
  const whole = applyChange(plan);
  const service = { ...whole.service, directories: plan.service.directories };
  return {
    prepare: [...leaveBootElsewhere(plan), ...copySettings(plan)],
    preflight: () => preflightUnit({ service }, "protect"),
    stop: [leaveBoot(plan, plan.source)],
    members: membersOf(whole),
  };
}

/** The address comes first, because the service may listen on it. */
function membersOf(plan: Plan): readonly Member[] {
  const { name, units: [main] } = plan.service;
  const units = readUnitLayout(plan).members.map((unit) => {
    const slug = unit.replace(/\.service$/, "").replace(/[^A-Za-z0-9]+/g, "-").slice(-SLUG_MAX);
    return { id: `systemd:${unit === main ? name : `${name}-${slug}`}`, properties: { unit } };
  });
  return [...addressOf(plan), ...units];
}
