/**
 * `ha restart`: restarts a resource where it runs, one node after the other. Each node finishes a
 * restart that it has begun by itself, so this operation never has anything to undo. Pure.
 *
 * @module
 */
import * as z from "zod";
import { notesOf } from "../../base/cluster/database_lineage.ts";
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { perNode } from "../../base/instances.ts";
import { problem, ProblemError } from "../../base/problem/problem.ts";
import type { Answer } from "../../streams.ts";
import { ask, type Asking } from "../calls.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { databaseIn } from "../databases/stored.ts";
import { orderManager } from "../files/definitions.ts";
import {
  type Cluster,
  type FirstStep,
  type GiveUp,
  operation,
  type Step,
  UNDONE,
  type Wait,
  waitOrGiveUp,
} from "../operation.ts";
import type { MemberCall } from "./calls.ts";
import { planRestart, RUNNING, type Turn } from "./restart_plan.ts";

interface Restart {
  readonly turns: readonly Turn[];
  /** The index of the current turn. */
  readonly at: number;
  /** What the current turn noted when it began; null until then. */
  readonly begun: string | null;
  /** Tells this operation's requests from those of others. */
  readonly key: string;
}

interface Restarted {
  readonly nodes: readonly string[];
}

const COMPLETE = "complete";
type Outcome = typeof COMPLETE | { readonly begun: string } | Wait | GiveUp;
type TurnOf<Name extends Turn["turn"]> = Extract<Turn, { readonly turn: Name }>;

/** The states in which a resource that its node does not have may still start there. */
const AWAITED: readonly string[] = [...RUNNING, "fence", "freeze"];

export const RESTART = operation({
  name: "ha restart",
  method: "POST",
  path: "/v1/ha/resources/{id}/restart",
  summary: "Restarts a resource or a group where it runs; instances go one after the other",
  input: () => ({
    id: z.string().max(100),
    node: z.string().max(100).optional().meta({ description: "Only the instance on this node" }),
  }),
  result: () => z.strictObject({ nodes: z.array(z.string()).readonly() }),
  problems: [
    "ha.no-such-resource",
    "ha.no-such-node",
    "ha.cannot-restart",
    "ha.node-too-old",
    "ha.cannot-move",
    "ha.not-ready",
    "ha.disarmed",
  ],
  timeoutS: 600,
  subject: ({ id }) => id,
  locks: ({ id }) => [id.replace(/^ocf:/, "database ").replace(/^group:/, "group ")],
  begin({ id, node }, cluster): FirstStep<Restart, Restarted> {
    mustBeArmed(cluster);
    const turns = planRestart(cluster, id, node);
    const dependents = new Set(turns.flatMap((each) => "ids" in each ? each.dependents : []));
    if (dependents.size > 0) {
      cluster.note(`what depends on it restarts too: ${[...dependents].join(", ")}`);
    }
    if (cluster.isDryRun) { for (const turn of turns) cluster.note(`step: ${progressOf(turn)}`); }
    const key = `${cluster.status.node?.name} ${cluster.now}`;
    return advance({ turns, at: 0, begun: null, key });
  },
  steps: { next, undo: () => UNDONE },
});

function advance(state: Restart): FirstStep<Restart, Restarted> {
  const restarts = state.turns.filter(({ turn }) => turn === "restart" || turn === "follower");
  const result = { nodes: [...new Set(restarts.map(({ node }) => node))] };
  const turn = state.turns[state.at];
  return turn === undefined ? { result } : { state, progress: progressOf(turn), preview: result };
}

function progressOf(turn: Turn): string {
  switch (turn.turn) {
    case "restart":
      return `restarting ${turn.ids.join(", ")} on ${turn.node}`;
    case "follower":
      return `restarting the follower of ${turn.database} on ${turn.node}`;
    case "switchover":
      return `making ${turn.node} the writer of ${turn.database}`;
    case "catch-up":
      return `waiting until the instance of ${turn.database} on ${turn.node} is current`;
  }
}

function* next(state: Restart, cluster: Cluster): Asking<Step<Restart, Restarted>> {
  const outcome = yield* take(state, cluster);
  if (outcome === COMPLETE) return advance({ ...state, at: state.at + 1, begun: null });
  return "begun" in outcome ? advance({ ...state, ...outcome }) : outcome;
}

function* take(state: Restart, cluster: Cluster): Asking<Outcome> {
  const turn = state.turns[state.at];
  switch (turn?.turn) {
    case "restart":
      return yield* state.begun === null
        ? beginRestart(turn, state, cluster)
        : awaitRestart(turn, cluster);
    case "follower":
      return yield* restartFollower(turn, state.begun, cluster);
    case "switchover":
      return switchOver(turn, state.begun, cluster);
    case "catch-up":
      return catchUp(turn, cluster);
    case undefined:
      return COMPLETE;
  }
}

function* beginRestart(
  { node, ids }: TurnOf<"restart">,
  { key, at }: Restart,
  cluster: Cluster,
): Asking<Outcome> {
  const { outcome, text } = yield* callPatiently(node, { kind: "restart", ids, key });
  if (outcome === "done") return { begun: key };
  if (outcome !== "failed") return whereIs(ids, node, cluster) ?? waitOrGiveUp(cluster, text);
  return { problem: problem("ha.cannot-restart", text), isUndone: at === 0 };
}

function* awaitRestart(
  { node, ids, dependents }: TurnOf<"restart">,
  cluster: Cluster,
): Asking<Outcome> {
  const { outcome, text } = yield* callPatiently(node, { kind: "restart-progress", ids });
  if (outcome === "failed") return failed(text);
  if (outcome !== "done") {
    const what = outcome === "absent" ? `${text} has not started on ${node} yet` : text;
    return whereIs(ids, node, cluster) ?? waitOrGiveUp(cluster, what);
  }
  const wanted = cluster.status.resources
    .filter(({ id, wanted }) => dependents.includes(id) && wanted === "started");
  const broken = wanted.find(({ state }) => state === "error");
  if (broken !== undefined) return failed(`${broken.id} depends on it, and ${broken.reason}`);
  const late = perNode(wanted).find(({ state }) => state !== "started" && state !== "error");
  return late === undefined ? COMPLETE : waitOrGiveUp(cluster, `${late.id} is ${late.state}`);
}

/** Ends the operation if a resource is no longer meant to run on `node`; otherwise null. */
function whereIs(ids: readonly string[], node: string, { status }: Cluster): GiveUp | null {
  for (const id of ids) {
    const all = perNode(status.resources.filter((each) => each.id === id));
    const now = all.find((each) => each.node === node) ?? all[0];
    if (now === undefined) return failed(`${id} has been removed`);
    if (now.node === node && AWAITED.includes(now.state)) continue;
    const place = now.node === null ? "" : ` on ${now.node}`;
    return failed(`${id} has left ${node}, and is in state ${now.state}${place}: ${now.reason}`);
  }
  return null;
}

/** `run` names the server that is to be replaced. */
export function* restartFollower(
  { node, database, hadWarning }: TurnOf<"follower">,
  run: string | null,
  cluster: Cluster,
): Asking<Outcome> {
  if (run === null) {
    const begun = currentRun(cluster, database, node);
    if (begun !== null) return { begun };
  } else {
    const id = databaseResource(database);
    const { outcome, text } = yield* callPatiently(node, { kind: "restart-follower", id, run });
    if (outcome === "failed") return failed(`the follower on ${node}: ${text}`);
    if (outcome !== "done") return waitOrGiveUp(cluster, text);
    if ((currentRun(cluster, database, node) ?? run) !== run) return COMPLETE;
  }
  const fault = databaseIn(cluster.files, database).checks[node];
  return fault && !hadWarning
    ? failed(`the follower on ${node}: ${fault}`)
    : awaitFollower(cluster, database, node);
}

function switchOver(
  { node, database }: TurnOf<"switchover">,
  begun: string | null,
  cluster: Cluster,
): Outcome {
  const id = databaseResource(database);
  const now = cluster.status.resources.find((each) => each.id === id);
  if (now?.node === node && now.state === "started") return COMPLETE;
  if (begun !== null) return waitOrGiveUp(cluster, `${id} is ${now?.state}: ${now?.reason}`);
  if (currentRun(cluster, database, node) === null) return awaitFollower(cluster, database, node);
  orderManager(cluster, `migrate ${id} ${node} cold`);
  return { begun: node };
}

function catchUp({ node, database, not }: TurnOf<"catch-up">, cluster: Cluster): Outcome {
  const run = currentRun(cluster, database, node);
  if (run === null) return awaitFollower(cluster, database, node);
  return run === not ? failed(`the server on ${node} has kept running; try again`) : COMPLETE;
}

/** The run of a node's server, if that is known to have every transaction; otherwise null. */
export function currentRun({ files }: Cluster, database: string, node: string): string | null {
  const record = databaseIn(files, database);
  return Object.hasOwn(record.current, node) ? notesOf(record, node).proven ?? null : null;
}

function awaitFollower(cluster: Cluster, database: string, node: string): Wait | GiveUp {
  const why = databaseIn(cluster.files, database).checks[node];
  return waitOrGiveUp(cluster, `the instance on ${node} has not caught up${why ? `: ${why}` : ""}`);
}

/** A node that does not answer may be restarting its daemon, so that counts as `pending`. */
export function* callPatiently(node: string, what: MemberCall): Asking<Answer> {
  try {
    return yield* ask("callMember", node, what);
  } catch (error) {
    if (!(error instanceof ProblemError) || error.problem.code !== "ha.node-silent") throw error;
    return { outcome: "pending", text: error.problem.why };
  }
}

function failed(why: string): GiveUp {
  return { problem: problem("ha.restart-failed", why), isUndone: false };
}
