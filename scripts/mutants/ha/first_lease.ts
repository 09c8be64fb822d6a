/** Mutants of the lease with which a new keeper starts. @module */
import type { Mutant } from "../mutant.ts";

const CLIENT = "host/linux/keeper/client.ts";
const KEEPER = "host/linux/keeper/keeper_main.ts";

/** Each kills a service within its lease, or lets it run beyond. */
export const FIRST_LEASE_MUTANTS: readonly Mutant[] = [
  {
    name: "a new keeper starts without the lease",
    file: KEEPER,
    find: "if (renewal !== null) this.#duty.lease(renewal.until, renewal.sentAt);",
    put: "",
    only: "whose daemon stalls",
  },
  {
    name: "a starting keeper misses a shortened lease",
    file: CLIENT,
    find: "if (this.#link === null) this.#writeFirstLease();",
    put: "if (this.#link === null) return;",
    only: "while it was starting",
  },
  {
    name: "a new keeper does not get the previous daemon's lease",
    file: CLIENT,
    find: "this.#lease ?? this.inheritedLease",
    put: "this.#lease",
    only: "of the previous daemon",
  },
  {
    name: "a keeper believes a lease that was left behind",
    file: KEEPER,
    find: "leaseFile === undefined ? null : new FirstLeaseReader(leaseFile)",
    put: "new FirstLeaseReader(runPaths(folder).keeperLease)",
    only: "does not believe",
  },
].map((mutant) => ({ ...mutant, shape: "tests/host/keeper/first_lease_test.ts", seeds: 1 }));
