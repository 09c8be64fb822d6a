/** Mutants: deliberate mistakes in the proof that a kernel has removed an address. @module */
import type { Mutant } from "../mutant.ts";

const RUNS = { shape: "tests/sim/addresses/expiry_test.ts", seeds: 1 } as const;
const LIFETIMES = { shape: "tests/ha/agents/lifetimes_test.ts", seeds: 1 } as const;
const FENCES = { shape: "tests/ha/manager/own_fences_test.ts", seeds: 1 } as const;
const EVIDENCE = { shape: "tests/ha/manager/expiring_test.ts", seeds: 1 } as const;

export const ADDRESS_MUTANTS: readonly Mutant[] = [
  {
    name: "restoring: any lease entitles a node to an address that has gone",
    file: "ha/agents/ip/lifetimes.ts",
    find: 'if (results[at] === "renewed") each.ownedUntil',
    put: "each.ownedUntil",
    ...LIFETIMES,
  },
  {
    name: "health URL: a daemon that thaws trusts the lease of its last step",
    file: "ha/core.ts",
    find: "held && now < until",
    put: "held",
    shape: "tests/sim/addresses/routed_test.ts",
    seeds: 1,
  },
  {
    name: "restoring: an address comes back while HA is disarmed",
    file: "ha/agents/ip/ip_driver.ts",
    find: "isReadOnly || ",
    put: "",
    shape: "tests/sim/addresses/removal_test.ts",
    seeds: 1,
  },
  {
    name: "expiry: the kernel is taken to be on time",
    file: "base/timing.ts",
    find: "ADDRESS_OVERHANG_MS + KERNEL_EXPIRY_MS + slackMs,",
    put: "ADDRESS_OVERHANG_MS + slackMs,",
    ...RUNS,
    only: "the holder hangs",
  },
  {
    name: "expiry: it counts for any incarnation of the node",
    file: "ha/node/expiring_addresses.ts",
    find: "listed.boot === boot && ",
    put: "",
    ...RUNS,
    only: "released version",
  },
  {
    name: "expiry: a list from before HA was disarmed still counts",
    file: "ha/node/unguarded_marks.ts",
    find: "if (unguarded) this.#oldest.set(node, statusVersion + 1);",
    put: "if (unguarded) continue;",
    ...RUNS,
    only: "still permanent",
  },
  {
    name: "expiry: a list from before a reload of the tree still counts",
    file: "ha/node/unguarded_marks.ts",
    find: "else if (whole) this.#oldest.set(node, statusVersion);",
    put: "",
    ...EVIDENCE,
  },
  {
    name: "expiry: a delayed renewal goes unnoticed",
    file: "ha/agents/ip/lifetimes.ts",
    find: 'if (results[at] === "renewed") each.end = end;',
    put: 'if (results[at] === "renewed") each.end = earliest(end, this.#until ?? NEVER);',
    ...RUNS,
    only: "is delayed",
  },
  {
    name: "expiry: an address that outlives the lease is not removed",
    file: "ha/agents/ip/lifetimes.ts",
    find: "} else if (this.#promised.has(each.id)) {",
    put: "} else if (false) {",
    ...LIFETIMES,
  },
  {
    name: "expiry: a lifetime is rounded up",
    file: "ha/agents/ip/lifetimes.ts",
    find: "Math.floor((leftMs + ADDRESS_OVERHANG_MS",
    put: "Math.ceil((leftMs + ADDRESS_OVERHANG_MS",
    ...LIFETIMES,
  },
  {
    name: "expiry: an address expires while HA is disarmed",
    file: "ha/agents/ip/lifetimes.ts",
    find: "this.#renew(permanent, Infinity)",
    put: "true",
    ...RUNS,
    only: "healthy holder",
  },
  {
    name: "expiry: the next daemon does not renew the addresses that it finds",
    file: "ha/agents/ip/ip_driver.ts",
    find: "if (place !== null) this.#lifetimes.adopt(id, place);",
    put: "",
    ...RUNS,
    only: "healthy holder",
  },
  {
    name: "expiry: a daemon with half of the votes restarts an address that has moved",
    file: "ha/node/agent.ts",
    find: "if (addressesExpire(this.#context.timing)) {",
    put: "if (false) {",
    ...RUNS,
    only: "half of the votes",
  },
  {
    name: "expiry: an address leaves the process that it is bound to",
    file: "ha/manager/own_fences.ts",
    find: "if (fence === null) return null;",
    put: "if (fence === null) continue;",
    ...RUNS,
    only: "process of its group",
  },
  {
    name: "expiry: it counts for a node that may run without a lease",
    file: "ha/manager/own_fences.ts",
    find: "entry.unguarded || ",
    put: "",
    ...FENCES,
  },
  {
    name: "expiry: the silence need not outlast the decision to fence the node",
    file: "ha/manager/death.ts",
    find: " && health.silentUntil >= fencedSince;",
    put: ";",
    ...FENCES,
  },
];
