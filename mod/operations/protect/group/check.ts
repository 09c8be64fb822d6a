/** The client command of a service. It may hold a password, so only its address stores it. Pure. @module */
import { predates } from "../../../base/build/build.ts";
import {
  CHECK_PENDING,
  NO_CLIENTS,
  parseRequirements,
  printRequirements,
  requirementsPath,
} from "../../../base/requirements/record.ts";
import { ASKS_SINCE } from "../../../explain/services/answers.ts";
import { usage } from "../../disks/stored.ts";
import { resourceIn, setResource } from "../../files/definitions.ts";
import type { Ground } from "../../operation.ts";
import { isServer, type Plan } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";

/** Returns an empty text if the service has none. */
export function readCheck({ service }: Plan, cluster: Pick<Ground, "files">): string {
  return resourceIn(cluster, `ip:${service.name}`)?.get("check") ?? "";
}

/** Returns the plan's line about a new command. Throws if the service cannot have one. */
export function describeCheck(plan: Plan, check: string | undefined, cluster: Ground): string[] {
  if (check === undefined || check === readCheck(plan, cluster)) return [];
  if (check === "") return ["its check is removed"];
  if (isServer(plan.request) || plan.service.resource.startsWith("ocf:")) {
    throw usage("--check is not for a whole server or a database; see pentad ha check add");
  }
  if (plan.address === null) throw usage("--check needs --address");
  const old = cluster.status.nodes.find(({ version }) => predates(version, ASKS_SINCE));
  if (old !== undefined) {
    throw cannotProtect(`${old.name} would ignore --check; run pentad upgrade --all`);
  }
  return [
    "the other host runs its check as root; if that gets no answer, the service is restarted",
  ];
}

/** The verdict waits until a new command has passed. */
export function setCheck(plan: Plan, check: string | undefined, cluster: Ground): void {
  if (check === undefined || check === readCheck(plan, cluster)) return;
  setResource(cluster, `ip:${plan.service.name}`, { check: check || null });

  const path = requirementsPath(plan.service.resource);
  const record = parseRequirements(cluster.files.read(path));
  if (record === null) return;
  const clients = { ...record.clients ?? NO_CLIENTS, findings: check ? [CHECK_PENDING] : [] };
  cluster.files.write(path, printRequirements({ ...record, clients }));
}
