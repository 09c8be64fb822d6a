import assert from "node:assert/strict";
import { ACTIONS } from "../actions/all.ts";
import { drawPlan, formatStep, parsePlan, PROCEDURES, splitIntoRounds } from "../plan.ts";
import { SERVICES } from "../services/all.ts";

function drawSingleSteps(seed: number, count: number): string[] {
  return drawPlan(seed, count, SERVICES).flatMap((text) => text.split("+"));
}

Deno.test("a plan has its length, ends with a takeover, and can be repeated from its text", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const names = drawPlan(seed, seed, SERVICES);
    assert.equal(drawSingleSteps(seed, seed).length, seed + 1);
    assert.match(names.at(-1) ?? "", /^(move|reboot|power-cut)@/);
    assert.deepEqual(parsePlan(names).map(formatStep), names);
    assert.deepEqual(drawPlan(seed, seed, SERVICES), names);
  }
});

Deno.test("a long plan has every action once, every fault, and every stage of a life", () => {
  const names = drawSingleSteps(1, 300).map((text) => text.replace(/[:@].*/, ""));
  assert.deepEqual(
    names.filter((name) => name.includes("/")).sort(),
    ACTIONS.map(({ name }) => name).sort(),
  );
  // The first two are the halves of `restore`, and the others need an older package.
  assert.deepEqual(
    Object.keys(PROCEDURES).filter((name) => !names.includes(name)),
    ["back-up", "roll-back", "upgrade", "add-snapshots"],
  );
});

Deno.test("each stage meets a service for which it makes sense, also while a fault lasts", () => {
  const inFaults = new Set<string>();
  for (let seed = 1; seed <= 100; seed++) {
    let unprotected: string | undefined;
    for (const text of drawSingleSteps(seed, 40)) {
      const [name = "", service] = text.split("@");
      if (name.startsWith("cut-in-")) {
        assert.notEqual(service, unprotected, `seed ${seed}: ${text}`);
      }
      if (service === undefined || !PROCEDURES[name]?.isPerService) continue;
      assert.equal(service === unprotected, name === "protect", `seed ${seed}: ${text}`);
      if (name === "unprotect") unprotected = service;
      if (name === "protect") unprotected = undefined;
    }
    for (const name of drawPlan(seed, 40, SERVICES).join().match(/(?<=\+)[\w-]+/g) ?? []) {
      inFaults.add(name);
    }
  }
  assert.deepEqual([...inFaults].sort(), [
    "backup",
    "change",
    "protect",
    "protect-again",
    "recover",
    "restore",
    "restore-path",
    "return",
    "snapshot",
    "undo",
    "unprotect",
    "update",
  ]);
});

Deno.test("services take their own steps side by side, and none beside a step of the whole pair", () => {
  const steps = parsePlan([
    "protect",
    "nginx/https",
    "reboot+unprotect@redis",
    "update",
    "job@nginx",
  ]);
  assert.deepEqual(
    splitIntoRounds(steps, ["redis", "nginx"]).map((round) =>
      round.map((lane) => lane.map(formatStep).join())
    ),
    [["protect@redis", "protect@nginx,nginx/https"], ["reboot+unprotect@redis"], ["update"], [
      "job@nginx",
    ]],
  );
});
