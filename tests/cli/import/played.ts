/** Runs an imported cluster in the simulator, as `pentad simulate` does with `--simulation`. */
import { simulationFile } from "../../../mod/cli/import/simulation.ts";
import type { Plan } from "../../../mod/cli/import/plan.ts";
import { readSimulation, simulationOf } from "../../../mod/cli/simulate/file.ts";
import { simulate } from "../../sim/harness/mod.ts";

/** Where each resource runs in the end, as `n1,n2` for instances; null if it does not run. */
export type Placement = Readonly<Record<string, string | null>>;

/** Simulates `events` in an imported cluster. `more` overrides parts of the simulation. */
export function played(
  plan: Plan,
  events: readonly object[] = [],
  more: object = {},
): { readonly placement: Placement; readonly isQuorate: boolean } {
  const file = { ...simulationFile(plan), ...{ events, profile: "fast", seconds: 12 }, ...more };
  const { resources, quorate, faults, violations } = simulate(
    simulationOf(readSimulation(JSON.stringify(file))),
  );
  if (faults.length + violations.length > 0) throw new Error([...faults, ...violations].join("\n"));
  const placement = Object.fromEntries(
    resources.map(({ id, node, nodes, runs }) => [id, runs ? nodes?.join() ?? node : null]),
  );
  return { placement, isQuorate: quorate };
}

/** A power failure on a node. */
export function off(node: string): object {
  return { event: "power", node, to: "off" };
}

/** The lines about the parts whose text contains `found`: outcome and counterpart. */
export function about({ parts }: Plan, found: string): string[] {
  return parts.filter((part) => part.found.includes(found))
    .map(({ outcome, here }) => `${outcome}: ${here}`);
}
