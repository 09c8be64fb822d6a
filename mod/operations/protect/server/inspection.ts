/** Looks at the source, for the plan and again before the pause. Changes nothing. Pure. @module */
import type { Obstacle, SourceSurvey } from "../../../base/server/source/verbs.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { predates } from "../../../base/build/build.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { isWaived, type ProtectRequest, type Service } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { askDataWorker } from "../task.ts";
import { nameSource, type ServerDetails, type ServerPlan } from "./plan.ts";
import { readLogin, readServerName } from "./request.ts";

/** An older daemon could claim the operation in the pause, and would not know how to end that. */
const FIRST_VERSION = "0.4.0";
const OBSTACLES_MAX = 20;

/** Returns the service that the source would become. Throws if something is in the way. */
export function* inspectSource(
  request: ProtectRequest,
  { status }: Cluster,
): Asking<Service<ServerDetails>> {
  const name = readServerName(request);
  const login = readLogin(request);
  const old = status.nodes.find(({ version }) => predates(version, FIRST_VERSION));
  if (old !== undefined) {
    throw cannotProtect(`${old.name} is too old for whole servers; run pentad upgrade --all`);
  }

  const survey = yield* askDataWorker("survey-source", { login });
  mustHaveNoObstacle(survey, request);

  const { fileSystems, network, workload } = survey;
  return {
    name,
    resource: groupId(name),
    units: [],
    packages: [],
    users: [],
    directories: [],
    ports: workload.ports.filter((port) => port.startsWith("tcp/")).map((port) =>
      port.replace("/", "/*:")
    ),
    extraBytes: survey.bytes,
    extraFiles: survey.files,
    notes: survey.obstacles.slice(0, OBSTACLES_MAX).map(({ what }) => `accepted: ${what}`),
    details: { login, fileSystems, network, workload },
  };
}

/** Throws if the plan no longer fits the source. The first copy may have taken hours. */
export function* mustBeAsPlanned(plan: ServerPlan): Asking<void> {
  const { login, fileSystems, network } = plan.service.details;
  const now = yield* askDataWorker("survey-source", { login });
  mustHaveNoObstacle(now, plan.request);

  const isSame = now.fileSystems.join() === fileSystems.join() &&
    now.network.addresses[0] === network.addresses[0];
  if (isSame) return;
  throw cannotProtect(`the address or file systems of ${nameSource(plan)} changed during the copy`);
}

/** Adds the network configurations that would not give a server with a new MAC its address. */
function listObstacles({ obstacles, network }: SourceSurvey): readonly Obstacle[] {
  if (network.isPortable && !network.usesDhcp) return obstacles;
  const cause = network.usesDhcp ? "comes from DHCP" : "is tied to the machine's network card";
  return [...obstacles, {
    key: "network",
    what: `${network.addresses[0]} ${cause}, so the server would not get it`,
    remedy: "configure it as a fixed address, and select the interface only by its name",
    isWaivable: false,
  }];
}

function mustHaveNoObstacle(survey: SourceSurvey, request: ProtectRequest): void {
  const lines = listObstacles(survey)
    .filter(({ key, isWaivable }) => !isWaivable || !isWaived(key, request))
    .map(({ key, what, remedy, isWaivable }) =>
      `${what}; ${remedy}${isWaivable ? `; or accept that with --waive ${shellWord(key)}` : ""}`
    );
  if (lines.length > 0) throw cannotProtect(lines.slice(0, OBSTACLES_MAX).join("\n"));
}
