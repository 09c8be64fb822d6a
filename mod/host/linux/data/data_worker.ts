/**
 * `pentad data-worker VERB ARGUMENT…`, through which pentad copies and moves a user's data. It is a
 * process of its own because it waits for disks and for other processes, and must die with its job.
 *
 * @module
 */
import { findFirstError, messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  type DataVerb,
  REQUEST_VARIABLE,
  type ResolvedDirectory,
  RESULT_PREFIX,
  type ServerVerb,
} from "../../../base/shell/data_verbs.ts";
import { NO_ROOM } from "../../../base/shell/data_worker.ts";
import { formatWorkerProblem } from "../../../base/shell/worker_problem.ts";
import { nullIfAbsent } from "../fs/off_thread.ts";
import { openDirectory, openOwnedPath, UntrustedLinkError } from "../fs/resolver.ts";
import { returnVolume, takeVolume } from "../in_place/handover.ts";
import { checkVolumeStandby, inspectVolumes } from "../in_place/inspection.ts";
import { listRenameObstacles } from "../in_place/layout.ts";
import { repairSkippedUpdates } from "../packages/repair.ts";
import { keepRestorePoint, revertPackagedFiles } from "../packages/restore_point.ts";
import { listServicePackages } from "../packages/service_packages.ts";
import { findSkippedUpdates } from "../packages/skipped_updates.ts";
import { POOL_HANDLERS } from "../pool/handlers.ts";
import { RESTORE_HANDLERS } from "../restore/handlers.ts";
import { KEEPER_HANDLERS } from "../snapshots/handlers.ts";
import {
  adoptVolumes,
  copyVolumes,
  dropStagedVolumes,
  reclaimVolumes,
  stageVolumes,
} from "./container_volumes.ts";
import { measureTree } from "./copy/measure.ts";
import { addOpenFiles } from "./copy/rehearsal.ts";
import { copyToDisk, dropCopies, dropKeptDisk, keepDisk } from "./disk_copies.ts";
import { deleteVolume, formatDisk, growFileSystem } from "./service_disk.ts";
import { dropStaged, stageFromDisk, useStaged } from "./staging.ts";
import {
  clearData,
  isAsideReserved,
  moveAside,
  reserveAside,
  restoreData,
} from "./database_directories.ts";
import { assignDirectory } from "../fs/server_paths.ts";
import { mustFitInto, mustHaveRoom, NoRoomError } from "./room.ts";
import { displace, putBack, putInPlace, setAside, setEntriesAside } from "./set_aside.ts";
import { findUsers } from "./users.ts";
import type { VerbHandlers } from "./verb_handlers.ts";
import { DataWorkerError } from "./worker_call.ts";

const HANDLERS: Omit<VerbHandlers, ServerVerb> = {
  ...POOL_HANDLERS,
  ...RESTORE_HANDLERS,
  ...KEEPER_HANDLERS,
  "format-disk": formatDisk,
  "grow-file-system": growFileSystem,
  "delete-volume": deleteVolume,
  "copy-to-disk": copyToDisk,
  "measure-trees": ({ paths }) =>
    Array.fromAsync(paths, async (path) => addOpenFiles(path, await measureTree(path))),
  "drop-copies": dropCopies,
  "keep-disk": keepDisk,
  "drop-kept-disk": dropKeptDisk,
  "stage-from-disk": stageFromDisk,
  "drop-staged": dropStaged,
  "use-staged": useStaged,
  "inspect-volumes": inspectVolumes,
  "check-volume-standby": checkVolumeStandby,
  "list-rename-obstacles": listRenameObstacles,
  "take-volume": takeVolume,
  "return-volume": returnVolume,
  "copy-volumes": copyVolumes,
  "adopt-volumes": adoptVolumes,
  "reclaim-volumes": reclaimVolumes,
  "stage-volumes": stageVolumes,
  "drop-staged-volumes": dropStagedVolumes,
  async "set-aside"({ originals }) {
    for (const { path, kept } of originals) await setAside(path, kept);
  },
  async "put-back"({ originals }) {
    for (const { path, kept } of originals) await putBack(path, kept);
  },
  "resolve-directories": ({ paths }) => Array.fromAsync(paths, resolveDirectory),
  "reserve-old-data": reserveAside,
  "is-old-data-reserved": isAsideReserved,
  "keep-old-data": moveAside,
  "list-service-packages": ({ queries }) => listServicePackages(queries),
  "list-skipped-updates": findSkippedUpdates,
  "repair-skipped-updates": repairSkippedUpdates,
  "keep-restore-point": keepRestorePoint,
  "revert-packaged-files": revertPackagedFiles,
  "list-users": ({ paths, scope }) => findUsers(paths, { scope }),
};

/** The verbs that take words, for scripts. */
const VERBS: Readonly<Record<string, (...args: string[]) => Promise<void> | void>> = {
  "call": (verb) => handleCall(verb, takeRequest),
  "await-call": (verb) => handleCall(verb, () => new Response(Deno.stdin.readable).text()),
  "clear-data": clearData,
  "restore-data": restoreData,
  "assign-directory": assignDirectory,
  // Version 0.3.0 has stored scripts with this verb, for a standby that is away.
  "set-entries-aside": (directory, folder, ...tests) => setEntriesAside(directory, folder, tests),
  "displace": displace,
  "put-in-place": putInPlace,
  "check-room": (place, bytes, what) => mustHaveRoom(place, Number(bytes), what),
  "check-move": (folder, ...paths) => mustFitInto(folder, paths),
  async "make-directory"(path) {
    using _made = await openDirectory(path, { create: 0o755 });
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
  } catch (thrown) {
    const error = findFirstError(thrown);
    console.error(describeFailure(error));
    if (error instanceof DataWorkerError) return error.exitCode;
    return error instanceof NoRoomError ? NO_ROOM : 1;
  }
}

async function handleCall(
  verb: string,
  readRequest: () => string | undefined | Promise<string>,
): Promise<void> {
  // Only the verbs of whole servers need a library, which the other calls should not wait for.
  const handlers: Partial<VerbHandlers> = Object.hasOwn(HANDLERS, verb)
    ? HANDLERS
    : (await import("../server/handlers.ts")).SERVER_HANDLERS;
  const handler = Object.hasOwn(handlers, verb) ? handlers[verb as DataVerb] : undefined;
  const request = await readRequest();
  if (!request || handler === undefined) throw new Error(`invalid call of "${verb}"`);

  const result: unknown = await handler(JSON.parse(request));
  if (result !== undefined) console.log(RESULT_PREFIX + JSON.stringify(result));
}

/** The request may hold a secret, which the programs of a service's user must not inherit. */
function takeRequest(): string | undefined {
  const request = Deno.env.get(REQUEST_VARIABLE);
  Deno.env.delete(REQUEST_VARIABLE);
  return request;
}

async function resolveDirectory(path: string): Promise<ResolvedDirectory> {
  try {
    using found = await openOwnedPath(path).catch(nullIfAbsent);
    return { real: found?.info.isDirectory ? found.path : null };
  } catch (error) {
    if (error instanceof UntrustedLinkError) return { refusal: error.problem.why };
    throw error;
  }
}

function describeFailure(error: unknown): string {
  return error instanceof ProblemError ? formatWorkerProblem(error.problem) : messageOf(error);
}
