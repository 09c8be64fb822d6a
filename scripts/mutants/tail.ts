/** Mutants of the tail file, which holds the newest log entries (`mod/host/tail`). @module */
import { type Mutant, THREE } from "./mutant.ts";

/** Simulator flags for three nodes that all have a tail file. */
const TAILED = [...THREE, "--tail", "all"];
const STORIES = "tests/sim/tail/tail_test.ts";

export const TAIL_MUTANTS: readonly Mutant[] = [
  {
    name: "tail file: a leader never asks whether its write has ended",
    file: "runtime/node_runtime.ts",
    find: "this.#database?.poll?.();",
    put: "void 0;",
    shape: TAILED,
    seeds: 10,
  },
  {
    name: "tail file: recovery ignores it",
    file: "host/tail/tail_recovery.ts",
    find: "found.filter(({ index }) => index > end)",
    put: "found.filter(({ index }) => index < 0)",
    shape: TAILED,
    seeds: 10,
  },
  {
    name: "tail file: a new epoch begins without the entries of the old one",
    file: "host/tail/log_tail.ts",
    find: "if (pending.length === 0) return",
    put: "if (pending.length === 0 || restart) return",
    shape: TAILED,
    seeds: 10,
  },
  {
    name: "tail file: records of an earlier epoch count",
    file: "host/tail/tail_format.ts",
    find: " || view.getUint32(4) !== epoch",
    put: "",
    shape: TAILED,
    seeds: 10,
  },
  {
    name: "tail file: an append overtakes the transaction that begins its epoch",
    file: "host/tail/commit_router.ts",
    find: " || all.some(({ epoch }) => epoch !== null)",
    put: "",
    shape: STORIES,
    only: "at any moment",
    seeds: 1,
  },
  {
    name: "tail file: a torn record is accepted",
    file: "host/tail/tail_format.ts",
    find: " || view.getUint32(CRC_AT) !== sumOf(bytes.subarray(at), end)",
    put: "",
    shape: STORIES,
    only: "at any moment",
    seeds: 1,
  },
  {
    name: "tail file: a truncation does not begin a new epoch",
    file: "host/tail/log_tail.ts",
    find: "const restart = truncateFrom !== undefined || install",
    put: "const restart = install",
    shape: STORIES,
    only: "stay removed",
    seeds: 1,
  },
  {
    name: "tail file: a failed write counts as durable",
    file: "host/tail/commit_router.ts",
    find: "(ok) => this.#appended(ok, done)",
    put: "() => this.#appended(true, done)",
    shape: STORIES,
    only: "failed write",
    seeds: 1,
  },
  {
    name: "tail file: a clean close leaves entries behind",
    file: "host/tail/commit_router.ts",
    find: "if (this.#tail?.isAhead) this.#transact({}, () => {});",
    put: "",
    shape: STORIES,
    only: "clean close",
    seeds: 1,
  },
  {
    name: "tail file: a database that has failed is marked as cleanly closed",
    file: "host/linux/database/database_worker.ts",
    find: "  file?.markFailed();\n",
    put: "",
    shape: "tests/host/database/log_tail_test.ts",
    only: "seal",
    seeds: 1,
  },
];
