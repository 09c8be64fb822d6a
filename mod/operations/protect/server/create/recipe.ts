/** The recipe for a new Debian server, which has no source: `protect server:NAME --create`. Pure. @module */
import { predates } from "../../../../base/build/build.ts";
import type { NewServerSettings } from "../../../../base/server/create/verbs.ts";
import { groupId } from "../../../../ha/mod.ts";
import type { Asking } from "../../../calls.ts";
import type { Cluster } from "../../../operation.ts";
import { GIB } from "../../directories.ts";
import type { ProtectRequest, Service } from "../../plan.ts";
import { cannotProtect, recipe } from "../../recipe.ts";
import { askDataWorker } from "../../task.ts";
import { NEW_SERVER_PLAN } from "../plan_types.ts";
import { NO_HANDOVER } from "../recipe.ts";
import { readServerName } from "../request.ts";
import { planHostCheck } from "./plan.ts";
import { describeCreation, describeRemoval } from "./plan_text.ts";
import { listCreationTasks, listRemovalTasks } from "./tasks.ts";

/** An older daemon knows neither this recipe nor its record, and could claim the operation. */
const FIRST_VERSION = "0.5.0";
const DEFAULT_SIZE = 8 * GIB;
/** What the installation needs at its peak, with the packages' archives and apt's lists. */
const INSTALLATION = { extraBytes: 700e6, extraFiles: 15_000 };

export const CREATED_SERVER_RECIPE = recipe(NEW_SERVER_PLAN, {
  // Only the option --create chooses it.
  recognizes: () => false,
  inspect: inspectHostAsTemplate,
  inspectHost: (plan) => askDataWorker("check-server-host", planHostCheck(plan)),
  describeAll: (plan, direction) =>
    direction === "protect" ? describeCreation(plan) : describeRemoval(plan),
  protect: listCreationTasks,
  // No host keeps it, so it can be removed while it is stopped.
  keeperOf: (plan, { status }) => status.node?.name ?? plan.source,
  unprotect: listRemovalTasks,
  handover: NO_HANDOVER,
});

/** Throws if a member is too old for a server without a source. */
export function mustAllKnow({ nodes }: Cluster["status"], what: string): void {
  const old = nodes.find(({ version }) => predates(version, FIRST_VERSION));
  if (old === undefined) return;
  throw cannotProtect(`${old.name} is too old for ${what}; run pentad upgrade --all`);
}

function* inspectHostAsTemplate(
  request: ProtectRequest,
  { status }: Cluster,
): Asking<Service<NewServerSettings>> {
  const name = readServerName(request);
  if (status.serves_proxmox) {
    throw cannotProtect(
      "Proxmox VE makes containers itself; create one with pct create, or in its web interface, " +
        "and then run pentad protect ct:ID",
    );
  }
  mustAllKnow(status, "--create");

  const { address = "", release } = request;
  const survey = yield* askDataWorker("survey-new-server", { name, address, release });
  if ("refusal" in survey) throw cannotProtect(survey.refusal);
  return {
    name,
    resource: groupId(name),
    units: [],
    packages: [],
    users: [],
    directories: [],
    ports: ["tcp/*:22"],
    ...INSTALLATION,
    defaultSize: DEFAULT_SIZE,
    notes: survey.notes,
    details: survey.settings,
  };
}
