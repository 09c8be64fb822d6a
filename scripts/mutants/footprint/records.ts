/** Mutants: a damaged record or an overdue inspection passes for a clean one. @module */
import type { Mutant } from "../mutant.ts";

const VERDICT = "tests/node/findings_test.ts";
const KERNEL = { shape: "tests/daemon/protect/observer_test.ts", only: "Debian 13", seeds: 1 };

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
  {
    ...KERNEL,
    name: "gaps: a failure of dpkg passes for a host without packages",
    file: "host/linux/footprint/packages.ts",
    find: "code === 0 || code === NOT_FOUND",
    put: "code >= 0",
  },
  {
    ...KERNEL,
    name: "gaps: a failure of ss passes for free ports",
    file: "host/linux/footprint/units.ts",
    find: "if (code !== 0) throw new Error(`${command[0]}",
    put: "if (code < 0) throw new Error(`${command[0]}",
  },
  {
    ...KERNEL,
    name: "gaps: a unit that stays enabled on the standby is not named",
    file: "host/linux/footprint/standby.ts",
    find: "(await listEnabled(enabled))",
    put: "(await listEnabled([]))",
  },
];
