/**
 * Errors related to witnesses on other hosts. `problem.ts` merges them into the error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const WITNESS_PROBLEMS = {
  "witness.bad-ticket": {
    title: "Cannot read the witness ticket",
    remedy: "copy the whole ticket that pentad witness ticket printed on the witness host",
    status: 400,
    exit: EXIT.usage,
  },
  "witness.used-ticket": {
    title: "Cannot use that ticket any more",
    remedy: "create a new ticket on the witness host with pentad witness ticket",
    status: 403,
    exit: EXIT.failed,
  },
  "witness.unreachable": {
    title: "Cannot reach the witness",
    remedy:
      "check that pentad witness serve is running there, and that no firewall blocks its port",
    status: 502,
    exit: EXIT.failed,
  },
  "witness.on-member": {
    title: "Cannot act as a witness: this host is a member of a cluster",
    remedy: "run the witness on a host that does not belong to a cluster",
    status: 409,
    exit: EXIT.unsafe,
  },
  "witness.no-server": {
    title: "Cannot run the witness server",
    remedy: "fix the reported problem, then run pentad witness serve again",
    status: 500,
    exit: EXIT.failed,
  },
  "witness.no-such-volume": {
    title: "Cannot find that volume",
    remedy: "see pentad witness list",
    status: 404,
    exit: EXIT.notFound,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;
