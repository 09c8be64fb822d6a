/** Looks at the source, for the plan and again before the pause. Changes nothing. Pure. @module */
import type {
  SourceLogin,
  SourceNetwork,
  SourceSurvey,
} from "../../../base/server/source/verbs.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { predates } from "../../../base/build/build.ts";
import { CARRIED_FILE } from "../../../base/server/network/server_files.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { isWaived, type ProtectRequest, type Service } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { askDataWorker } from "../task.ts";
import { nameSource, renewsLease } from "./plan.ts";
import type { ServerDetails, ServerPlan } from "./plan_types.ts";
import { chooseStorage, planGuest } from "./proxmox/planning.ts";
import { readLogin, readServerName } from "./request.ts";
import { checkNotifications, mustSpareAddress } from "./source_node.ts";

/** An older daemon could claim the operation in the pause, and would not know how to end that. */
const FIRST_VERSION = "0.4.0";
const NETWORK_VERSION = "0.5.0";
const OBSTACLES_MAX = 20;
const NAMED_MAX = 3;
/** Marks the lines of a plan that are about this source, among those that every plan has. */
const ATTENTION = "ATTENTION: ";

/** Returns the service that the source would become. Throws if something is in the way. */
export function* inspectSource(
  request: ProtectRequest,
  cluster: Cluster,
): Asking<Service<ServerDetails>> {
  const { status, files } = cluster;
  const storage = status.serves_proxmox ? chooseStorage(request, cluster) : null;
  const name = readServerName(request);
  const login = readLogin(request);
  const old = status.nodes.find(({ version }) => predates(version, FIRST_VERSION));
  if (old !== undefined) {
    throw cannotProtect(`${old.name} is too old for whole servers; run pentad upgrade --all`);
  }
  if (login === null && status.resources.length > 0) {
    const ids = firstOf(status.resources.map(({ id }) => id), NAMED_MAX);
    throw cannotProtect(
      `this host's units would be parked, and ${ids} may need them; unprotect or remove those first`,
    );
  }

  const found = yield* surveySource(login, request, false);
  const silenced = login === null ? checkNotifications(files, found.workload) : [];
  const network = request.keep_mac ? insistOnMac(found.network) : found.network;
  const notes = [...noteUnusedConfiguration(network, login === null), ...found.notes];
  if (login !== null) notes.push(...noteNewMac(network, request));
  const survey = { ...found, network, notes, obstacles: [...found.obstacles, ...silenced] };
  mustHaveNoObstacle(survey, request);
  mustAgreeOnMac(survey, request, cluster);

  const { fileSystems, workload } = survey;
  const sourceNode = login === null ? status.node?.name ?? "" : null;
  const guest = storage === null ? null : yield* planGuest({ request, survey, storage }, cluster);
  const accepted = survey.obstacles.slice(0, OBSTACLES_MAX);
  const differences = [...accepted.map(({ what }) => `accepted: ${what}`), ...survey.notes];
  return {
    name,
    resource: guest ? `ct:${guest.vmid}` : groupId(name),
    units: [],
    packages: [],
    users: [],
    directories: [],
    ports: workload.ports.filter((port) => port.startsWith("tcp/")).map((port) =>
      port.replace("/", "/*:")
    ),
    extraBytes: survey.bytes,
    extraFiles: survey.files,
    extraBusyBytes: survey.busyBytes ?? 0,
    ...survey.encryption.length > 0 && { encryption: survey.encryption },
    notes: differences.map((each) => `${ATTENTION}${each}`),
    details: {
      login,
      sourceNode,
      machineHash: survey.machineHash,
      fileSystems,
      network,
      workload,
      differences,
      acceptedKeys: accepted.map(({ key }) => key),
      ...guest && { guest },
    },
  };
}

/** Throws if the plan no longer fits the source. The first copy may have taken hours. */
export function* mustBeAsPlanned(plan: ServerPlan): Asking<void> {
  const { login, fileSystems, network } = plan.service.details;
  const now = yield* surveySource(login, plan.request, true);

  const isSame = now.fileSystems.join() === fileSystems.join() &&
    now.network.addresses.join() === network.addresses.join();
  if (isSame) return;
  throw cannotProtect(`the address or file systems of ${nameSource(plan)} changed during the copy`);
}

function* surveySource(
  login: SourceLogin,
  request: ProtectRequest,
  isRepeated: boolean,
): Asking<SourceSurvey> {
  const { address } = request;
  const survey = yield* askDataWorker("survey-source", { login, address, isRepeated });
  mustHaveNoObstacle(survey, request);
  if (address !== undefined) yield* mustSpareAddress(address, survey.network);
  return survey;
}

/** Returns a note for the plan and for `status`, if an edit of the own configuration would do nothing. */
function noteUnusedConfiguration({ isPortable }: SourceNetwork, isNode: boolean): string[] {
  if (isPortable && !isNode) return [];
  return [
    `its own network configuration stays off; to change its routes or further addresses, edit its ${CARRIED_FILE}`,
  ];
}

/** Returns a note for the plan and for `status`, if the server does not get the source's MAC. */
function noteNewMac(network: SourceNetwork, request: ProtectRequest): string[] {
  if (renewsLease(network, request) || network.setup?.needsMac) return [];
  return [
    `its MAC is new, so a licence or a filter that is bound to ${network.mac} stops working; ` +
    "protect keeps the old one with --keep-mac",
  ];
}

function insistOnMac(network: SourceNetwork): SourceNetwork {
  return { ...network, ...network.setup && { setup: { ...network.setup, needsMac: true } } };
}

/** A node with 0.4.0 may take the operation over, and would then give the server another MAC. */
function mustAgreeOnMac(
  { network }: SourceSurvey,
  request: ProtectRequest,
  { status }: Cluster,
): void {
  const old = status.nodes.find(({ version }) => predates(version, NETWORK_VERSION));
  if (old === undefined || request.source === undefined) return;

  const keepsMac = renewsLease(network, request) || network.setup?.needsMac === true;
  if (keepsMac === (network.usesDhcp && network.isPortable)) return;
  throw cannotProtect(
    `${old.name} is too old for the network of this source; run pentad upgrade --all`,
  );
}

function mustHaveNoObstacle(survey: SourceSurvey, request: ProtectRequest): void {
  const lines = survey.obstacles
    .filter(({ key, isWaivable }) => !isWaivable || !isWaived(key, request))
    .map(({ key, what, remedy, isWaivable }) =>
      `${what}; ${remedy}${isWaivable ? `; or accept that with --waive ${shellWord(key)}` : ""}`
    );
  if (lines.length > 0) throw cannotProtect(lines.slice(0, OBSTACLES_MAX).join("\n"));
}
