import assert from "node:assert/strict";
import type { Advice } from "../../../mod/node/view.ts";
import {
  judgeAnswers,
  judgeBackup,
  judgeCommand,
  judgeErrors,
  judgeFailure,
  judgeInterruption,
  judgeLedger,
  judgeQuiet,
  listComplaints,
  type Status,
} from "../oracle.ts";

const HEALTHY: Status = {
  resources: [{ id: "ocf:redis", protected: true }],
  databases: [{ name: "redis", current: ["nodeA", "nodeB"] }],
};

function advise(what: string, grade: Advice["grade"] = "warn"): Status {
  return { ...HEALTHY, advice: [{ grade, code: "some.code", what, fix: "" }] };
}

Deno.test("a warning is excused only by the difference that it names", () => {
  const unprotected = (reason: string): Status => ({
    resources: [{ id: "ocf:redis", protected: false, protection: { reason, remedy: "" } }],
  });
  const cases: readonly [Status | null, RegExp[], number][] = [
    [HEALTHY, [], 0],
    [null, [/mailer/], 1],
    [{ resources: [] }, [], 1],
    [{ ...HEALTHY, databases: [{ name: "redis", current: ["nodeA"] }] }, [/mailer/], 1],
    [advise("redis has moved", "note"), [], 0],
    [advise("mariadb has a fault"), [], 0],
    [advise("the witness is away"), [], 1],
    [advise("redis would lose mailer"), [], 1],
    [advise("redis would lose mailer"), [/mailer/], 0],
    [unprotected("mailer would be lost"), [/mailer/], 0],
    [unprotected("it has failed on nodeB"), [/mailer/], 1],
  ];
  for (const [status, subjects, count] of cases) {
    const found = judgeQuiet("redis", listComplaints(status, "redis"), subjects);
    assert.equal(found.length, count, JSON.stringify(status));
  }
});

Deno.test("an answer may differ only if the status has named its own action", () => {
  const asked = {
    service: "redis",
    action: "a",
    question: "",
    plain: { isOk: true, text: "1" },
  } as const;
  const cases = [[true, "1", "", 0], [true, "2", "", 1], [false, "1", "", 1], [true, "2", "a", 0], [
    true,
    "2",
    "b",
    1,
  ]] as const;
  for (const [isOk, text, named, count] of cases) {
    assert.equal(
      judgeAnswers([{ ...asked, pair: { isOk, text } }], new Set([named])).length,
      count,
    );
  }
});

Deno.test("every acknowledged row must be there, and others may be", () => {
  const cases = [[true, "2 3 1", []], [true, "1 22", ["same"]], [true, "", ["same"]], [
    false,
    "1 2",
    ["serves"],
  ]] as const;
  for (const [isOk, text, rules] of cases) {
    assert.deepEqual(judgeLedger("redis", [1, 2], { isOk, text }).map(({ rule }) => rule), rules);
  }
});

Deno.test("writes may fail on the pair only if they fail on one server", () => {
  for (const [plain, pair, count] of [[[], [], 0], [[], ["x"], 1], [["x"], ["y"], 0]] as const) {
    assert.equal(judgeErrors("redis", { plain, pair }).length, count);
  }
});

Deno.test("a row that a restore has taken back must stay away", () => {
  assert.equal(judgeLedger("redis", [1], { isOk: true, text: "1 3" }, [2]).length, 0);
  assert.equal(judgeLedger("redis", [1], { isOk: true, text: "1 2" }, [2]).length, 1);
});

Deno.test("a night runs the job once, and leaves all earlier rows in the backup", () => {
  const cases = [[1, "7 8 9", 0], [1, "7", 1], [0, "7 8", 1], [2, "7 8", 1], [2, "", 2]] as const;
  for (const [runs, listed, count] of cases) {
    assert.equal(judgeBackup("redis", { runs, expected: [7, 8], listed }).length, count);
  }
});

Deno.test("a command may refuse only while a fault lasts, and only with a code", () => {
  const err = "error: no\n  code   ha.node-unfit\n";
  assert.equal(judgeCommand({ code: 3, err: "" }, true), "done");
  assert.equal(judgeCommand({ code: 1, err }, false), "refused");
  assert.equal(judgeCommand({ code: 1, err }, true), "failed");
  assert.equal(judgeCommand({ code: 124, err: "timeout" }, false), "failed");
});

Deno.test("after unprotect, the status neither has the service nor warns of it", () => {
  assert.deepEqual(listComplaints({ resources: [] }, "redis", false), []);
  assert.equal(listComplaints(advise("a job of redis has failed"), "redis", false).length, 2);
});

const FULL = "error: Cannot write\n  why    no room\n  fix    make room\n  code   backup.full\n";

Deno.test("a failure needs all four parts of a message, and the expected cause", () => {
  const count = (code: number, err: string) => judgeFailure("nginx", { code, err }, /full/).length;
  assert.equal(count(1, FULL), 0);
  assert.equal(count(0, FULL), 1);
  assert.equal(count(1, FULL.replace("full", "failed")), 1);
  assert.equal(count(1, FULL.replace(/ +fix.*\n/, "")), 1);
});

Deno.test("an interrupted command may leave either state, unless it has reported success", () => {
  const count = (code: number, err: string, isDone: boolean) =>
    judgeInterruption("nginx", { code, err }, isDone).length;
  assert.deepEqual([count(1, FULL, false), count(1, FULL, true), count(0, "", true)], [0, 0, 0]);
  assert.deepEqual([count(0, "", false), count(124, "timeout: sending signal", true)], [1, 1]);
});
