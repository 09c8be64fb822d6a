/**
 * The manager carries out a command at once or not at all. So a command that would move a service
 * away from a running job is kept in an operation until that run has ended. Pure.
 *
 * @module
 */
import * as z from "zod";
import { isResourceId } from "../../base/id.ts";
import type { JobScope } from "../../explain/services/running_jobs.ts";
import { readRules, RuleBook, RULES_FILE } from "../../ha/mod.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { orderManager, recordIn } from "../files/definitions.ts";
import {
  type Cluster,
  type FirstStep,
  type Ground,
  operation,
  type Step,
  UNDONE,
} from "../operation.ts";
import { awaitJobs, noteRunningJobs } from "./waiting.ts";

/** A line for the manager, and what the operation ends with once it has sent that line. */
export interface DeferredMove<Result> {
  readonly command: string;
  readonly result: Result;
  readonly did?: string;
}

export const DEFERRED_MOVE = operation({
  name: "deferred move",
  method: "POST",
  path: "/v1/ha/deferred-moves",
  summary: "Gives the manager a command once the jobs that it would cut off have ended",
  input: () => ({
    command: z.string().max(400).regex(/^(migrate|maintenance|reboot)( [!-~]+){2,3}$/).meta({
      description: "A line of ha/crm_commands. The routes for moves check it, and then come here",
    }),
  }),
  result: () => z.strictObject({ command: z.string() }),
  problems: ["ha.disarmed"],
  subject: ({ command }) => command,
  locks: () => [],
  begin: ({ command }, cluster) => beginMove({ command, result: { command } }, cluster),
  steps: { next: continueMove<{ command: string }>, undo: () => UNDONE },
});

/** Sends the command in the first step, unless a job is in its way. */
export function beginMove<Result>(
  move: DeferredMove<Result>,
  cluster: Cluster,
): FirstStep<DeferredMove<Result>, Result> {
  mustBeArmed(cluster);
  if (noteRunningJobs(cluster, findMoveScope(move.command, cluster))) {
    return { state: move, progress: "waiting for jobs", preview: move.result };
  }

  orderManager(cluster, move.command);
  return move;
}

/** Sends the command as soon as no job is in its way. */
export function continueMove<Result>(
  move: DeferredMove<Result>,
  cluster: Cluster,
): Step<DeferredMove<Result>, Result> {
  return awaitJobs(cluster, findMoveScope(move.command, cluster)) ?? beginMove(move, cluster);
}

/** Returns what a command to the manager would move. */
export function findMoveScope(command: string, cluster: Ground): JobScope {
  const { files, status } = cluster;
  const [verb, subject = "", target, option] = command.split(" ");
  if (verb === "maintenance" && target === "off") {
    return option === "stay" ? { resources: [] } : { home: subject };
  }
  if (verb !== "migrate") return { node: subject };

  const isInPlace = status.resources.some(({ id, node }) => id === subject && node === target);
  if (isInPlace || !isResourceId(subject)) return { resources: [] };
  const written = readRules(files.text(RULES_FILE), recordIn(cluster, RULES_FILE));
  const rules = new RuleBook(written, { nodes: status.nodes.map(({ name }) => name) });
  return { resources: [subject, ...rules.together(subject)] };
}
