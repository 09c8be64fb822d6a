/** Declares how a verb of the data worker is implemented. @module */
import type { DataRequest, DataResult, DataVerb } from "../../../base/shell/data_verbs.ts";

/** Holds the implementation of each verb. */
export type VerbHandlers = {
  readonly [Verb in DataVerb]: (
    request: DataRequest<Verb>,
  ) => DataResult<Verb> | Promise<DataResult<Verb>>;
};
