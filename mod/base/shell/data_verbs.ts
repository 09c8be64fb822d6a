/**
 * The typed verbs of the data worker. A request and its result travel as JSON, so a user's path never
 * meets a shell. The worker is always of the same build as the daemon that starts it. Pure.
 *
 * @module
 */
import type { DataUser, ServiceScope } from "./data_worker.ts";

/** Each verb takes one request. `host/linux/data/data_worker.ts` has their implementations. */
export interface DataVerbs {
  "list-users"(request: { paths: readonly string[]; scope: ServiceScope }): readonly DataUser[];
}

export type DataVerb = keyof DataVerbs;
export type DataRequest<Verb extends DataVerb> = Readonly<Parameters<DataVerbs[Verb]>[0]>;
export type DataResult<Verb extends DataVerb> = ReturnType<DataVerbs[Verb]>;

/** A verb with its request. */
export type WorkerCall = {
  [Verb in DataVerb]: {
    readonly verb: Verb;
    readonly request: DataRequest<Verb>;
    readonly env?: Readonly<Record<string, string>>;
  };
}[DataVerb];

/** The variable that carries the request. Unlike an argument, other users cannot read it. */
export const REQUEST_VARIABLE = "PENTAD_DATA_REQUEST";
/** Begins the line of the worker's output that holds the result. Other lines are progress. */
export const RESULT_PREFIX = "pentad-result: ";

/** Returns the result in the output of a verb that has succeeded. */
export function parseDataResult<Verb extends DataVerb>(output: string): DataResult<Verb> {
  const line = output.split("\n").findLast((each) => each.startsWith(RESULT_PREFIX));
  return (line && JSON.parse(line.slice(RESULT_PREFIX.length))) as DataResult<Verb>;
}
