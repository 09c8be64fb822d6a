/** Mutants: deliberate mistakes in the restarts and reloads that an administrator asks for. @module */
import type { Mutant } from "../mutant.ts";

const FILE = "ha/node/requested_actions.ts";
const IN_PLACE = { shape: "tests/sim/scenario_test.ts", only: "640-", seeds: 1 };
const REFUSED = { shape: "tests/sim/scenario_rest_test.ts", only: "641-", seeds: 1 };
const RELOAD = { shape: "tests/sim/scenario_test.ts", only: "642-", seeds: 1 };

export const REQUEST_MUTANTS: readonly Mutant[] = [
  {
    name: "requested restart: the next daemon does not know of it",
    file: FILE,
    find: 'this.#stages.set(id, "restarting");',
    put: "",
    ...IN_PLACE,
  },
  {
    name: "requested restart: on a node that may start nothing",
    file: FILE,
    find: "if (!mayStart) return",
    put: "if (false) return",
    ...REFUSED,
  },
  {
    name: "requested restart: although a dependency is down",
    file: FILE,
    find: "if (because !== null) return",
    put: "if (false) return",
    ...REFUSED,
  },
  {
    name: "requested restart: on a node that is not ready",
    file: FILE,
    find: "readiness.obstacles(id, self)",
    put: "[]",
    ...REFUSED,
  },
  {
    name: "requested restart: of a resource that is already stopping",
    file: FILE,
    find: "this.#whyNotRunning(id, circumstances) ?? this.#whyNoStart",
    put: "this.#whyNoStart",
    ...RELOAD,
  },
  {
    name: "requested reload: a stop does not wait for it",
    file: "ha/node/action_driver.ts",
    find: "    this.#unlessKilled(effect, work);",
    put: "work({ ...effect.spec, calledOff: () => false }, (failed) => " +
      'this.#feed({ kind: "done", tag: effect.tag, failure: failed?.why ?? null }));',
    ...RELOAD,
  },
];
