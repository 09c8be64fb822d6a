/**
 * The routes that move resources answer at once. If a job is running, they leave their command to an
 * operation, and name that in their answer.
 *
 * @module
 */
import * as z from "zod";
import { type Problem, ProblemError } from "../../base/problem/problem.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { selectJobs } from "../../explain/services/running_jobs.ts";
import { addCommand } from "../../operations/files/commands.ts";
import { DEFERRED_MOVE, findMoveScope } from "../../operations/jobs/deferred_move.ts";
import { openOperations } from "../../operations/journal.ts";
import { type Call, json } from "../route.ts";
import { updateFile } from "../transact.ts";
import { groundOf } from "./attempt.ts";
import { beginOperation, cancelOperation } from "./begin.ts";
import { warningsField } from "./warnings.ts";

/** The field of such a route that limits the wait. */
export const JOB_TIMEOUT: z.ZodOptional<z.ZodNumber> = z.number().min(0).optional().describe(
  "How long the command may wait for running jobs before it is dropped; default: an hour",
);

/** Sends a command to the manager. Returns the ID of the operation that defers it, if one does. */
export async function orderMove(
  call: Call<unknown, unknown>,
  command: string,
  timeoutS?: number,
): Promise<string | null> {
  if (call.beforeWrite === undefined && call.node.overview().jobs !== undefined) {
    await cancelSuperseded(call, command);
    const ground = await groundOf(call.node);
    if (selectJobs(ground.status, findMoveScope(command, ground)).length > 0) {
      const request = { kind: DEFERRED_MOVE, input: { command }, isDryRun: false, timeoutS };
      const { id, changed } = await beginOperation(call, request);
      call.effect.changed = changed;
      return id;
    }
  }

  await updateFile(call, COMMANDS_FILE, (text) => addCommand(text, command));
  return null;
}

/** Returns the answer of such a route. */
export function answerMove(operation: string | null, warnings: readonly Problem[] = []): Response {
  const done = { schema: "pentad.done/1", done: true, operation: operation ?? undefined };
  return json({ ...done, ...warningsField(warnings) }, 202);
}

/** Drops earlier commands for the same resource or node, which would otherwise undo this one. */
async function cancelSuperseded(call: Call<unknown, unknown>, command: string): Promise<void> {
  const lead = `${command.split(" ", 2).join(" ")} `;
  for (const { id, kind, subject } of openOperations(call.node)) {
    if (kind !== DEFERRED_MOVE.name || !subject.startsWith(lead) || subject === command) continue;
    await cancelOperation(call, id, false).catch((error) => {
      if (!(error instanceof ProblemError && error.problem.code === "operation.ended")) throw error;
    });
  }
}
