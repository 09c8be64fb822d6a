/** Mutants: deliberate mistakes in the comparison of a source's storage with its copies. @module */
import type { Mutant } from "../mutant.ts";

const COMPARISON = { shape: "tests/operations/storage/comparison_test.ts", seeds: 1 } as const;

export const STORAGE_COMPARISON_MUTANTS: readonly Mutant[] = [
  {
    name: "a source that is encrypted only in part counts as plain",
    file: "base/replication/storage_traits.ts",
    find: 'return state === "encrypted" || state === "partial";',
    put: 'return state === "encrypted";',
    ...COMPARISON,
  },
  {
    name: "a copy whose encryption is unknown counts as encrypted",
    file: "operations/storage/comparison.ts",
    find: "if (exposure === null) continue;",
    put: 'if (exposure === null || finding.state === "unknown") continue;',
    ...COMPARISON,
  },
  {
    name: "a disk forgets its sector size when a copy is replaced",
    file: "operations/disks/move.ts",
    find: "...withSectorBytes(disk),",
    put: "...disk,",
    ...COMPARISON,
  },
];
