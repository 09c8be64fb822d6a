/** Mistakes that make `pentad status` look better than the cluster is. @module */
import type { Mutant } from "../mutant.ts";

const PAGE = { shape: "tests/cli/output/verdict_page_test.ts", seeds: 1 } as const;

export const STATUS_MUTANTS: readonly Mutant[] = [
  {
    name: "status: a doubt in the verdict is only a note",
    file: "explain/protection.ts",
    find: 'kind === "doubt" && !waived',
    put: 'kind === "doubt" && waived',
    ...PAGE,
  },
  {
    name: "status: a running protect hides a failure",
    file: "explain/services/under_way.ts",
    find: "UNSTARTED.includes(cause)",
    put: 'cause !== ""',
    ...PAGE,
  },
  {
    name: "status: an answer on the active host counts for the standby",
    file: "explain/services/evidence.ts",
    find: "times[standby]",
    put: "times[standby] ?? times[host]",
    ...PAGE,
  },
];
