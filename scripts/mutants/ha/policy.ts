/** Mutants: deliberate mistakes in the failure policy and in hooks. @module */
import type { Mutant } from "../mutant.ts";

const RETRIES = { shape: "tests/ha/policy/retries_test.ts", seeds: 1 };
const GROUPS = { shape: "tests/ha/policy/group_moves_test.ts", seeds: 1 };

function story(number: number): Pick<Mutant, "shape" | "only" | "seeds"> {
  const file = number % 2 === 0 ? "scenario_test.ts" : "scenario_rest_test.ts";
  return { shape: `tests/sim/${file}`, only: `${number}-`, seeds: 1 };
}

export const POLICY_MUTANTS: readonly Mutant[] = [
  {
    name: "a resource counts as running before its first check",
    file: "ha/node/local_resource.ts",
    find: 'if (state === "running" && !isUp) return "starting";',
    put: "",
    ...story(262),
  },
  {
    name: "a restarted daemon forgets that a resource is still starting",
    file: "ha/node/agent.ts",
    find: 'isUp: this.#stages.of(id) !== "starting",',
    put: "isUp: true,",
    ...story(262),
  },
  {
    name: "a resource that passes no check is starting for ever",
    file: "ha/node/agent.ts",
    find: "if (!this.#early.excuses(local) && ageMs >= firstCheckLimitMs(resource)) return false;",
    put: "",
    ...story(263),
  },
  {
    name: "dependents wait for a check that needs them",
    file: "ha/node/local_resource.ts",
    find: 'if (state === "running" && trial !== null) return "running";',
    put: "",
    ...story(690),
  },
  {
    name: "on_stop is forgotten when the keeper has killed the resource",
    file: "ha/node/agent.ts",
    find: 'if (stage === "started") this.#hooks.onDown(id, VANISHED);',
    put: "",
    ...story(261),
  },
  {
    name: "failback_delay counts the time before a break",
    file: "ha/policy/failback_timers.ts",
    find: "if (to === null) this.#waits.delete(id);",
    put: "if (to === null) return 0;",
    ...story(264),
  },
  {
    name: "the pauses between retries do not grow",
    file: "ha/policy/retries.ts",
    find: "PAUSE_MIN_MS * 2 ** retries",
    put: "PAUSE_MIN_MS",
    ...RETRIES,
    only: "the pauses double",
  },
  {
    name: "a node that flaps causes a retry each time",
    file: "ha/policy/retries.ts",
    find: "return hasOpened && this.#context.now >= earlyAt;",
    put: "return hasOpened;",
    ...RETRIES,
    only: "flaps",
  },
  {
    name: "a crash loop stays on its node",
    file: "ha/node/agent.ts",
    find: "(mayRestart && !isLoop)",
    put: "mayRestart",
    ...RETRIES,
    only: "crashes are counted",
  },
  {
    name: "a member does not follow its group to a node where it has failed",
    file: "ha/policy/group_moves.ts",
    find: "if (target === undefined) return entry;",
    put: "if (target !== null) return entry;",
    ...story(267),
  },
  {
    name: "members of a group drag each other back and forth",
    file: "ha/manager/migration_plan.ts",
    find: "move.isFollowing ?",
    put: "false ?",
    ...story(268),
  },
  {
    name: "each retry of a member moves the healthy members",
    file: "ha/manager/failure_policy.ts",
    find: "if (partner === undefined) return null;",
    put: "if (partner?.id !== id) return null;",
    ...story(269),
  },
  {
    name: "a failed member leaves for a node that its group cannot reach",
    file: "ha/policy/group_moves.ts",
    find: "if (!open.has(node)) closed.set(node, partner.id);",
    put: "",
    ...GROUPS,
    only: "cannot follow",
  },
];
