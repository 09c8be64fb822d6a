/**
 * The logs of the scenarios contain every possible state change of a resource or node, and every
 * order of an administrator.
 */
import assert from "node:assert/strict";
import { nodeId, resourceId } from "../../mod/base/id.ts";
import type { ServiceEntry } from "../../mod/ha/mod.ts";
import { readScenario } from "./harness/mod.ts";
import { leap, NODE_TURNS, TURNS } from "./harness/runs/turns.ts";

const FOLDER = new URL("../scenarios/", import.meta.url);
const LOGS = [...Deno.readDirSync(FOLDER)].filter(({ name }) => name.endsWith(".txt"))
  .map(({ name }) => readScenario(Deno.readTextFileSync(new URL(name, FOLDER))).log);

/** Lists all changes as `from → to`. */
function arrows(turns: Readonly<Record<string, readonly string[]>>): string[] {
  return Object.entries(turns).flatMap(([from, all]) => all.map((to) => `${from} → ${to}`));
}

/**
 * What a log records about a resource or node: the manager's decisions, and the requested states.
 */
function* linesOf(log: string): Generator<{ readonly what: string; readonly state: string }> {
  for (const line of log.split("\n")) {
    const decided = /^ *[\d.]+ \S+ ha (?:node )?([\w-]+)(?:: |=)(\w+)(?:, [a-z]+=[\w-]+)? {2}\(/
      .exec(line);
    const asked = /> (?:set|resource) (\S+)(?: .*)?$/.exec(line);
    const removed = /> remove (\S+)$/.exec(line);
    if (decided !== null) yield { what: decided[1] ?? "", state: decided[2] ?? "" };
    else if (asked !== null) {
      const wanted = /state=(\w+)/.exec(line)?.[1] ?? "started";
      yield { what: `> ${asked[1]?.replace(":", "-")}`, state: wanted };
    } else if (removed !== null) {
      yield { what: `> ${removed[1]?.replace(":", "-")}`, state: "removed" };
    }
  }
}

/** All state changes in the logs, and each request with the state in which it was made. */
function seen(): { readonly turns: Set<string>; readonly wishes: Set<string> } {
  const [turns, wishes] = [new Set<string>(), new Set<string>()];
  for (const log of LOGS) {
    const now = new Map<string, string>();
    for (const { what, state } of linesOf(log)) {
      const before = now.get(what);
      if (what.startsWith("> ")) {
        const met = now.get(what.slice(2)) ?? "forgotten";
        if (before !== state) wishes.add(`${state === "disabled" ? "stopped" : state} in ${met}`);
      } else if (before !== state) {
        turns.add(
          `${before ?? (Object.hasOwn(NODE_TURNS, state) ? "online" : "forgotten")} → ${state}`,
        );
      }
      now.set(what, state);
    }
  }
  return { turns, wishes };
}

const { turns, wishes } = seen();

Deno.test("the scenarios cover every state change of resources and nodes", () => {
  const all = [...arrows(TURNS), ...arrows(NODE_TURNS)];
  assert.deepEqual(all.filter((turn) => !turns.has(turn)), []);
});

Deno.test("the scenarios cover every administrator request in every state", () => {
  const states = Object.keys(TURNS).filter((state) =>
    state !== "request_start" && state !== "forgotten"
  );
  const all = states.flatMap((state) =>
    ["started", "stopped", "ignored", "removed"].map((wish) => `${wish} in ${state}`)
  );
  assert.deepEqual(all.filter((wish) => !wishes.has(wish)), []);
});

/** The forms that a rule can have in a scenario. */
const RULES: readonly RegExp[] = [
  /> rule node-affinity \S+ resources=\S+ nodes=[\w,]+$/m,
  /> rule node-affinity .* nodes=\S+:\d/,
  /> rule node-affinity .* strict=1$/m,
  /> rule node-affinity .* weight=/,
  /> rule node-affinity .* disable=1/,
  /> rule resource-affinity .* affinity=positive$/m,
  /> rule resource-affinity .* affinity=positive weight=/,
  /> rule resource-affinity .* affinity=negative$/m,
  /> rule resource-affinity .* affinity=negative weight=/,
  /> rule ordering \S+ resources=\S+$/m,
  /> rule ordering .* strict=1/,
];

/** The orders that an administrator can give. */
const ORDERS: readonly RegExp[] = [
  /> order migrate \S+ \w+$/m,
  /> order migrate \S+ \w+ cold/,
  /> order maintenance \w+ on/,
  /> order maintenance \w+ off/,
  /> order disarm/,
  /> order arm/,
  /> reboot /,
  /> confirm-dead /,
  /> shutdown \w+$/m,
  /> shutdown \w+ reboot/,
  /> shutdown \w+ poweroff/,
  /> shutdown \w+ restart/,
];

Deno.test("the scenarios cover every kind of rule and order", () => {
  const log = LOGS.join("\n");
  assert.deepEqual([...RULES, ...ORDERS].filter((each) => !each.test(log)), []);
});

Deno.test("leap() reports an illegal state transition", () => {
  const entry = (state: ServiceEntry["state"]): ServiceEntry => ({
    ...{ state, node: nodeId(1), target: null, home: null, tried: [], why: null },
  });
  const status = (state: ServiceEntry["state"] | null) => ({
    nodes: new Map(),
    services: new Map(state === null ? [] : [[resourceId("exec:web"), entry(state)]]),
  });
  assert.equal(leap(status("started"), status("relocate")), null);
  assert.equal(leap(status("fence"), status("fence")), null);
  assert.equal(leap(status(null), status("request_stop")), null);
  assert.equal(leap(status("error"), status("fence")), "exec:web went from error to fence");
  assert.equal(leap(status("started"), status(null)), "exec:web went from started to forgotten");
});
