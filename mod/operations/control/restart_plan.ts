/** What `ha restart` restarts, where, and in which order. Pure. @module */
import { notesOf } from "../../base/cluster/database_lineage.ts";
import { databasePath } from "../../base/cluster/replicated_database.ts";
import type { ResourceId } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  engineOf,
  ENGINES,
  groupId,
  groupsIn,
  readResources,
  readRules,
  RESOURCES_FILE,
  RuleBook,
  RULES_FILE,
} from "../../ha/mod.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { databaseIn } from "../databases/stored.ts";
import { recordIn } from "../files/definitions.ts";
import { mustBeMovable, mustBeReady } from "../files/move_checks.ts";
import type { Cluster } from "../operation.ts";
import { mustTakeCalls } from "./calls.ts";

/** For this long after a follower has left, a restart waits for it. */
const RETURN_MS = 60_000;

/** One part of a restart. The next begins only when this one is complete. */
export type Turn =
  /** `dependents` stop and start with the resources, because of rules. */
  | {
    readonly turn: "restart";
    readonly node: string;
    readonly ids: readonly string[];
    readonly dependents: readonly string[];
  }
  /** Unless it `hadWarning` before, a fault in the database's record means that the restart failed. */
  | {
    readonly turn: "follower";
    readonly node: string;
    readonly database: string;
    readonly hadWarning: boolean;
  }
  | { readonly turn: "switchover"; readonly node: string; readonly database: string }
  /** Waits until the instance is current, with another run of its server than `not`. */
  | {
    readonly turn: "catch-up";
    readonly node: string;
    readonly database: string;
    readonly not: string | null;
  };

/** The turns for a database, around that of its resource. */
interface DatabaseTurns {
  readonly before: readonly Turn[];
  readonly after: readonly Turn[];
  /** True if the turns have restarted the writer already. */
  readonly coversWriter: boolean;
}

export const RUNNING: readonly string[] = ["started", "request_start"];

/** Returns the turns that restart a resource or a group, on the node `only` or on all of them. */
export function planRestart(cluster: Cluster, id: string, only?: string): readonly Turn[] {
  const { files, status } = cluster;
  const written = readRules(files.text(RULES_FILE), recordIn(cluster, RULES_FILE));
  const rules = new RuleBook(written, { nodes: status.nodes.map(({ name }) => name) });
  const members = groupsIn(written.rules).find(({ name }) => groupId(name) === id)?.members;
  const running = runningOf(cluster, id, members ?? [id]);
  if (only !== undefined) mustTakeCalls(status.nodes, only);
  const databases = new Map(running.flatMap((each) => {
    const turns = databaseTurns(cluster, each, { only, rules });
    return turns === null ? [] : [[each.id, turns] as const];
  }));
  const rest = running.filter((each) =>
    (only ?? each.node) === each.node && databases.get(each.id)?.coversWriter !== true
  );
  const restarts = [...Map.groupBy(rest, ({ node }) => node ?? "")].map(([node, all]): Turn => {
    const ids = all.map((each) => each.id);
    return { turn: "restart", node, ids, dependents: dependentsOf(cluster, rules, ids) };
  });
  const turns = [
    ...databases.values().flatMap(({ before }) => before),
    ...restarts,
    ...databases.values().flatMap(({ after }) => after),
  ];
  if (turns.length === 0) throw cannotRestart(`"${id}" is not running on ${only}`);
  for (const { node } of turns) mustTakeCalls(status.nodes, node);
  return turns;
}

/** The resources among `ids` that run, each instance by itself. Throws if there is none. */
function runningOf(
  { status }: Cluster,
  id: string,
  ids: readonly string[],
): readonly ResourceStatus[] {
  const all = perNode(ids.flatMap((each) => status.resources.filter((it) => it.id === each)));
  const [first] = all;
  if (first === undefined) {
    throw new ProblemError("ha.no-such-resource", `there is no resource "${id}"`);
  }
  const running = all.filter(({ state, wanted }) =>
    wanted === "started" && RUNNING.includes(state)
  );
  if (running.length > 0) return running;
  throw cannotRestart(
    first.wanted === "started"
      ? `"${first.id}" is in state ${first.state}: ${first.reason}`
      : `the wanted state of "${first.id}" is ${first.wanted}`,
  );
}

/**
 * Followers go first: a setting that breaks a server is then found while the writer still serves,
 * and PostgreSQL wants some limits raised on its followers first. Returns null for other resources.
 */
function databaseTurns(
  cluster: Cluster,
  resource: ResourceStatus,
  { only, rules }: { readonly only: string | undefined; readonly rules: RuleBook },
): DatabaseTurns | null {
  const { files, status } = cluster;
  const database = resource.id.replace(/^ocf:/, "");
  if (database === resource.id || files.read(databasePath(database)) === null) return null;
  const record = databaseIn(files, database);
  const writer = resource.node ?? "";
  const others = Object.keys(record.checks).filter((node) => node !== writer).toSorted();
  const isOnline = (node: string) =>
    status.nodes.some(({ name, state }) => name === node && state === "online");
  // A follower restarts by itself after an edit, which is when administrators ask for a restart.
  const returning = others.filter((node) =>
    !Object.hasOwn(record.current, node) && !record.rejected.includes(node) && isOnline(node) &&
    record.checks[node] === "" && cluster.now - record.at < RETURN_MS
  );
  const followers = [...others.filter((node) => Object.hasOwn(record.current, node)), ...returning];
  for (const node of others.filter((each) => !followers.includes(each))) {
    const fault = record.checks[node];
    const why = `the instance on ${node} is not current${fault ? `: ${fault}` : ""}`;
    if (node === only) throw cannotRestart(why);
    if (only !== undefined) continue;
    // The cause may be an edit that would stop the writer too.
    if (isOnline(node)) {
      throw cannotRestart(`${why}; to restart only the writer, add --node ${writer}`);
    }
    cluster.note(`${why}; it is left out`);
  }
  const asFollower = (node: string): Turn => {
    return { turn: "follower", node, database, hadWarning: Boolean(record.checks[node]) };
  };
  const before = followers.filter((node) => (only ?? node) === node).map(asFollower);
  if ((only ?? writer) !== writer) return { before, after: [], coversWriter: true };
  const after = [writer, ...followers].map((node): Turn => {
    const not = node === writer ? notesOf(record, node).proven ?? null : null;
    return { turn: "catch-up", node, database, not };
  });
  if (isSynchronous(cluster, resource.id)) return { before, after, coversWriter: false };
  // A restarted Redis may have lost its newest writes, so a follower holds the role meanwhile.
  const [deputy] = followers;
  if (deputy === undefined) {
    throw cannotRestart(`no follower of "${database}" could keep its data meanwhile`);
  }
  mustBeMovable(resource, deputy, rules);
  if (!returning.includes(deputy)) mustBeReady(resource, deputy);
  const swap: readonly Turn[] = [
    { turn: "switchover", node: deputy, database },
    asFollower(writer),
    { turn: "switchover", node: writer, database },
  ];
  return { before: [...before, ...swap], after, coversWriter: true };
}

function isSynchronous(cluster: Cluster, id: string): boolean {
  const text = cluster.files.text(RESOURCES_FILE);
  const { resources } = readResources(text, recordIn(cluster, RESOURCES_FILE));
  const action = resources.get(id as ResourceId)?.action;
  const engine = action?.kind === "ocf" ? engineOf(action) : null;
  return engine === null || ENGINES[engine].isSynchronous;
}

/** The running resources that rules make stop when `ids` do. */
function dependentsOf(
  { status }: Cluster,
  rules: RuleBook,
  ids: readonly string[],
): readonly string[] {
  const running = new Set(
    status.resources.filter(({ state, wanted }) => state === "started" && wanted === "started")
      .map(({ id }) => id),
  );
  const reached = new Set(ids as readonly ResourceId[]);
  for (const id of reached) {
    const later = rules.after(id).filter(({ strict }) => strict).map((each) => each.id);
    const followers = rules.followers(id)
      .filter(({ affinity, weight }) => affinity === "positive" && weight === null)
      .map(({ follower }) => follower);
    for (const next of [...later, ...followers]) if (running.has(next)) reached.add(next);
  }
  return [...reached].slice(ids.length);
}

function cannotRestart(why: string): ProblemError {
  return new ProblemError("ha.cannot-restart", why);
}
