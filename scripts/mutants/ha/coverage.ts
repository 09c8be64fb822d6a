/** Mutants: deliberate mistakes about guests that Proxmox VE starts without pentad. @module */
import type { Mutant } from "../mutant.ts";

const COVERAGE = "ha/ownership/coverage.ts";
const RECORD = "ha/ownership/standing_record.ts";
const STOPPED = "ha/ownership/stopped_guests.ts";
const CORE = "ha/core.ts";
const COMMANDS = "proxmox/guests/kill_commands.ts";
const STORIES = "tests/proxmox/moves/standing_test.ts";
const KILLS = "tests/proxmox/guests/kill_test.ts";

const MISTAKES: readonly (Omit<Mutant, "shape" | "seeds"> & { shape?: string })[] = [
  {
    name: "a guest that no keeper knows is taken over",
    file: "ha/manager/plan.ts",
    find: "if (node === old.node && isInDoubt) {",
    put: "if (node !== old.node && isInDoubt) {",
    only: "no time to adopt",
  },
  {
    name: "a stopped guest stays covered without a standing record",
    file: COVERAGE,
    find: "isAtRest && node.listsGuests !== true ? null : ",
    put: "",
    only: "older version",
  },
  {
    name: "an ignored guest stays covered",
    file: COVERAGE,
    find: 'if (situation.definitions.resources.get(id)?.wanted === "ignored") return null;',
    put: "",
    only: "started while it was ignored",
  },
  {
    name: "a guest stays covered while HA is disarmed",
    file: COVERAGE,
    find: 'plan.mode === "disarmed" || ',
    put: "",
    only: "disarmed",
  },
  {
    name: "a released guest stays covered",
    file: COVERAGE,
    find: ' || next.ending === "release"',
    put: "",
    only: "released",
  },
  {
    name: "a guest stays covered when it moves without an order",
    file: COVERAGE,
    find: "(old.transfer !== undefined && host === old.target)",
    put: "true",
    only: "without an order",
  },
  {
    name: "a guest is called protected before it is covered",
    file: "ha/protection/verdict.ts",
    find: " ?? coverageGap(grounds, service);",
    put: ";",
    only: "called protected",
  },
  {
    name: "a container that keeps ending is restarted in place for ever",
    file: "ha/node/agent.ts",
    find: "if (local.shortRuns <= SHORT_RUNS_MAX)",
    put: "if (SHORT_RUNS_MAX > 0)",
    only: "keeps ending",
  },
  {
    name: "a guest is covered before its host has confirmed it",
    file: COVERAGE,
    find: " && current.has(listedOn)",
    put: "",
    only: "cannot list",
  },
  {
    name: "a report from before the request confirms it",
    file: COVERAGE,
    find: "guest.old?.listedOn === listedOn && ",
    put: "",
    only: "cannot list",
  },
  {
    name: "an outdated record is reported as current",
    file: RECORD,
    find: "isBacked && this.#written === this.#guests",
    put: "isBacked",
    only: "cannot list",
  },
  {
    name: "a hibernated machine is taken over",
    file: COVERAGE,
    find: "isHibernated || ",
    put: "",
    only: "hibernated",
  },
  {
    name: "a stopped guest moves although it is not covered",
    file: STOPPED,
    find: "if (mayOutlive(",
    put: "if (false && mayOutlive(",
    only: "older version",
  },
  {
    name: "a host without a record shows a quorum",
    file: RECORD,
    find: "this.#written !== null && isBacked",
    put: "isBacked",
    only: "cannot list",
  },
  {
    name: "a host that is not online shows a quorum",
    file: RECORD,
    find: 'own?.state !== "online"',
    put: "own === undefined",
    shape: STORIES,
    only: "call it dead",
  },
  {
    name: "the mount ignores the record",
    file: "config/core.ts",
    find: "frozen: readOnly",
    put: "frozen",
    shape: STORIES,
    only: "no quorum until",
  },
  {
    name: "a stopped guest moves before the proof",
    file: STOPPED,
    find: 'host.state !== "dead"',
    put: 'host.state === "online"',
    shape: STORIES,
    only: "host hangs",
  },
  {
    name: "a stopped guest leaves a host that reboots",
    file: STOPPED,
    find: 'if (host.shutdown?.how === "freeze" && !host.confirmed) return null;',
    put: "",
    shape: STORIES,
    only: "host reboots",
  },
  {
    name: "listed guests need no watchdog",
    file: CORE,
    find: " || this.#standing.needsWatchdog",
    put: "",
    shape: STORIES,
    only: "host hangs",
  },
  {
    name: "the watchdog stops before the kill has ended",
    file: CORE,
    find: " && !this.#standing.listsGuests",
    put: "",
    shape: STORIES,
    only: "cannot kill it",
  },
  {
    name: "a new daemon stops the watchdog of the old record",
    file: CORE,
    find: ' || event.standing === "inherited"',
    put: "",
    shape: STORIES,
    only: "under a new daemon",
  },
  {
    name: "the shutdown marker precedes the kill",
    file: CORE,
    find: "if (this.#standing.isClosing) return;",
    put: "",
    shape: STORIES,
    only: "no shutdown marker",
  },
  {
    name: "the target of a transfer does not list the guest",
    file: RECORD,
    find: " || (transfer !== undefined && target === self)",
    put: "",
    shape: STORIES,
    only: "target of a transfer",
  },
  {
    name: "the record of the previous daemon stays",
    file: "ha/ownership/standing_driver.ts",
    find: "this.#processes.free(id);",
    put: "void id;",
    shape: STORIES,
    only: "leaves one record",
  },
  {
    name: "the standing record spares the tasks",
    file: COMMANDS,
    find: "(qm|vz)[^:]*|",
    put: "",
    shape: KILLS,
    only: "standing record",
  },
  {
    name: "an older daemon's stop kills the listed guests",
    file: COMMANDS,
    find: " ] || exit 0",
    put: " ] || :",
    shape: KILLS,
    only: "standing record",
  },
];

export const COVERAGE_MUTANTS: readonly Mutant[] = MISTAKES.map((mistake) => ({
  shape: "tests/proxmox/moves/coverage_test.ts",
  ...mistake,
  name: `coverage: ${mistake.name}`,
  seeds: 1,
}));
