/** Mutants of the start of a whole server. @module */
import type { Mutant } from "../mutant.ts";

/** Each could leave two machines with one address. */
export const SERVER_START_MUTANTS: readonly Mutant[] = [
  {
    name: "a server starts although another machine answers for its address",
    find: "result.holder === null",
    put: "result.holder !== undefined",
  },
  {
    name: "the keeper does not know a server's link",
    find: '{ undo: "link", interface: uplink },',
    put: "",
  },
].map((mutant) => ({
  ...mutant,
  file: "ha/agents/server/server_driver.ts",
  shape: "tests/ha/agents/server_test.ts",
  seeds: 1,
}));
