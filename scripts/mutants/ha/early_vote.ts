/** Mutants: deliberate mistakes in the vote that a writer gets before the tie-break. @module */
import type { Mutant } from "../mutant.ts";

const CORE = { shape: "tests/storage/early_vote_test.ts", seeds: 1 };
const PAIRS = { shape: "tests/sim/pairs/early_vote_test.ts", seeds: 1 };
const RAFT = { shape: "tests/config/raft/witness_change_test.ts", only: "early vote", seeds: 1 };

export const EARLY_VOTE_MUTANTS: readonly Mutant[] = [
  {
    name: "the early vote is cast without an atomic write",
    file: "storage/tie_break/register.ts",
    find: "isUnsupported(written) && !isContested",
    put: "isUnsupported(written)",
    ...CORE,
  },
  {
    name: "the early vote counts for the lease and the quorum",
    file: "storage/tie_break/early_vote.ts",
    find: '    context.tell({ fact: "storage.early-vote", register });',
    put: `context.tell({ fact: "storage.early-vote", register });
      context.tell({ fact: "storage.witness", held: true, register, because: reason("storage.claim-alone") });`,
    ...CORE,
  },
  {
    name: "a shared disk gives an early vote",
    file: "storage/tie_break/witness.ts",
    find: ".find((seat) => this.#lun(seat)?.isHome)",
    put: "[0]",
    ...CORE,
  },
  {
    name: "the early vote waits for no silence",
    file: "storage/tie_break/early_vote.ts",
    find: "suspicionMs(this.#context.timing))",
    put: "0)",
    ...CORE,
  },
  {
    name: "a node that may be DOWN asks for the early vote",
    file: "storage/tie_break/early_vote.ts",
    find: "if (standing.mayBeDown(this.#context.now(), timing)) return NEVER;",
    put: "",
    ...CORE,
  },
  {
    name: "the early vote outlasts the silence",
    file: "storage/tie_break/witness.ts",
    find: "if (this.early.isPeerBack) this.early.close();",
    put: "",
    ...CORE,
  },
  {
    name: "the early vote is taken although no write waits",
    file: "storage/tie_break/early_vote.ts",
    find: "this.#awaited.size === 0 || ",
    put: "",
    only: "still replicates",
    ...PAIRS,
  },
  {
    name: "the node that would lose the tie-break takes the early vote",
    file: "storage/tie_break/witness.ts",
    find: "if (judge(scales).first !== scales.self) return null;",
    put: "",
    only: "would lose",
    ...PAIRS,
  },
  {
    name: "the early vote is taken while a change of the votes is open",
    file: "config/raft/election.ts",
    find: "if (register !== null && raft.specAt.index > raft.commit) return;",
    put: "",
    ...RAFT,
  },
  {
    name: "a change of the votes begins under the early vote",
    file: "config/raft/membership.ts",
    find: "if (raft.witness.isEarly) return",
    put: "if (false) return",
    ...RAFT,
  },
  {
    name: "a follower on a silent node is dropped before any early vote, although it acknowledges",
    file: "storage/databases/progress.ts",
    find: "      const oldest = samples[Math.max(0, due)] ?? sample;",
    put:
      "const oldest = samples[Math.max(0, due)] ?? sample; if (isSuspected?.(node)) return false;",
    only: "still replicates",
    ...PAIRS,
  },
];
