/** Plays each row of "What survives what" in `docs/reference/failures.md`, and compares the outcome with it. */
import assert from "node:assert/strict";
import { coverOrders, historyOf, listOrders } from "../harness/pairs/orders.ts";
import { drawLayout } from "../harness/pairs/plan.ts";
import { playPair } from "../harness/pairs/run.ts";
import { type PairToggle, PairTopology, PARTS } from "../harness/pairs/topology.ts";

const NAMES: Readonly<Record<string, PairToggle>> = {
  "active host": "active",
  "standby": "standby",
  "witness": "witness",
  "link between the hosts": "link",
  "switch": "switch",
  "all power": "site",
};
const NO_WITNESS = "without a witness: ";

const page = Deno.readTextFileSync(new URL("../../../docs/reference/failures.md", import.meta.url));
const section = page.split("\n## ").find((each) => each.startsWith("What survives what")) ?? "";
const rows = section.split("\n").filter((line) => line.startsWith("|")).slice(2)
  .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
const orders = listOrders();
const histories = coverOrders(orders).map(historyOf);

function parseSteps(cell: string): PairToggle[][] {
  return cell.split(", ").filter((step) => step !== "")
    .map((step) => step.split(" + ").map((name) => NAMES[name] ?? assert.fail(name)));
}

function isCovered(history: string): boolean {
  return histories.some((each) => each.startsWith(history));
}

Deno.test("the runs cover every order of up to four losses and returns", () => {
  const single = orders.filter(({ hasWitness, steps }) =>
    hasWitness && steps.every((step) => PARTS.some((part) => step.join() === part))
  );
  assert.equal(new Set(single.map(({ steps }) => steps.join())).size, 6 + 6 ** 2 + 6 ** 3 + 6 ** 4);
  assert.deepEqual(orders.filter((order) => !isCovered(historyOf(order))), []);
});

Deno.test("the table has a row for the loss of each part", () => {
  for (const name of Object.keys(NAMES)) assert.ok(rows.some(([lost]) => lost === name), name);
});

for (const [lost = "", back = "", replicated, plain, configuration] of rows) {
  Deno.test(`what survives: ${lost}${back && `; back: ${back}`}`, () => {
    const hasWitness = !lost.startsWith(NO_WITNESS);
    const losses = parseSteps(lost.replace(NO_WITNESS, ""));
    const steps = [...losses, ...parseSteps(back)];
    const lostAfter = (some: PairToggle[][]) =>
      new PairTopology(hasWitness).toggle(...some.flat()).lost;
    assert.ok(lostAfter(steps).isSubsetOf(lostAfter(losses)), "only what was lost returns");
    assert.ok(isCovered(historyOf({ hasWitness, steps })), "the enumeration has this order");

    const { violations, outcome } = playPair({
      ...drawLayout(1),
      hasWitness,
      active: 0,
      services: { disk: "active", database: "active", plain: "active" },
      steps: steps.map((events) => ({ events })),
    });
    assert.deepEqual(violations, []);
    assert.deepEqual(outcome.services, { disk: replicated, database: replicated, plain });
    assert.equal(outcome.hasQuorum ? "writable" : "read-only", configuration);
  });
}
