/** What the stages of an update share. Pure. @module */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Advance, Cluster, Step, Wait } from "../operation.ts";
import { type Host, type Outcome, type Round, type Stage, STAGES } from "./round.ts";

/** How long a stage waits for something that no copy, start or boot explains. */
const PATIENCE_MS = 120_000;

export type RoundStep = Step<Round, Outcome>;

/** Goes on with `stage`, which may be the current one. */
export function enter(
  round: Round,
  stage: Stage,
  change: Partial<Round> = {},
): Advance<Round, Outcome> {
  const state = { ...round, stage, tries: 0, ...change };
  return { state, progress: formatProgress(state), preview: state.outcome };
}

export function formatProgress({ stage, queue: [node = ""] }: Round): string {
  return STAGES[stage].replace("%", node);
}

export function findHost({ hosts, queue }: Round): Host {
  const host = hosts.find(({ node }) => node === queue[0]);
  assert(host !== undefined, "A host is surveyed before its turn");
  return host;
}

export function stop(why: string): never {
  throw new ProblemError("node.update-stopped", why);
}

export function waitOrStop(cluster: Cluster, why: string, isProgressing: boolean): Wait {
  if (cluster.isOverdue || (!isProgressing && cluster.waitedMs > PATIENCE_MS)) stop(why);
  return { wait: why };
}
