/** What the stages of an update share. Pure. @module */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Advance, Cluster, Step, Wait } from "../operation.ts";
import {
  type Host,
  type Installation,
  type Outcome,
  type Round,
  type Stage,
  STAGES,
} from "./round.ts";

/** How long a stage waits for something that no copy, start or boot explains. */
export const PATIENCE_MS = 120_000;
/** The first version that installs packages beside a service. */
export const IN_PLACE_VERSION = "0.4.0";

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

/** Returns the node that the stage is about; an empty text if there is none. */
export function findNode({ installation, queue }: Round): string {
  return installation?.node ?? queue[0] ?? "";
}

export function formatProgress(round: Round): string {
  return STAGES[round.stage].replace("%", findNode(round));
}

/** Returns the installation in place that the stage belongs to. */
export function findInstallation({ installation = null }: Round): Installation {
  assert(installation !== null, "These stages begin with an installation");
  return installation;
}

export function findHost(round: Round): Host {
  const host = round.hosts.find(({ node }) => node === findNode(round));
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
