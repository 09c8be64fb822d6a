/** Hands units to their administrator. They stay disabled, so no boot starts them. Pure. @module */
import type { Asking } from "../../calls.ts";
import { dropResource, resourceIn } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { ENTER, LEAVE } from "../boot.ts";
import type { GroupHandover } from "../group/handover.ts";
import type { Transfer } from "../handover/handover.ts";
import type { Script } from "../host_calls.ts";
import { type Plan, readUnitLayout, type Service } from "../plan.ts";
import { DONE, type Task } from "../task.ts";
import { unitsOf } from "../survey.ts";
import { type Details, discover } from "./discovery.ts";
import { mustRun, showUnit } from "./unit_facts.ts";

export const UNIT_SCRIPTS: Pick<GroupHandover<unknown>, "release" | "stop" | "resume"> = {
  release: (plan, isRunning) => startUnits(isRunning ? listMembers(plan) : []),
  stop: ({ service }) => ({ script: LEAVE, args: service.units }),
  resume: (plan) => startUnits(listMembers(plan)),
};

function listMembers({ service }: Plan): readonly string[] {
  return service.layout?.members ?? service.units.slice(0, 1);
}

function startUnits(units: readonly string[]): Script {
  return { script: ENTER, args: units.flatMap((unit) => ["start", unit]) };
}

/**
 * An upgrade may have brought other packages and instances, or removed a unit. New units and
 * directories are only named: to take them in is a change whose plan the administrator should see.
 */
export function* inspectUnits(
  { plan }: Transfer<Details>,
  cluster: Cluster,
): Asking<Service<Details>> {
  const { service } = plan;
  const installed = (yield* unitsOf(service.units)).map(({ name }) => name);
  const isKept = (unit: string) => unit === service.units[0] || installed.includes(unit);
  const former = readUnitLayout(plan);
  const members = former.members.filter(isKept);
  for (const unit of members) mustRun(unit, yield* showUnit(unit));
  const own = service.units.filter((unit) => isKept(unit) && !former.children.includes(unit));
  const left = { ...service, units: own, layout: { ...former, members } };
  const request = { ...plan.request, with: [], data: [], config: [] };
  const found = yield* discover(request, { ...plan, service: left }, cluster);
  const { children = [], isolated = [] } = found.layout ?? {};
  const units = [...new Set([...own, ...children])];
  const more = [...found.units, ...found.directories.map(({ path }) => path)]
    .filter((each) => !units.includes(each));
  if (more.length > 0) {
    cluster.note(
      `it also uses ${more.join(", ")} now; to add that, run pentad protect ${service.name}`,
    );
  }
  const layout = { members, children, isolated: isolated.filter((unit) => units.includes(unit)) };
  return { ...service, units, packages: found.packages, ...service.layout && { layout } };
}

/** Removes the resources of units that are no longer installed. */
export function dropRemovedUnits({ plan, found, programs }: Transfer): Task {
  const removed = listMembers(found.plan).filter((unit) => !listMembers(plan).includes(unit));
  return {
    name: "updating its resources",
    run(cluster) {
      for (const id of programs) {
        if (!removed.includes(resourceIn(cluster, id)?.get("unit") ?? "")) continue;
        dropResource(cluster, id);
        cluster.note(`${id} is removed, because its unit is no longer installed`);
      }
      return DONE;
    },
  };
}
