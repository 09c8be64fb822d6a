/** Describes replicated databases for `pentad status`. @module */
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { listFindings, NO_REQUIREMENTS } from "../../base/requirements/record.ts";
import type { DatabaseStatus } from "../../node/view.ts";

export function databaseStatus(
  name: string,
  { writer, current, at, rejected, checks, sole, instances = {} }: ReplicatedDatabase,
  requirements = NO_REQUIREMENTS,
): DatabaseStatus {
  const findings = listFindings(requirements, Object.keys(checks));
  return {
    ...{ name, writer, nodes: Object.keys(checks).toSorted() },
    ...{ current: Object.keys(current).toSorted(), since: new Date(at).toISOString() },
    kept_apart: rejected,
    refusals: Object.entries(instances)
      .flatMap(([node, { refusal }]) => refusal ? [{ node, why: refusal }] : []),
    faults: Object.entries(checks).flatMap(([node, why]) => why ? [{ node, why }] : []),
    ...(sole && { sole_owner: sole.node }),
    ...(findings.length > 0 && { findings }),
  };
}
