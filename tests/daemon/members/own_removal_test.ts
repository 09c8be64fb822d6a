/** `leave` finds out by itself whether a request that got no answer has removed its node. */
import assert from "node:assert/strict";
import { type ProblemCode, ProblemError } from "../../../mod/base/problem/problem.ts";
import { completeOwnRemoval } from "../../../mod/daemon/lifecycle/own_removal.ts";

interface RemovalCase {
  /** The error of each request that the node must make; null for success. */
  readonly answers: readonly (ProblemCode | null)[];
  /** True if the node knows of its removal after the last of them. */
  readonly isRemoved: boolean;
  readonly error?: ProblemCode;
}

const UNKNOWN = "config.unknown-outcome";
const REFUSED = "config.unsafe-membership";

const CASES: Readonly<Record<string, RemovalCase>> = {
  "the leader agrees": { answers: [null], isRemoved: true },
  "the leader refuses": { answers: [REFUSED], isRemoved: false, error: REFUSED },
  "the answer is lost": { answers: [UNKNOWN], isRemoved: true },
  "the request is lost": { answers: [UNKNOWN, null], isRemoved: true },
  "the commit is late": { answers: [UNKNOWN, "ha.no-such-node"], isRemoved: true },
  "the leader is gone": {
    answers: [UNKNOWN, "config.no-quorum"],
    isRemoved: false,
    error: UNKNOWN,
  },
};

for (const [name, { answers, isRemoved, error }] of Object.entries(CASES)) {
  Deno.test(`a node that leaves reports the truth if ${name}`, async () => {
    let requests = 0;
    const outcome = await completeOwnRemoval({
      request() {
        const code = answers[requests++];
        return code ? Promise.reject(new ProblemError(code, name)) : Promise.resolve();
      },
      awaitContact: () => Promise.resolve(),
      isRemoved: () => isRemoved && requests === answers.length,
    }).catch((thrown: ProblemError) => thrown.problem.code);

    assert.equal(outcome, error);
    assert.equal(requests, answers.length);
  });
}
