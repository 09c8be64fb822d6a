/** How `deno task bench outage` selects cells, reads a client's answers, and prints its table. */
import assert from "node:assert/strict";
import {
  type Answer,
  doubleAnswers,
  longestGap,
  lostWrites,
  usersAnswers,
} from "../../scripts/bench/outage/answers.ts";
import { nameOf, selectCells, WORDS } from "../../scripts/bench/outage/rows.ts";
import { markdown, type Result } from "../../scripts/bench/outage/table.ts";
import { Turns } from "../../scripts/bench/outage/turns.ts";

function from(source: string, ...times: readonly number[]): Answer[] {
  return times.map((at) => ({ source, sentAt: at, at }));
}

/** The result of the one cell that `words` select; without outages, it has failed. */
function resultOf(words: string, ...outagesMs: readonly number[]): Result {
  const [cell] = selectCells(words.split(" "));
  assert.ok(cell);
  const rounds = outagesMs.map((outageMs) => ({ outageMs, lostWrites: 0, doubleAnswers: 0 }));
  return { cell, rounds, hasFailed: rounds.length === 0 };
}

Deno.test("the outage is the longest gap that ends after the fault, through the address if there is one", () => {
  const answers = [
    ...from("address", 0, 900, 1000, 1500, 1600),
    ...from("nodeA", 900, 1000),
    ...from("nodeB", 1200, 1300),
  ];
  assert.equal(longestGap(usersAnswers(answers, true), 1010), 500);
  assert.equal(longestGap(usersAnswers(answers, false), 1010), 200);
});

Deno.test("two hosts count as answering together only if their answers overlap", () => {
  const cases: readonly [string, Answer[], number][] = [
    ["a handover", [...from("nodeA", 0, 10), ...from("nodeB", 11, 20)], 0],
    ["there and back", [...from("nodeA", 0, 2000), ...from("nodeB", 900, 1000)], 0],
    ["a host and its address", [...from("nodeA", 0, 10), ...from("address", 0, 10)], 0],
    ["two replies to one request", [...from("nodeA", 0, 10), ...from("nodeB", 10, 20)], 1],
    ["a late confirmation", [...from("nodeA", 0, 5005), ...from("nodeB", 5000, 5010)], 1],
  ];
  for (const [name, answers, count] of cases) assert.equal(doubleAnswers(answers), count, name);
});

Deno.test("a write is lost if it was confirmed and is not stored", () => {
  const answers = [1, 2, 3].map((written) => ({ source: "nodeA", sentAt: 0, at: 0, written }));
  assert.equal(lostWrites(answers, new Set([1, 3, 4])), 1);
});

Deno.test("words of one kind add cells, and words of different kinds narrow them", () => {
  assert.deepEqual(selectCells(["postgresql-cut", "pair", "pentad", "patroni", "3"]).map(nameOf), [
    "postgresql-cut pair standard",
    "postgresql-cut pair fast",
    "postgresql-cut pair patroni",
  ]);
  assert.deepEqual(selectCells(["address-cut", "patroni"]), []);
  assert.deepEqual(selectCells([]), selectCells(WORDS));
});

Deno.test("the table compares medians with the bound, and shows what failed or was not measured", () => {
  const keepalived = resultOf("address-cut pair keepalived", 3000);
  const text = markdown([
    resultOf("address-cut pair standard", 11_000, 30_000, 12_000, 9000),
    resultOf("address-cut pair fast", 3300),
    { ...keepalived, rounds: [{ outageMs: 3000, lostWrites: 0, doubleAnswers: 2 }] },
    resultOf("address-cut pair pacemaker"),
    resultOf("postgresql-move pair standard", 95),
    resultOf("postgresql-move pair patroni"),
  ]);
  assert.deepEqual(text.split("\n").slice(2), [
    "| address, power cut, `standard` | 11.5 (30.0) | 3.00 (3.00) | – | failed | – | 3.83 × keepalived | 4 ×: met |",
    "| address, power cut, `fast` | 3.30 (3.30) | 3.00 (3.00) | – | failed | – | 1.10 × keepalived | 1 ×: **missed** |",
    "| PostgreSQL, switchover, `standard` | 0.095 (0.095) | failed | – | – | – | – | 0.5 ×: unknown |",
    "",
    "Confirmed writes that were lost: none. Moments at which two hosts answered: 2 in `address-cut pair keepalived`.",
  ]);
});

Deno.test("a year has twelve moves, two reboots of a standby for each, and a power cut of each host", () => {
  const year = (contender: string, ...outagesMs: readonly number[]) =>
    ["move", "standby-reboot", "cut", "standby-cut", "reboot"].map((part, at) =>
      resultOf(`database-${part} ${contender}`, outagesMs[at] ?? NaN)
    );
  const own = year("standard", 500, 100, 12_000, 7000, 900);
  const text = markdown([...own, ...year("patroni", 1500, 50, 27_000, 30_000, 4000)]);
  assert.match(text, /a year\*\* \| 27.4 \| 76.2 \|.* 0.36 × Patroni \| 0.38 ×: met/);
  assert.match(text, /, reboot, .* 0.60 × Patroni, planned move \| 0.5 ×: \*\*missed/);
  assert.doesNotMatch(markdown(own.slice(1)), /a year/);
});

Deno.test("a task that runs alone meets no other, and one that fails gives its place back", async () => {
  const turns = new Turns(2);
  const running = new Set<string>();
  const seen: string[] = [];
  const task = (name: string) => async () => {
    seen.push([...running.add(name)].join("+"));
    await new Promise((resolve) => setTimeout(resolve));
    running.delete(name);
    if (name === "alone") throw new Error("It fails");
  };
  await Promise.allSettled([
    turns.shared(task("a")),
    turns.alone(task("alone")),
    ...["b", "c", "d"].map((name) => turns.shared(task(name))),
  ]);
  assert.deepEqual(seen, ["a", "alone", "b", "b+c", "c+d"]);
});
