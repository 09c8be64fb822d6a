/** Maps the data worker's verbs for whole servers to their implementations. @module */
import type { ServerVerb } from "../../../base/shell/data_verbs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { copyFromSource, copyToSource } from "./source/copy.ts";
import { enrollSource } from "./source/enroll.ts";
import { parkSource } from "./source/park.ts";
import { surveySource } from "./source/survey.ts";
import { unparkSource } from "./source/unpark.ts";
import { compareServer, tryServer } from "./comparison.ts";
import { findRunningServer, startServer } from "./run/container.ts";
import { checkServerHost } from "./run/host_check.ts";

export const SERVER_HANDLERS: Pick<VerbHandlers, ServerVerb> = {
  "start-server": startServer,
  "check-server-host": checkServerHost,
  "try-server": tryServer,
  "compare-server": compareServer,
  "is-server-running": async ({ name }) => await findRunningServer(name) !== null,
  "survey-source": surveySource,
  "enroll-source": enrollSource,
  "copy-from-source": copyFromSource,
  "park-source": parkSource,
  "copy-to-source": copyToSource,
  "unpark-source": unparkSource,
};
