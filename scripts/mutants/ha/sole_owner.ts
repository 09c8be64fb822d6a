/** Mutants: deliberate mistakes that let a node be taken over while it renews its own lease. @module */
import type { Mutant } from "../mutant.ts";

const NODE = {
  file: "ha/sole_owner/sole_owner.ts",
  shape: "tests/ha/sole_owner/sole_owner_test.ts",
  seeds: 1,
};
const ODD = { shape: "tests/sim/scenario_rest_test.ts", seeds: 1 };
const TENURE = {
  file: "ha/sole_owner/tenure_note.ts",
  shape: "tests/ha/sole_owner/tenure_note_test.ts",
  seeds: 1,
};
const STORY = { shape: "tests/ha/pause/stories_test.ts", seeds: 1 };
const PAIR = { simulator: "sim/pairs.ts", seeds: 1 } as const;

export const SOLE_NODE_MUTANTS: readonly Mutant[] = [
  {
    ...NODE,
    name: "sole owner: a daemon trusts the mark in its stored tree",
    find: "(this.#hasRight || isConfirmed())",
    put: "(this.#hasRight || isConfirmed !== null)",
  },
  {
    ...NODE,
    name: "sole owner: the mark is given up before a majority has renewed the lease",
    find: " || this.#provenAt < this.#renewedAt",
    put: "",
  },
  {
    ...NODE,
    name: "sole owner: the mark is given up while the boot note exists",
    find: "this.#isGranted || this.#hasRight || ",
    put: "this.#isGranted || ",
  },
  {
    ...NODE,
    name: "sole owner: a node reports that it is guarded under a grant",
    find: "this.#isGranted || this.#hasRight || ",
    put: "this.#hasRight || ",
  },
  {
    ...NODE,
    name: "sole owner: a clone takes the right",
    file: "ha/core.ts",
    find: "this.#isFresh && this.#predecessor.hasEnded(this.#heardByMajority)",
    put: "this.#isFresh",
  },
  {
    ...NODE,
    name: "sole owner: the right is taken without a barrier",
    file: "ha/core.ts",
    find: "isConfirmed = () => this.#isFresh && ",
    put: "isConfirmed = () => ",
  },
  {
    ...ODD,
    name: "sole owner: the manager removes the mark without the node's report",
    file: "ha/sole_owner/marks.ts",
    find: 'entry.unguarded ? { ...entry, sole: "revoked" } : unmarked',
    put: "{ ...unmarked, unguarded: false }",
    only: "a-sole-owner-is-cut-off",
  },
  {
    ...ODD,
    name: "sole owner: removing the decisions removes the mark",
    file: "ha/manager/node_plan.ts",
    find: "return presumeSoleOwner(situation, id);",
    put: "return null;",
    only: "decisions-about-a-sole-owner",
  },
  {
    ...NODE,
    name: "sole owner: a host that was off trusts a witness that was away",
    file: "ha/node/predecessor.ts",
    find: "?.unwitnessed) return false;",
    put: "?.unwitnessed && now < 0) return false;",
  },
  {
    ...TENURE,
    name: "sole owner: a tenure is inherited after its lease",
    find: " && now - renewedAt < timing.leaseMs",
    put: "",
  },
  {
    ...TENURE,
    name: "sole owner: a tenure is inherited under older decisions",
    find: " && version === files.statusVersion",
    put: "",
  },
  {
    ...TENURE,
    name: "sole owner: a tenure outlasts a lapse",
    find: "tenure === this.#inheritedTenure",
    put: "this.#inheritedTenure !== null",
  },
  {
    ...TENURE,
    name: "sole owner: a tenure is passed on after a reported failure",
    find: " && !agent.mayHaveYielded",
    put: "",
  },
  {
    ...TENURE,
    name: "sole owner: a tenure is passed on after a shutdown",
    file: "ha/core.ts",
    find: "this.isSoleOwner && !this.#departure.draining",
    put: "this.isSoleOwner",
  },
  {
    ...STORY,
    name: "sole owner: a failed start is left to a manager that does not exist",
    file: "ha/node/agent.ts",
    find: "|| this.#isAlone();",
    put: '|| (scope === "once" && this.#isAlone());',
    only: "repeats a start",
  },
  {
    ...PAIR,
    name: "sole owner: the survivor still depends on the witness",
    file: NODE.file,
    find: "if (!this.hasRight) return NEVER;",
    put: "return NEVER;",
    shape: ["--order", "standby witness"],
  },
  {
    ...PAIR,
    name: "sole owner: the witness elects a node that was removed by force",
    file: "config/raft/election.ts",
    find: "  if (raft.removedBy !== null) return false;\n",
    put: "",
    shape: ["--order", "witness+standby force-single:0 confirm-dead standby+witness:45000"],
  },
];
