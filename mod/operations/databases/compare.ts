/**
 * `database compare`: finds out whether the follower holds the writer's rows, and gives it a new
 * copy on request. The writer's node does the work, so there is nothing to undo. Pure.
 *
 * @module
 */
import * as z from "zod";
import { predates } from "../../base/build/build.ts";
import type { ComparisonReport, ComparisonStep } from "../../base/databases/comparison.ts";
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { problem, ProblemError } from "../../base/problem/problem.ts";
import { ENGINES } from "../../ha/mod.ts";
import type { Answer } from "../../streams.ts";
import { ask, type Asking } from "../calls.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  waitOrGiveUp,
} from "../operation.ts";
import { mustBeManaged } from "../protect/record.ts";
import { databaseName, definitionIn } from "./definition.ts";
import { databaseIn } from "./stored.ts";

const FIRST_VERSION = "0.4.0";

interface CompareState {
  readonly name: string;
  readonly writer: string;
  readonly follower: string;
  readonly key: string;
  readonly repair: boolean;
  /** Present while the follower gets a new copy. */
  readonly report?: ComparisonReport;
}

export const DATABASE_COMPARE = operation({
  name: "database compare",
  method: "POST",
  path: "/v1/databases/{name}/compare",
  summary: "Compares the tables of MariaDB's writer and follower, while clients write",
  input: () => ({
    name: databaseName(),
    repair: z.boolean().default(false).meta({
      description: "If they differ, set the follower's data aside, and give it a new copy",
    }),
  }),
  result: () =>
    z.strictObject({
      tables: z.number().int(),
      differing: z.number().int(),
      differences: z.array(z.string()).readonly().meta({ description: "The first of those" }),
    }),
  problems: [
    "ha.no-database",
    "ha.cannot-compare",
    "ha.copies-differ",
    "ha.node-too-old",
    "ha.node-silent",
    "ha.service-unmanaged",
    "ha.bad-file",
  ],
  timeoutS: 600,
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  begin({ name, repair }, cluster): FirstStep<CompareState, ComparisonReport> {
    const { writer, current } = databaseIn(cluster.files, name);
    if (definitionIn(cluster, name).agent !== ENGINES.mariadb.agent) {
      throw cannotCompare("only MariaDB's copies can be compared");
    }
    mustBeManaged(cluster.files, databaseResource(name));
    const old = cluster.status.nodes.find(({ version }) => predates(version, FIRST_VERSION));
    if (old !== undefined) {
      throw new ProblemError("ha.node-too-old", `"${old.name}" runs pentad ${old.version}`);
    }
    const follower = Object.keys(current).find((node) => node !== writer);
    if (writer === null || follower === undefined) {
      throw cannotCompare("it has no current follower");
    }

    const key = `${cluster.status.node?.name} ${cluster.now}`;
    const progress = `comparing the tables on ${writer} and ${follower}`;
    return { state: { name, writer, follower, key, repair }, progress };
  },
  steps: { next, undo: () => UNDONE },
});

/** Reading and copying may take hours, so the time limit applies only while something is wrong. */
function* next(
  state: CompareState,
  cluster: Cluster,
): Asking<Step<CompareState, ComparisonReport>> {
  const { name, writer, follower, report } = state;
  const database = databaseIn(cluster.files, name);
  if (database.writer !== writer) throw cannotCompare("the writer has changed");
  if (report === undefined) return yield* awaitReport(state, cluster);

  const isCurrent = Object.hasOwn(database.current, follower);
  if (isCurrent && (yield* askNode(follower, name, { kind: "renew" })).outcome === "done") {
    cluster.note(`${follower} has a new copy; pentad events says where its old data is`);
    return { result: report };
  }
  const isUp = cluster.status.nodes.some((node) =>
    node.name === follower && node.state === "online"
  );
  const fault = isUp ? database.checks[follower] : "it is not online";
  return fault
    ? waitOrGiveUp(cluster, `${follower}: ${fault}`)
    : { wait: `copying the data to ${follower}` };
}

function* awaitReport(
  state: CompareState,
  cluster: Cluster,
): Asking<Step<CompareState, ComparisonReport>> {
  const { name, writer, follower, key, repair } = state;
  const { outcome, text } = yield* askNode(writer, name, { kind: "run", key, follower });
  if (outcome === "pending") return { wait: text };

  const report: ComparisonReport = JSON.parse(text);
  if (report.differing === 0) {
    cluster.note(
      `${writer} and ${follower} hold the same rows (tables compared: ${report.tables})`,
    );
    return { result: report };
  }
  for (const difference of report.differences) cluster.note(difference);
  if (!repair) {
    const why =
      `${report.differing} of ${report.tables} tables differ between the writer on ${writer} and ${follower}`;
    return { problem: problem("ha.copies-differ", why), isUndone: true };
  }

  return { state: { ...state, report }, progress: `copying the data to ${follower}` };
}

function* askNode(node: string, name: string, step: ComparisonStep): Asking<Answer> {
  const answer = yield* ask("callMember", node, {
    kind: "compare",
    id: databaseResource(name),
    step,
  });
  if (answer.outcome !== "done" && answer.outcome !== "pending") throw cannotCompare(answer.text);
  return answer;
}

function cannotCompare(why: string): ProblemError {
  return new ProblemError("ha.cannot-compare", why);
}
