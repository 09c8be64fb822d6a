/**
 * `service fetch`: gives this node's host some files and passwords of another. Findings print it as
 * their remedy, because hosts that have joined by ticket cannot log in to each other. Pure.
 *
 * @module
 */
import * as z from "zod";
import { predates } from "../../../base/build/build.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  FETCHED_MAX,
  isFetchablePath,
  PASSWORD_PREFIX,
  REPLACED_FOLDER,
} from "../../../base/requirements/fetchable.ts";
import { TREE_FILES } from "../../../base/stored/tree_files.ts";
import { isThere } from "../../../node/votes.ts";
import type { Asking } from "../../calls.ts";
import { membersOf, mustBeMembers, nodeName } from "../../disks/stored.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  type UndoStep,
} from "../../operation.ts";
import { askInspector } from "../outline.ts";
import { PROTECT_LOCK } from "../plan.ts";
import { DONE, type Task } from "../task.ts";
import {
  advance,
  type ListStep,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../task_list.ts";

const FIRST_VERSION = "0.4.0";
const ARCHIVE_FILE = TREE_FILES.pendingFetch.path;
/** A file of the tree has at most 1 MiB. */
const ARCHIVE_CHARACTERS_MAX = 1_000_000;

interface Fetch {
  readonly source: string;
  readonly target: string;
  readonly items: readonly string[];
}

type State = Fetch & { readonly position: Position };
type Result = { readonly plan: readonly string[] };

export const FETCH = operation({
  name: "service fetch",
  method: "POST",
  path: "/v1/services/fetch",
  summary: "Gives this node's host files and passwords that a service needs, from another host",
  input: () => ({
    source: nodeName(),
    items: z.array(z.string().max(4096)).min(1).max(FETCHED_MAX).meta({
      description: "Each is the path of a file, or password:USER",
    }),
  }),
  result: () => z.strictObject({ plan: z.array(z.string()).readonly() }),
  problems: ["cli.usage", "ha.no-such-node", "ha.cannot-fetch"],
  subject: ({ source }) => source,
  locks: () => [PROTECT_LOCK],
  begin({ source, items }, cluster): FirstStep<State, Result> {
    const request = { source, target: cluster.status.node?.name ?? "", items: [...new Set(items)] };
    mustBeMembers(membersOf(cluster), [source]);
    const obstacle = findObstacle(request, cluster);
    if (obstacle !== null) throw new ProblemError("ha.cannot-fetch", obstacle);

    const preview = describe(request);
    for (const line of preview.plan) cluster.note(line);
    return { ...advance(request, moveToFirst(listTasks(request))), preview };
  },
  steps: {
    *next(state, cluster): Asking<Step<State, Result>> {
      return settle(state, yield* runTasks(listTasks(state), state.position, cluster));
    },
    *undo(state, cluster): Asking<UndoStep<State, Result>> {
      const step = yield* undoTasks(listTasks(state), state.position, cluster);
      return "isUndone" in step ? step : settle(state, step);
    },
  },
});

function findObstacle({ source, target, items }: Fetch, { status }: Cluster): string | null {
  const wrong = items.find((item) => !item.startsWith(PASSWORD_PREFIX) && !isFetchablePath(item));
  if (wrong !== undefined) return `"${wrong}" is not the full path of a file that hosts may share`;
  if (source === target) return `this is ${source}; run the command on the host that lacks them`;

  for (const { name, state, version } of status.nodes) {
    if (name === source && !isThere(state)) return `${name} is ${state}`;
    if (predates(version, FIRST_VERSION)) return `${name} is too old; run pentad upgrade --all`;
  }
  return null;
}

function describe({ source, target, items }: Fetch): Result {
  const lines = items.map((item) =>
    item.startsWith(PASSWORD_PREFIX)
      ? `${
        item.slice(PASSWORD_PREFIX.length)
      } can log in to ${target} with the password of ${source}`
      : `${target} gets ${item} from ${source}, with its owner and mode`
  );
  return { plan: [...lines, `${target} keeps what this replaces in ${REPLACED_FOLDER}`] };
}

function listTasks({ source, target, items }: Fetch): readonly Task[] {
  const dropArchive = ({ files }: Cluster) => {
    files.remove(ARCHIVE_FILE);
    return DONE;
  };
  return [{
    name: `reading on ${source}`,
    runsOn: source,
    *run({ files }) {
      const archive = yield* nameHost(source, askInspector("packItems", items));
      if (archive.length > ARCHIVE_CHARACTERS_MAX) {
        throw new ProblemError(
          "ha.cannot-fetch",
          "together they are too large; name fewer at once",
        );
      }
      files.write(ARCHIVE_FILE, archive);
      return DONE;
    },
    undo: dropArchive,
  }, {
    name: `writing on ${target}`,
    node: target,
    isPointOfNoReturn: true,
    *run(cluster) {
      yield* nameHost(target, askInspector("installItems", cluster.files.text(ARCHIVE_FILE)));
      return dropArchive(cluster);
    },
  }];
}

/** Makes a failure of the inspector say on which host it has happened. */
function* nameHost<Answer>(node: string, call: Asking<Answer>): Asking<Answer> {
  try {
    return yield* call;
  } catch (error) {
    if (!(error instanceof ProblemError) || error.problem.code !== "ha.task-failed") throw error;
    throw new ProblemError("ha.cannot-fetch", error.problem.why.replace(/^[^:]*:/, `${node}:`));
  }
}

function settle(state: State, step: ListStep): Step<State, Result> {
  if ("wait" in step) return step;
  return "isDone" in step ? { result: describe(state), did: "done" } : advance(state, step);
}
