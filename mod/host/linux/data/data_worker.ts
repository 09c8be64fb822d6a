/**
 * `pentad data-worker VERB ARGUMENT…`, through which every script moves a user's data. It is a
 * process of its own because it waits for disks and for other processes, and must die with its job.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError, PROBLEMS } from "../../../base/problem/problem.ts";
import {
  type DataRequest,
  type DataResult,
  type DataVerb,
  REQUEST_VARIABLE,
  RESULT_PREFIX,
} from "../../../base/shell/data_verbs.ts";
import { NO_ROOM, TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { mustFitInto, mustHaveRoom, NoRoomError } from "./room.ts";
import {
  displace,
  mustBeUnused,
  putInPlace,
  reuseVolume,
  setAside,
  setEntriesAside,
} from "./set_aside.ts";
import { findUsers } from "./users.ts";
import { StillMountedError } from "./volumes.ts";
import { DataWorkerError } from "./worker_call.ts";

type VerbHandlers = {
  readonly [Verb in DataVerb]: (
    request: DataRequest<Verb>,
  ) => DataResult<Verb> | Promise<DataResult<Verb>>;
};

const HANDLERS: VerbHandlers = {
  "list-users": ({ paths, scope }) => findUsers(paths, { scope }),
};

/** The verbs that take words, for scripts. */
const VERBS: Readonly<Record<string, (...args: string[]) => Promise<void> | void>> = {
  "call": handleCall,
  "set-aside": setAside,
  "set-entries-aside": (directory, folder, ...tests) => setEntriesAside(directory, folder, tests),
  "reuse-volume": reuseVolume,
  "displace": displace,
  "put-in-place": putInPlace,
  "check-room": (place, bytes, what) => mustHaveRoom(place, Number(bytes), what),
  "check-move": (folder, ...paths) => mustFitInto(folder, paths),
  "check-writers": (...paths) => mustBeUnused(paths, ({ usage }) => usage === "writes"),
  async "list-users"(scope, ...paths) {
    for (const user of await findUsers(paths, { scope: JSON.parse(scope) })) {
      console.log(JSON.stringify(user));
    }
  },
};

/** Returns the exit status. The cause of a failure is one line on the standard error. */
export async function runDataWorker([verb = "", ...args]: readonly string[]): Promise<number> {
  try {
    const work = Object.hasOwn(VERBS, verb) ? VERBS[verb] : undefined;
    if (work === undefined || args.length < work.length) {
      throw new Error(`invalid call of "${verb}"`);
    }
    await work(...args);
    return 0;
  } catch (error) {
    console.error(describeFailure(error));
    if (error instanceof DataWorkerError) return error.exitCode;
    return error instanceof NoRoomError
      ? NO_ROOM
      : error instanceof StillMountedError
      ? TRY_AGAIN
      : 1;
  }
}

async function handleCall(verb: string): Promise<void> {
  const request = Deno.env.get(REQUEST_VARIABLE);
  if (request === undefined || !Object.hasOwn(HANDLERS, verb)) {
    throw new Error(`invalid call of "${verb}"`);
  }
  // The request may hold a secret, which the programs of a service's user must not inherit.
  Deno.env.delete(REQUEST_VARIABLE);

  const result: unknown = await HANDLERS[verb as DataVerb](JSON.parse(request));
  if (result !== undefined) console.log(RESULT_PREFIX + JSON.stringify(result));
}

function describeFailure(error: unknown): string {
  if (!(error instanceof ProblemError)) return messageOf(error);
  const { why, code } = error.problem;
  return `${why}; ${PROBLEMS[code].remedy} (${code})`;
}
