/** What a series of checks concludes about a protected unit. `tests/twin/stories` has the real systemd. */
import assert from "node:assert/strict";
import { type Look, ProtectedUnit } from "../../../mod/ha/agents/systemd/protected_unit.ts";

/** A run's ID and the queue of its port, `-` for no port; or `down`, the result, and the journal's answer. */
function judge(checks: string, mayBeSilent = false): string {
  const unit = new ProtectedUnit();
  let last = "";
  for (
    const [run = "", value = "", stop = ""] of checks.split(" ").map((each) => each.split(":"))
  ) {
    const state = run === "down"
      ? { ActiveState: value === "success" ? "inactive" : "failed", Result: value }
      : { ActiveState: "active", InvocationID: run, ControlGroup: "/web" };
    const table = value === "-" ? "" : `tcp LISTEN ${value}      5      0.0.0.0:80 0.0.0.0:*\n`;
    const look: Look = ([program], done) => done(program === "ss" ? table : stop);
    unit.judge(
      [new Map(Object.entries({ Id: "web", ...state }))],
      { look, mayBeSilent },
      (health) => {
        last = "held" in health
          ? "held"
          : health.state === "running" && health.why
          ? "warned"
          : health.state;
      },
    );
  }
  return last;
}

const SERIES = [
  ["it closes its last port", "a:0 a:0 a:0 a:- a:- a:-", "failed"],
  ["it closes it for a moment", "a:0 a:0 a:0 a:- a:- a:0 a:-", "running"],
  ["it had a port only for a moment", "a:0 a:- a:- a:- a:-", "running"],
  ["a new run is slow to listen", "a:0 a:0 a:0 b:- b:- b:- b:-", "running"],
  ["its queue never shrinks", "a:1 a:1 a:2 a:2 a:6 a:6", "warned"],
  ["it is only busy", "a:1 a:3 a:2 a:2 a:6 a:6", "running"],
  ["it is stopped by hand", "a:0 down:success:last", "held"],
  ["the journal forgets that", "a:0 down:success:last down:success", "held"],
  ["it exits by itself later", "down:success:last b:0 down:success", "stopped"],
  ["it refuses its configuration after a restart", "a:0 down:exit-code:steady", "held"],
  ["it crashes after a restart", "a:0 down:signal:steady", "failed"],
  ["it is killed after a restart", "a:0 down:success:steady", "stopped"],
] as const;

for (const [what, checks, outcome] of SERIES) {
  Deno.test(`a protected unit is ${outcome} if ${what}`, () =>
    assert.equal(judge(checks), outcome));
}

Deno.test("with a waiver, it may close its ports", () =>
  assert.equal(judge(SERIES[0][1], true), "running"));

Deno.test("an instance that never ran is only reported, and hides the failure of no other", () => {
  const unit = new ProtectedUnit();
  const outcomes: string[] = [];
  for (const second of ["active", "active", "active", "failed"]) {
    const states = Object.entries({ vpn: "active", a: "failed", b: second, c: "active" })
      .map(([id, state]) => new Map([["Id", id], ["ActiveState", state], ["PartOf", "vpn"]]));
    unit.judge(
      states,
      { look: (_, done) => done(""), mayBeSilent: true },
      (health) => outcomes.push(Object.values(health).join()),
    );
  }
  assert.deepEqual([...new Set(outcomes)], [
    "running,only a part of it runs: its unit a is failed",
    "failed,its unit b is failed",
  ]);
});

Deno.test("a crash loop is reported, and then fails; a worker may exit as often as it likes", () => {
  const follow = (journal: string) => {
    const unit = new ProtectedUnit();
    let outcomes = "";
    for (let run = 0; run < 8; run++) {
      const state = {
        Id: "web",
        ActiveState: "active",
        InvocationID: `${run}`,
        NRestarts: `${run}`,
      };
      unit.judge(
        [new Map(Object.entries(state))],
        { look: (_, done) => done(journal), mayBeSilent: true },
        (health) => outcomes += health.state === "failed" ? "F" : "why" in health ? "w" : ".",
      );
    }
    return outcomes;
  };
  assert.equal(follow("Failed with result 'exit-code'.\n".repeat(3)), "...wwwwF");
  assert.equal(follow(""), "........");
});
