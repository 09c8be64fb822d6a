/** Says what has become of a pair's services, in the words of the table in `docs/reference/failures.md`. @module */
import type { PairOracle } from "./oracle.ts";
import type { ServiceKind } from "./plan.ts";
import { type PairStage, SERVICE_IDS } from "./stage.ts";
import { ROLES } from "./topology.ts";

export type ServiceFate =
  | "goes on"
  | "pauses"
  | "resumes"
  | "restarts"
  | "is taken over"
  | "is blocked"
  | "is down";

export interface PairOutcome {
  readonly services: Partial<Record<ServiceKind, ServiceFate>>;
  /** True if some host can change the configuration. */
  readonly hasQuorum: boolean;
}

/** Returns a function that compares the pair with how it is now. */
export function watchOutcome(stage: PairStage, oracle: PairOracle): () => PairOutcome {
  const watches = stage.kinds.map((kind) => ({
    kind,
    readFate: watchService(stage, oracle, kind),
  }));
  return () => ({
    services: Object.fromEntries(watches.map(({ kind, readFate }) => [kind, readFate()])),
    hasQuorum: ROLES.some((role) => stage.hasQuorum(role)),
  });
}

function watchService(stage: PairStage, oracle: PairOracle, kind: ServiceKind): () => ServiceFate {
  const id = SERVICE_IDS[kind];
  const origin = stage.hostOf(kind) ?? "active";
  const { processes } = stage.node(origin).host;
  const original = processes.get(id);
  let wasInterrupted = false;
  stage.cluster.site.plant.onChange((changed) => wasInterrupted ||= changed === id);

  return () => {
    const host = stage.hostOf(kind);
    const hasSurvived = processes.get(id) === original;
    if (host === null) return hasSurvived ? "pauses" : "is down";
    if (!oracle.isServing(kind)) return "is blocked";
    if (host !== origin) return "is taken over";
    if (!hasSurvived) return "restarts";
    return wasInterrupted ? "resumes" : "goes on";
  };
}
