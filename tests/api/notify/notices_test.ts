/** Which notifications are sent, to which target, and when. */
import assert from "node:assert/strict";
import {
  Conditions,
  dueFor,
  failedWhileRetried,
  NOTHING_TOLD,
  type Told,
} from "../../../mod/api/notify/notices.ts";
import { readTargets } from "../../../mod/operations/files/notification_targets.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import type { ExplainedWarning, Warning } from "../../../mod/explain/mod.ts";
import type { ResourceStatus } from "../../../mod/node/view.ts";

const SECOND = 1000;
const DOWN: Warning = {
  ...{ grade: "warn", code: "heartbeat.silent", fix: "bring it back" },
  what: "nodeB is down; takeover within 37 s",
};
const LOST: Warning = { grade: "bad", code: "config.no-quorum", what: "no quorum", fix: "x" };

/**
 * Simulates warnings second by second, and returns the messages that a target gets, with their
 * times.
 */
function played(
  warnings: (second: number) => readonly ExplainedWarning[],
  seconds: number,
  daily: string | null = null,
): string[] {
  const conditions = new Conditions();
  let told: Told = NOTHING_TOLD;
  const said: string[] = [];
  for (let second = 0; second < seconds; second += 5) {
    const now = second * SECOND;
    const hour = String(Math.floor(second / 3600) % 24).padStart(2, "0");
    const local = `2026-11-${22 + Math.floor(second / 86_400)} ${hour}:00`;
    const due = dueFor(conditions.look(warnings(second), now), told, { now, local, daily });
    if (due === null) continue;
    ({ told } = due);
    const fresh = due.fresh.map(({ code }) => ` ${code}`).join("");
    if (due.occasion !== "quiet") said.push(`${second} ${due.occasion}${fresh}`);
  }
  return said;
}

Deno.test("an incident sends one message at its start and one at its end, even if its text changes", () => {
  const said = played((second) => {
    const what = `nodeB is down; takeover within ${Math.max(0, 60 - second)} s`;
    return second >= 100 && second < 400 ? [{ ...DOWN, what }] : [];
  }, 600);
  assert.deepEqual(said, ["160 new heartbeat.silent", "425 over"]);
});

Deno.test("transient problems are not reported, and flapping ones only once", () => {
  assert.deepEqual(played((second) => second >= 100 && second < 150 ? [DOWN] : [], 600), []);
  const flickers = played((second) => second % 20 < 10 && second < 600 ? [LOST] : [], 900);
  assert.deepEqual(flickers, ["20 new config.no-quorum", "615 over"]);
});

Deno.test("more severe problems are sent immediately, others with the next message", () => {
  const spare = { ...DOWN, code: "heartbeat.no-spare", what: "only 2 votes are left" };
  const said = played((second) => [
    ...(second >= 0 ? [DOWN] : []),
    ...(second >= 30 ? [spare] : []),
    ...(second >= 130 ? [LOST] : []),
  ], 900);
  assert.deepEqual(said, [
    "60 new heartbeat.silent",
    "145 new heartbeat.no-spare config.no-quorum",
  ]);
});

Deno.test("each resource and each node is reported separately", () => {
  const failed = (id: string) => ({
    ...LOST,
    code: "ha.error",
    what: `${id} is in state error: x`,
  });
  const said = played((second) => [
    failed("exec:a"),
    ...(second >= 30 ? [failed("exec:b")] : []),
    ...(second >= 60 ? [failed("vm:100")] : []),
    ...(second >= 90 ? [failed("vm:101")] : []),
    ...(second >= 120 ? [{ ...LOST, what: "node1 is down" }] : []),
    ...(second >= 150 ? [{ ...LOST, what: "node2 is down; takeover within 3 s" }] : []),
  ], 200);
  assert.equal(said.length, 6, said.join("; "));
});

Deno.test("slow retries of a failed resource cause no all-clear and no second message", () => {
  const web = { id: "exec:web", wanted: "started", node: "nodeA", reason: "", detail: "" };
  const said = played((second) => {
    // Each retry takes 100 s, and so does each pause. The fourth retry succeeds.
    const retries = Math.floor((second + 300) / 200);
    const state = second % 200 < 100 ? "error" : "request_start";
    const now = second < 600 ? { ...web, state, retries } : { ...web, state: "started" };
    const isFailed = failedWhileRetried(now).state === "error";
    return isFailed ? [{ ...LOST, code: "ha.error", what: "exec:web is in state error" }] : [];
  }, 700);
  assert.deepEqual(said.map((each) => each.replace(/^\d+ /, "")), ["new ha.error", "over"]);
});

Deno.test("a crash loop is no second message about a series of retries", () => {
  const loops = (state: string, retries: number) => {
    const resource = { state, wanted: "started", retries, crash_loops: ["nodeA"] };
    return failedWhileRetried(resource as unknown as ResourceStatus).crash_loops;
  };
  assert.deepEqual(loops("started", 0), ["nodeA"]);
  assert.deepEqual([loops("started", 2), loops("error", 2)], [undefined, undefined]);
});

Deno.test("a notified target gets the all-clear, even if other problems came and went", () => {
  const spare = { ...DOWN, code: "heartbeat.no-spare", what: "only 2 votes are left" };
  const said = played((second) => [
    ...(second < 100 ? [DOWN] : []),
    ...(second >= 50 && second < 140 ? [spare] : []),
  ], 400);
  assert.deepEqual(said, ["60 new heartbeat.silent", "165 over"]);
});

Deno.test("a node that takes over notifications sends the all-clear only if all is well", () => {
  const first = new Conditions().look([DOWN], 0).map(({ key }) => key);
  const told: Told = { open: first, at: 0, day: "" };
  const time = { now: 90 * SECOND, local: "2026-11-22 00:01", daily: null };
  const due = (warnings: readonly Warning[]) => {
    return dueFor(new Conditions().look(warnings, time.now), told, time)?.occasion ?? null;
  };
  // The manager died, and its successor finds the problem that was already reported.
  assert.equal(due([DOWN]), null);
  // This node was cut off: it sees a different problem, but too briefly to report it.
  assert.equal(due([LOST]), "quiet");
  assert.equal(due([]), "over");
});

Deno.test("disarmed HA is reported after an hour", () => {
  const disarmed = { ...LOST, code: "ha.disarmed" };
  assert.deepEqual(played(() => [disarmed], 4000), ["3600 new ha.disarmed"]);
});

Deno.test("the daily message is sent even while something is wrong", () => {
  const said = played(() => [DOWN], 3 * 86_400, "08:00");
  assert.deepEqual(said, [
    "60 new heartbeat.silent",
    "28800 daily",
    "115200 daily",
    "201600 daily",
  ]);
});

Deno.test("a problem that lasts for days is reported again every day", () => {
  const said = played((second) => second < 2.5 * 86_400 ? [DOWN] : [], 3 * 86_400);
  assert.deepEqual(said, ["60 new heartbeat.silent", "86460 daily", "172860 daily", "216025 over"]);
});

Deno.test("setting the clock back does not delay messages", () => {
  const conditions = new Conditions();
  const hour = 3600 * SECOND;
  const told = { ...NOTHING_TOLD, open: ["another"], at: 10 * hour };
  conditions.look([DOWN], 10 * hour);
  conditions.look([DOWN], 9 * hour);
  const due = conditions.look([DOWN], 9 * hour + 60 * SECOND);
  assert.deepEqual(due.map(({ lasts }) => lasts), [true]);
  const time = { now: 9 * hour + 60 * SECOND, local: "2026-11-22 09:01", daily: null };
  assert.equal(dueFor(due, told, time)?.occasion, "new");
});

Deno.test("a warning counts as serious once its situation has been serious for 15 s", () => {
  const situation = { grade: "bad", cause: "waiting", facts: [], activity: "", steps: [] } as const;
  const during = (from: number, to: number) => (second: number) =>
    second >= from && second < to ? [{ ...DOWN, situation }] : [DOWN];
  assert.deepEqual(played(during(0, 100), 100), ["15 new heartbeat.silent"]);
  assert.deepEqual(played(during(30, 100), 100), ["45 new heartbeat.silent"]);
  assert.deepEqual(played(during(30, 40), 100), ["60 new heartbeat.silent"]);
});

Deno.test("readTargets() parses handwritten files and reports their errors", () => {
  const text =
    "mail: oncall\r\n\tto admin@example.org, b@example.org\r\n\tserver smtp.example.org\r\n" +
    "\r\nwebhook: chat\r\n\turl https://chat.example.org/hook\r\n\tdaily 08:00\r\n" +
    "\r\nscript: pager\r\n\tcommand page 'the one on call'\r\n";
  const { targets, faults } = readTargets(encodeText(text));
  assert.deepEqual(faults, []);
  const [mail, hook, script] = targets;
  assert.ok(mail?.kind === "mail" && hook?.kind === "webhook" && script?.kind === "script");
  assert.deepEqual([mail.port, mail.security, mail.from], [587, "starttls", "admin@example.org"]);
  assert.equal(hook.daily, "08:00");
  assert.deepEqual(script.command, ["page", "the one on call"]);
  for (
    const [wrong, why] of [
      ["mail: a\n\tto nobody\n\tserver x\n", /"nobody" is not an email address/],
      ["mail: a\n\tto a@b\n", /"server" is missing/],
      ["mail: a\n\tto a@b\n\tserver x:0\n", /HOST\[:PORT\]/],
      ["webhook: a\n\turl file:///etc/passwd\n", /must begin with http/],
      ["webhook: a\n\turl https://x\n\tsecrte y\n", /"secrte" is not a valid key/],
      ["pager: a\n\tto b\n", /"pager" is not one of mail, webhook, script/],
    ] as const
  ) {
    assert.match(readTargets(encodeText(wrong)).faults.join(), why);
  }
});

Deno.test("a lack of protection sends one message; an unknown one and maintenance have a grace", () => {
  const gap: Warning = {
    grade: "warn",
    code: "ha.unprotected",
    what: "shop is NOT protected",
    fix: "",
  };
  const flapping = played((second) => second % 20 < 10 && second < 400 ? [gap] : [], 600);
  assert.deepEqual(flapping, ["60 new ha.unprotected", "415 over"]);
  const unknown = { ...gap, code: "ha.protection-unknown" };
  assert.deepEqual(played(() => [unknown], 900), ["600 new ha.protection-unknown"]);
  assert.deepEqual(played(() => [{ ...gap, cause: "maintenance" }], 4000), [
    "3600 new ha.unprotected",
  ]);
});

Deno.test("readTargets() accepts an address that was copied from a link", () => {
  const text = "mail: ops\n\tto MAILTO:ops@example.org,b@example.org\n\tserver mail.example.org\n";
  const [target] = readTargets(encodeText(text)).targets;
  assert.partialDeepStrictEqual(target, {
    to: "ops@example.org, b@example.org",
    from: "ops@example.org",
  });
});
