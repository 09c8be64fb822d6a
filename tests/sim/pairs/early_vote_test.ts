/** A writer records a lost copy before the tie-break. All times are simulated. */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { drawLayout, type PairPlan, parseOrder } from "../harness/pairs/plan.ts";
import { playPair } from "../harness/pairs/run.ts";
import { loadRelease } from "../../../scripts/sim/release.ts";
import { releaseMissing } from "../../daemon/built.ts";
import { isSkipped } from "../../support/skip.ts";

const SEEDS = [1, 2, 3, 4];
const ON_ONE_HOST = { disk: "active", database: "active" } as const;
const ON_BOTH_HOSTS = { disk: "active", database: "standby" } as const;
const ASKS = "storage.early-vote";
const EJECTS = "storage.claimed";

const lacksRelease = isSkipped("a pair with version 0.4.0", releaseMissing(FIFTH_RELEASE));
const release = lacksRelease ? undefined : await loadRelease(FIFTH_RELEASE);

/** `who` returns the hosts that have logged a text between the first event and the repair. */
function play(order: string, seed: number, layout: Partial<PairPlan> = {}) {
  const lines: string[] = [];
  const plan = { ...drawLayout(seed), services: ON_ONE_HOST, ...layout, steps: parseOrder(order) };
  const result = playPair(plan, { hear: (line) => lines.push(line), release });
  assert.deepEqual(result.violations, [], `seed ${seed}: ${order}`);

  const marks = lines.flatMap((line, at) => line.includes(" === ") ? [at] : []);
  const during = lines.slice(marks[0], marks.at(-1));
  const who = (text: string) => [
    ...new Set(during.filter((line) => line.includes(text)).map((line) => line.split(" ")[1])),
  ];
  return { ...result, who };
}

Deno.test("writes go on before a dead standby is DOWN", () => {
  for (const seed of SEEDS) {
    const { longestPauseMs, outcome } = play("standby", seed);
    assert.ok(longestPauseMs <= 3500, `seed ${seed}: ${longestPauseMs} ms`);
    assert.deepEqual(outcome.services, { disk: "goes on", database: "goes on" });
  }
});

Deno.test("a short cut ejects nobody, stops nothing, and leaves either host able to take over", () => {
  for (const seed of SEEDS) {
    const services = { ...ON_ONE_HOST, plain: "standby" } as const;
    const { who, outcome } = play("link:3900 link", seed, { services });
    assert.equal(who(ASKS).length, 1);
    assert.deepEqual([who(EJECTS), who(" plant ")], [[], []]);
    assert.deepEqual(new Set(Object.values(outcome.services)), new Set(["goes on"]));

    assert.equal(play("link:3900 link active", seed).outcome.services.disk, "is taken over");
  }
});

Deno.test("if writes wait on both sides of a cut, only the winner of the tie-break asks early", () => {
  for (const seed of SEEDS) {
    const { who } = play("link", seed, { services: ON_BOTH_HOSTS });
    assert.equal(who(EJECTS).length, 1);
    assert.deepEqual(who(ASKS), who(EJECTS));
  }
});

Deno.test("a writer that would lose the tie-break does not forestall it", () => {
  const services = { database: "standby", plain: "active" } as const;
  for (const seed of SEEDS) {
    const { who } = play("link", seed, { services, active: 0 });
    assert.deepEqual([who(ASKS), who(EJECTS)], [[], ["nodeA"]]);
  }
});

Deno.test("a standby that still replicates stays current while its daemon is away", () => {
  for (const seed of SEEDS) {
    for (const order of ["restart-standby", "crash-standby", "udp:3900 udp"]) {
      const { who } = play(order, seed);
      assert.deepEqual([who(ASKS), who("stopped following")], [[], []], `seed ${seed}: ${order}`);
    }
  }
});

Deno.test("nothing is lost or runs twice if a second fault strikes around the early vote", () => {
  const faults = ["active", "crash-active", "stall-standby", "witness", "active-link", "link"];
  for (const [at, fault] of faults.entries()) {
    for (const reactions of [0, 1, 2, 3]) {
      play(`link:2000 snapshot@${reactions} ${fault}`, 4 * at + reactions, {
        services: ON_BOTH_HOSTS,
      });
    }
  }
});

Deno.test("a host with version 0.4.0 respects the early vote", { ignore: lacksRelease }, () => {
  for (const seed of SEEDS) {
    const services = { ...ON_ONE_HOST, plain: "standby" } as const;
    const short = play("link:3900 link", seed, { services, released: ["standby"] });
    assert.equal(short.who(ASKS).length, 1);
    assert.deepEqual([short.who(EJECTS), short.who(" plant ")], [[], []]);

    const long = play("link:30000", seed, { services: ON_BOTH_HOSTS, released: ["standby"] });
    assert.deepEqual(long.who(ASKS), long.who(EJECTS));
    assert.deepEqual(play("standby:30000", seed, { released: ["active"] }).who(ASKS), []);
  }
});
