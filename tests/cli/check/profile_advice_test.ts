/** When `pentad check` advises a faster profile. */
import assert from "node:assert/strict";
import { buildName, FIRST_RELEASE } from "../../../mod/base/build/build.ts";
import { adviceOf, possibleProfile } from "../../../mod/cli/check/profile_advice.ts";
import { provenTiming } from "../../../mod/explain/mod.ts";
import type { WatchdogFacts } from "../../../mod/host/linux/watchdog/watchdog_choice.ts";
import type { NodeStatus, StatusDocument } from "../../../mod/node/view.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";

const DAY_MS = 86_400_000;

/** A healthy cluster, in which `change` applies to the last node. */
function statusOf(profile: string, change: Partial<NodeStatus> = {}): StatusDocument {
  const { document } = new FakeNode();
  const nodes = document.nodes.map((node, at): NodeStatus => ({
    ...node,
    state: "online",
    proofs: [{ proof: "wait", in_ms: 60_000 }],
    ...(at === document.nodes.length - 1 && change),
  }));
  return { ...document, cluster: { name: "prod", id: "1", profile }, nodes };
}

function device(name: string, identity: string, minSeconds: number): WatchdogFacts {
  return { name, identity, active: null, nowayout: false, idle: null, minSeconds };
}

Deno.test("only a profile that the cluster and the watchdogs allow is considered", () => {
  const softdog = device("watchdog1", "Software Watchdog", 1);
  const board = (minSeconds: number) => [device("watchdog0", "iTCO_wdt", minSeconds), softdog];
  const cases: readonly [StatusDocument, readonly WatchdogFacts[], string | null][] = [
    [statusOf("standard"), board(2), "fast"],
    [statusOf("standard"), board(3), null],
    [statusOf("fast"), board(2), null],
    [statusOf("fast"), [softdog], "quiet"],
    [statusOf("quiet"), [softdog], null],
    [{ ...statusOf("standard"), watchdog_proof: { basis: "measured", text: "" } }, board(1), null],
    [statusOf("standard", { proofs: [] }), [softdog], null],
    [statusOf("standard", { state: "down" }), [softdog], null],
    [statusOf("standard", { version: buildName(FIRST_RELEASE) }), [softdog], null],
  ];
  for (const [at, [status, watchdogs, wanted]] of cases.entries()) {
    assert.equal(possibleProfile(status, watchdogs), wanted, `case ${at}`);
  }
});

Deno.test("the advice needs a day without a close call, and is no warning", () => {
  const advice = (spanMs: number, lateMs: number, status = statusOf("standard")) => {
    const sample = { at: "2026-01-01T00:00:00Z", spanMs, beatMs: 1000, node: "nodeB", lateMs };
    return adviceOf(status, "fast", provenTiming([sample]));
  };
  assert.deepEqual(advice(DAY_MS - 1, 3), []);
  assert.deepEqual(advice(7 * DAY_MS, 500), []);
  const [found] = advice(DAY_MS, 499);
  assert.equal(found?.level, "ok");
  assert.match(found.what, /55\.8 s sooner.* run pentad heartbeat profile fast$/);
  const [unpadded] = advice(DAY_MS, 3, { ...statusOf("standard"), padding: false });
  assert.match(unpadded?.what ?? "", /16\.0 s sooner/);
});
