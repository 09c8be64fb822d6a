/** What the steps of an operation read about the protected services, and ask the inspector. Pure. @module */
import type { ResourceId } from "../../base/id.ts";
import type { InspectorQuestions } from "../../base/requirements/inspector_calls.ts";
import {
  NO_REQUIREMENTS,
  parseRequirements,
  requirementsPath,
  type RequirementsRecord,
} from "../../base/requirements/record.ts";
import { readResources, RESOURCES_FILE } from "../../ha/mod.ts";
import { ask, type Asking } from "../calls.ts";
import { readDisk } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import { recordIn } from "../files/definitions.ts";
import { partsOfService, storageOf } from "./group/members.ts";
import type { Watch } from "./host_calls.ts";
import type { Plan } from "./plan.ts";
import { plansIn } from "./record.ts";
import { describeWatch } from "./watch.ts";

export function* askInspector<Name extends keyof InspectorQuestions>(
  name: Name,
  ...args: Parameters<InspectorQuestions[Name]>
): Asking<ReturnType<InspectorQuestions[Name]>> {
  return (yield* ask("askInspector", { name, args })) as ReturnType<InspectorQuestions[Name]>;
}

/** Leaves out the services whose resources have been removed by hand. */
export function listLivePlans(files: Draft): readonly Plan[] {
  return plansIn(files).filter((plan) => {
    const parts = partsOfService({ files }, plan.service.resource);
    return parts.some((id) => !canBeOrphaned(plan) || !storageOf(plan).includes(id));
  });
}

function canBeOrphaned({ disk }: Plan): boolean {
  return disk !== null;
}

/** Those of them whose disks still hold their data, and that have not been protected again. */
export function listOrphans(files: Draft): readonly Plan[] {
  const listParts = (
    { service }: Plan,
  ) => [...service.units, ...service.directories.map(({ path }) => path)];
  const live = listLivePlans(files);
  const taken = live.flatMap(listParts);
  const isDefined = (id: string) => partsOfService({ files }, id).length > 0;
  return plansIn(files).filter(canBeOrphaned).filter((plan) => {
    const { name, resource } = plan.service;
    if (live.some(({ service }) => service.name === name)) return false;
    // Without its group, a disk that is defined serves something else.
    return readDisk(files, name) !== null && isDefined(resource) === isDefined(`disk:${name}`) &&
      !listParts(plan).some((each) => taken.includes(each));
  });
}

export function readRequirements(files: Draft, resource: string): RequirementsRecord {
  return parseRequirements(files.read(requirementsPath(resource))) ?? NO_REQUIREMENTS;
}

export function planWatch(
  plan: Pick<Plan, "recipe" | "service" | "address">,
  files: Draft,
  waived: readonly string[],
): Watch {
  const { resources } = readResources(
    files.text(RESOURCES_FILE),
    recordIn({ files }, RESOURCES_FILE),
  );
  const members = partsOfService({ files }, plan.service.resource).flatMap((id) =>
    resources.get(id as ResourceId) ?? []
  );
  return describeWatch(plan, { plans: listLivePlans(files), members, waived });
}
