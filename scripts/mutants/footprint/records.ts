/** Mutants: a damaged record or an overdue inspection passes for a clean one. @module */
import type { Mutant } from "../mutant.ts";

const VERDICT = "tests/node/findings_test.ts";

export const GAP_MUTANTS: readonly Mutant[] = [
  {
    name: "gaps: a damaged plan passes for a whole one",
    file: "base/requirements/protected_record.ts",
    find: "!entries.every(isPlan)",
    put: "false",
    shape: VERDICT,
    seeds: 1,
  },
  {
    name: "gaps: a damaged requirement is dropped in silence",
    file: "base/requirements/record.ts",
    find: "isWhole ?",
    put: "true ?",
    shape: VERDICT,
    seeds: 1,
  },
  {
    name: "gaps: no inspection is ever overdue",
    file: "daemon/requirements/service_inspector.ts",
    find: "this.#currentAt + OVERDUE_MS",
    put: "Infinity",
    shape: "tests/daemon/protect/service_inspector_test.ts",
    seeds: 1,
  },
];
