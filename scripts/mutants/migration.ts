/** Mutants: deliberate mistakes in the live migration of virtual machines. @module */
import type { Mutant } from "./mutant.ts";

export const MIGRATION_MUTANTS: readonly Mutant[] = [
  {
    name: "every decision keeps the migration number",
    file: "ha/manager/migration_plan.ts",
    find: "return same || handed ? next : cold(next);",
    put: "return same || handed ? next : next;",
    shape: "tests/ha/migration_test.ts",
    seeds: 1,
  },
  {
    name: "a virtual machine that is gone counts as handed over",
    file: "ha/manager/migration_plan.ts",
    find: "if (!handed || !has || !mine || !there) return null;",
    put: "if (!has || !mine || !there) return null;",
    shape: "tests/ha/migration_test.ts",
    seeds: 1,
  },
  {
    name: "a failed handover is reported as successful",
    file: "ha/node/migrations.ts",
    find: "if (failure === null) {\n      this.#handed",
    put: "if (failure !== undefined) {\n      this.#handed",
    shape: "tests/ha/migration_test.ts",
    seeds: 1,
  },
  {
    name: "a virtual machine is started with the memory of an earlier migration",
    file: "ha/node/migrations.ts",
    find: 'if (passage?.way !== "in" || passage.live !== entry.live) return false;',
    put: 'if (passage?.way !== "in") return false;',
    shape: "tests/ha/migration_test.ts",
    seeds: 1,
  },
  {
    name: "the result of an incoming migration is taken for that of the outgoing one",
    file: "ha/agents/vm/qemu_migration.ts",
    find: "if (hasObject(objects, object)) {",
    put:
      'if (migrationIn(migration).status === "completed") return end(null);\n      if (hasObject(objects, object)) {',
    shape: "tests/host/process/migration_test.ts",
    seeds: 1,
  },
];
