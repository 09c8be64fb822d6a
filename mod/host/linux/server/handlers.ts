/** Maps the data worker's verbs for whole servers to their implementations. @module */
import type { ServerVerb } from "../../../base/shell/data_verbs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { RECOVERY_HANDLERS } from "../recovery/handlers.ts";
import { awaitNewServer } from "./create/first_boot.ts";
import { installNewServer } from "./create/install.ts";
import { surveyNewServer } from "./create/survey.ts";
import { copyFromSource, copyToSource } from "./source/copy.ts";
import { enrollSource } from "./source/enroll.ts";
import { parkSource } from "./source/park.ts";
import { surveySource } from "./source/survey.ts";
import { unparkSource } from "./source/unpark.ts";
import { compareServer, findRunner, tryServer } from "./comparison.ts";
import { startServer } from "./run/container.ts";
import { checkServerHost } from "./run/host_check.ts";
import { checkHostMtu } from "./run/mtu.ts";
import { createGuestRoot, destroyGuest } from "./proxmox/container.ts";
import { findBridge, measureStorage } from "./proxmox/host_facts.ts";
import { withRoot } from "./proxmox/root.ts";
import { BACKUP_HANDLERS } from "../restic/verbs.ts";

export const SERVER_HANDLERS: Pick<VerbHandlers, ServerVerb> = {
  "start-server": startServer,
  "check-server-host": async (boot) => [...await checkServerHost(boot), ...checkHostMtu(boot)],
  "try-server": (request) => withRoot(request.boot, "trial", () => tryServer(request)),
  "compare-server": compareServer,
  "is-server-running": async (server) => await findRunner(server) !== null,
  "survey-source": surveySource,
  "enroll-source": enrollSource,
  "copy-from-source": (request) =>
    withRoot(request.boot, `${request.pass}-in`, () => copyFromSource(request)),
  "park-source": parkSource,
  "copy-to-source": (request) =>
    withRoot(request.boot, `${request.pass}-out`, () => copyToSource(request)),
  "unpark-source": unparkSource,
  "survey-new-server": surveyNewServer,
  "install-new-server": installNewServer,
  "await-new-server": awaitNewServer,
  "find-bridge": findBridge,
  "measure-storage": measureStorage,
  "create-guest-root": createGuestRoot,
  "destroy-guest": destroyGuest,
  ...BACKUP_HANDLERS,
  ...RECOVERY_HANDLERS,
};
