/** What `protect` and `unprotect` tell about a service's clients, and check for them. Pure. @module */
import { hostOf } from "../../../base/address.ts";
import { predates } from "../../../base/build/build.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Traffic } from "../../../base/requirements/inspector_calls.ts";
import {
  CLOSED,
  identifyPort,
  listBoundPorts,
  listPublicPorts,
  namePort,
  stripPrefix,
} from "../../../base/requirements/ports.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { isEphemeral } from "../../../base/server/source/workload.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { ASKS_SINCE, type Reply } from "../../../explain/services/answers.ts";
import { isThere } from "../../../node/votes.ts";
import { ask, type Asking } from "../../calls.ts";
import { callPatiently } from "../../control/restart.ts";
import type { Cluster } from "../../operation.ts";
import { readCheck } from "../group/check.ts";
import type { Lack } from "../host_calls.ts";
import { askInspector } from "../outline.ts";
import { isWaived, type Plan, readUnitLayout } from "../plan.ts";
import { DONE, type Task, type TaskStep } from "../task.ts";

export const LAST_CHECK = "checking the service";
const NAMED_MAX = 8;
/** As long as systemd gives a unit to start. */
const START_MS = 90_000;

/** Returns the plan's lines about the ports of a new service, and about its present clients. */
export function* describeClients(plan: Plan, needs: readonly Requirement[]): Asking<string[]> {
  if (plan.before !== undefined || plan.recipe !== "unit") return [];

  const notes = needs.filter((need) => need.kind === "note");
  const ports = notes.filter(({ key }) => key.startsWith(CLOSED))
    .map(({ key }) => namePort(key.slice(CLOSED.length)));
  const traffic = yield* readTraffic(plan);
  const clients = firstOf(traffic.directClients, NAMED_MAX);
  return [
    ...notes.filter(({ key }) => key.startsWith("port:")).map(({ what }) => what),
    ...ports.length === 0 ? [] : [`the verdict waits for ${firstOf(ports, NAMED_MAX)}`],
    ...traffic.directClients.length === 0 ? [] : [
      `these clients use ${plan.source}'s own address, and would not follow it: ${clients}`,
    ],
    `it has never answered a client on ${plan.standby}; --prove tries that`,
  ];
}

/** Notes what the plain service must offer. A node of an older version would not know that task. */
export function expectAnswers(plan: Plan, cluster: Cluster): Plan {
  const { nodes, services } = cluster.status;
  if (nodes.some(({ version }) => predates(version, ASKS_SINCE))) return plan;
  const { ports = [] } = services?.find(({ name }) => name === plan.service.name) ?? {};
  const request = { ...plan.request, check: readCheck(plan, cluster) };
  const expectedPorts = listPublicPorts(ports).filter((id) => !isEphemeral(id));
  return { ...plan, request, expectedPorts };
}

/** Returns the last task of `unprotect`, which fails if that has left a dead server. */
export function planLastCheck(plan: Plan): Task[] {
  const { source, expectedPorts } = plan;
  if (expectedPorts === undefined) return [];
  return [{
    name: LAST_CHECK,
    runsOn: source,
    *run(cluster) {
      const { members } = readUnitLayout(plan);
      const { sockets, down } = yield* readTraffic(plan);
      const [fault] = [
        ...down.filter((unit) => members.includes(unit)).map((unit) => `${unit} does not run`),
        ...expectedPorts.filter((id) => !sockets.map(identifyPort).includes(id))
          .map((id) => `it does not listen on ${namePort(id)}`),
      ];
      if (fault === undefined) return yield* runLastCheck(plan, cluster);
      if (cluster.waitedMs < START_MS && !cluster.isOverdue) return { wait: fault };
      const remedy = `run journalctl -u ${plan.service.units[0]} there`;
      throw new ProblemError(
        "ha.task-failed",
        `it is a plain service on ${source}, but ${fault}; ${remedy}`,
      );
    },
  }];
}

/** The command was written for an address that is gone, so its failure is only reported. */
function* runLastCheck(plan: Plan, { status, note }: Cluster): Asking<TaskStep> {
  const { source, standby, service: { name }, request: { check: command } } = plan;
  if (!command) return DONE;

  const own = (yield* ask("memberAddresses")).find((each) => each.name === source);
  const request = { name, address: hostOf(own?.peer ?? ""), ports: [], command, greets: false };
  const client = status.nodes.find((each) => each.name === standby && isThere(each.state));
  const answer = yield* callPatiently(client?.name ?? source, { kind: "be-client", request });
  const { check }: Partial<Reply> = answer.outcome === "done" ? JSON.parse(answer.text) : {};
  const result = check?.answer === "yes" ? "passes" : `fails: ${check?.why ?? answer.text}`;
  note(`at ${request.address}, its check ${result}`);
  return DONE;
}

/** Returns what keeps the service from starting without its address. */
export function* findBoundPorts(plan: Plan): Asking<Lack[]> {
  if (plan.address === null || isWaived("bound", plan.request)) return [];
  const ports = listBoundPorts((yield* readTraffic(plan)).sockets, plan.address).map(namePort);
  return ports.length === 0 ? [] : [{
    what: `it listens on ${firstOf(ports, NAMED_MAX)} of ${
      stripPrefix(plan.address)
    }, which goes away`,
    remedy: "let it listen on all addresses, and restart it; or accept that with " +
      `pentad protect ${plan.service.name} --waive bound`,
  }];
}

function readTraffic(plan: Plan): Asking<Traffic> {
  const { members, children } = readUnitLayout(plan);
  return askInspector("readTraffic", [...members, ...children], plan.address);
}
