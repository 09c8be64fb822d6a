/**
 * `import --apply`: disarms HA, so that nothing starts while the old cluster manager may still run
 * it, and then writes the import. HA stays disarmed, unless nothing was written.
 *
 * The import is a transaction of its own, so that `config undo` can take it back. It may hold
 * secrets, so it is not stored with the operation, and another node cannot write it. Pure.
 *
 * @module
 */
import * as z from "zod";
import { type ProblemCode, ProblemError } from "../../base/problem/problem.ts";
import { ask, type Asking } from "../calls.ts";
import { checkIn } from "../checks/edit.ts";
import { resourceIn, ruleIn } from "../files/definitions.ts";
import {
  type Cluster,
  type Finish,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import { disarm, HA_MODE_LOCK, rearm, REARM_FILE, whyNotDisarmed } from "./ha_mode.ts";
import { IMPORT_PROBLEMS, type Imported, importShape } from "./imported.ts";

/** Another client was faster, and may have written the very thing that marks this import. */
const OVERTAKEN: readonly ProblemCode[] = ["import.exists", "config.version-mismatch"];

interface Import {
  readonly phase: "disarming" | "importing";
  /** The first of each thing in the import, by which another node can tell that it was written. */
  readonly marks: {
    readonly resource?: string | undefined;
    readonly rule?: string | undefined;
    readonly check?: string | undefined;
    readonly path?: string | undefined;
  };
}

interface Written {
  readonly txn_id: string | null;
}

export const IMPORT = operation({
  name: "import",
  method: "POST",
  path: "/v1/imports",
  summary: "Disarms HA, and adds resources, rules and files in one transaction; HA stays disarmed",
  input: importShape,
  hasSecrets: true,
  result: () =>
    z.strictObject({
      txn_id: z.string().nullable().meta({
        description: "Null if its node was interrupted right after it; the history has it",
      }),
    }),
  problems: [...IMPORT_PROBLEMS, "ha.not-settled"],
  subject: () => "",
  locks: () => [HA_MODE_LOCK],
  *begin(given, cluster): Asking<FirstStep<Import, Written>> {
    yield* ask("checkImport", given);
    disarm(cluster.files, cluster.status);
    const { resources: [resource], rules: [rule], files: [file] } = given;
    const marks = {
      resource: resource?.id,
      rule: rule?.id,
      check: given.checks?.[0]?.id,
      path: file?.path,
    };
    return { state: { phase: "disarming", marks }, progress: "disarming HA" };
  },
  steps: { next, undo },
});

function* next(state: Import, cluster: Cluster): Asking<Step<Import, Written>> {
  const { files, request, isRepeat } = cluster;
  if (isRepeat && isWritten(state, cluster)) return finish(cluster, null);
  if (request === undefined) {
    throw new ProblemError("import.interrupted", "the daemon that had the import has stopped");
  }
  const why = whyNotDisarmed(cluster);
  if (why !== null) return waitOrFail(cluster, why);
  if (state.phase === "disarming") {
    return { state: { ...state, phase: "importing" }, progress: "writing the import" };
  }
  try {
    // It fails if HA is armed meanwhile, or the operation is cancelled or resumed elsewhere.
    const terms = { author: request.author, expect: files.transaction().expect };
    return finish(cluster, yield* ask("writeImport", request.input as Imported, terms));
  } catch (error) {
    if (!(error instanceof ProblemError) || !OVERTAKEN.includes(error.problem.code)) throw error;
    rearm(files);
    return { problem: error.problem, isUndone: true };
  }
}

/** Arming HA after the import would start everything a second time. */
function undo(state: Import, cluster: Cluster): UndoStep<Import, Written> {
  if (isWritten(state, cluster)) return finish(cluster, null);
  rearm(cluster.files);
  return UNDONE;
}

function isWritten({ phase, marks }: Import, cluster: Cluster): boolean {
  const { resource, rule, check, path } = marks;
  if (phase !== "importing") return false;
  if (resource !== undefined) return resourceIn(cluster, resource) !== null;
  if (rule !== undefined) return ruleIn(cluster, rule) !== null;
  if (check !== undefined) return checkIn(cluster, check) !== null;
  return path !== undefined && cluster.files.read(path) !== null;
}

function finish({ files }: Cluster, txn: string | null): Finish<Written> {
  files.remove(REARM_FILE);
  return { result: { txn_id: txn }, did: "HA stays disarmed" };
}
