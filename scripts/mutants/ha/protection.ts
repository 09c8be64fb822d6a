/** Mutants of the verdict on a resource, and of what relies on it. @module */
import type { Mutant } from "../mutant.ts";

const CASES = "tests/sim/protection/cases_test.ts";
const READERS = "tests/cli/output/protection_test.ts";

export const PROTECTION_MUTANTS: readonly Mutant[] = [
  {
    name: "hand-over: a node leaves while the other one still needs its vote",
    file: "ha/node/shutdown.ts",
    find: "if (isStarting && now < after(this.#emptyAt, STUCK_MS)) return false;",
    put: "",
    shape: "tests/sim/protection/shutdown_test.ts",
    only: "a reboot hands",
    seeds: 1,
  },
  {
    name: "sole copy: the only current copy has no weight in a tie-break",
    file: "ha/node/reports.ts",
    find: "if (records.isEmpty) return false;",
    put: "if (!records.isEmpty) return false;",
    shape: "tests/sim/protection/tie_break_test.ts",
    only: "wins",
    seeds: 1,
  },
  {
    name: "verdict: a node that a rule excludes counts as a standby",
    file: "ha/protection/ratings.ts",
    find: "if (closed !== null && !isLed) return",
    put: "if (closed !== null && isLed) return",
    shape: "tests/sim/protection/property_test.ts",
    only: "rules, pins and groups",
    seeds: 1,
  },
  {
    name: "verdict: a service survives although what it needs does not",
    file: "ha/protection/host_loss.ts",
    find: "  failDependents(grounds, played);\n",
    put: "",
    shape: CASES,
    only: "pinned to its host",
    seeds: 1,
  },
  {
    name: "verdict: a shared disk proves a death for every resource",
    file: "node/protection.ts",
    find: 'acceptsStorage || proof !== "storage"',
    put: "true",
    shape: CASES,
    only: "no proof for an ordinary resource",
    seeds: 1,
  },
  {
    name: "verdict: the witness counts although the standby has lost it",
    file: "storage/tie_break/witness.ts",
    find: "?? -Infinity) <= limitMs;",
    put: "?? -Infinity) < Infinity;",
    shape: CASES,
    only: "only the standby has lost",
    seeds: 1,
  },
  {
    name: "ok-to-stop: the verdicts are ignored",
    file: "operations/cluster/ok_to_stop.ts",
    find: "why: whyStranded(status, name) ??",
    put: "why:",
    shape: READERS,
    only: "ok-to-stop reads the verdicts",
    seeds: 1,
  },
  {
    name: "a resource is moved to a node that is not ready",
    file: "api/routes/ha.ts",
    find: "  mustBeReady(now, target.name);\n",
    put: "",
    shape: "tests/cli/page_test.ts",
    only: "to a node that is not ready",
    seeds: 1,
  },
];
