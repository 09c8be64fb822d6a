/** `pentad heartbeat timing --proven`, and when `pentad heartbeat profile` refuses a change. */
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { done, json, withDaemon } from "../world.ts";

const DAY_MS = 86_400_000;

/** Gives the cluster the `standard` profile, with one sample for each recent day, oldest first. */
function record(node: FakeNode, lates: readonly number[]): void {
  const { cluster } = node.document;
  assert.ok(cluster);
  node.document = { ...node.document, cluster: { ...cluster, profile: "standard" } };
  node.lateness = lates.map((lateMs, at) => ({
    at: new Date(Date.now() - (lates.length - at - 0.5) * DAY_MS).toISOString(),
    ...{ spanMs: DAY_MS, beatMs: 1000, node: "nodeB", lateMs },
  }));
}

Deno.test("heartbeat timing --proven evaluates each profile", async () => {
  await withDaemon(async ({ node, cli }) => {
    const proven = (...more: string[]) => cli(["heartbeat", "timing", "--proven", ...more]);
    assert.match(done(await proven()).out, /no heartbeats from other nodes have been recorded yet/);
    record(node, [700, 3, 12]);
    const all = done(await proven());
    assert.match(all.out, /^72 h 00 m .* 700 ms late, between this node and nodeB/);
    assert.match(all.out, /standard \(current\)\t1 m 0 s\t5.0 s\tfewer than one in 24 h 02 m/);
    assert.match(all.out, /fast\t4.2 s\t1.0 s\tpossible: 1 close call, late by 500 ms or more/);
    assert.match(all.err, /less than a week/);
    assert.equal(json(await proven("--last", "2d", "--json")).fastest, "quiet");
    assert.match(done(await proven("--last", "2d")).out, /run pentad heartbeat profile quiet$/m);
    node.lateness = node.lateness.slice(-1).map((each) => ({ ...each, spanMs: 10_000 }));
    assert.match(done(await proven()).out, /is quiet, but it needs a day of recorded heartbeats/);
  });
});

Deno.test("heartbeat timing --proven marks the current profile, and suggests no change to it", async () => {
  await withDaemon(async ({ node, cli }) => {
    const proven = (...more: string[]) => cli(["heartbeat", "timing", "--proven", ...more]);
    record(node, [700, 3]);
    const { out } = done(await proven());
    assert.deepEqual(out.match(/^\w+(?= \(current\))/gm), ["standard"]);
    assert.match(out, /is standard, which the cluster already uses$/m);
    assert.equal(json(await proven("--json")).current, "standard");
    // A stopped node's files have a record of heartbeats, but no status.
    node.overview = () => {
      throw new ProblemError("node.stopped", "there are only files");
    };
    assert.doesNotMatch(done(await proven()).out, /current/);
    assert.equal(json(await proven("--json")).current, null);
  });
});

Deno.test("heartbeat profile refuses a profile that has had a close call in the last week", async () => {
  await withDaemon(async ({ node, cli }) => {
    const dry = (...more: string[]) => cli(["heartbeat", "profile", "fast", "--dry-run", ...more]);
    record(node, [700, 3]);
    const refused = await cli(["heartbeat", "profile", "fast"]);
    assert.equal(refused.code, 7);
    assert.match(refused.err, /700 ms late/);
    assert.ok(refused.err.includes("heartbeat.profile-unproven"));
    assert.equal((await dry("--accept-risk", "false-alarms")).code, 10);
    record(node, [700, 3, 3, 3, 3, 3, 3, 3]);
    assert.equal((await dry()).code, 10);
    assert.match(done(await cli(["heartbeat", "profile", "standard"])).out, /^nothing changes/);
    assert.deepEqual([node.asks, node.calls.filter((call) => call !== "barrier")], [[], []]);
  });
});

Deno.test("heartbeat profile accepts quiet only after a day of heartbeats that were on time", async () => {
  await withDaemon(async ({ node, cli }) => {
    const dry = () => cli(["heartbeat", "profile", "quiet", "--dry-run"]);
    record(node, []);
    assert.match((await dry()).err, /quiet profile needs a day of recorded heartbeats/);
    record(node, [250]);
    assert.match((await dry()).err, /250 ms late/);
    record(node, [249]);
    assert.equal((await dry()).code, 10);
  });
});

Deno.test("heartbeat padding writes one file, and says how long a takeover waits", async () => {
  await withDaemon(async ({ node, cli }) => {
    const padding = (...more: string[]) => cli(["heartbeat", "padding", ...more]);
    assert.match((await padding("off", "--dry-run")).out, /applies to the standard .* 4.2 s$/m);
    record(node, [3]);
    assert.match(done(await padding("on")).out, /^with padding, .* 1 m 0 s$/m);
    assert.equal(node.text("ha/padding"), "on\n");
    assert.match(done(await padding("off")).out, /^without padding, .* after 20.2 s$/m);
    assert.equal(node.text("ha/padding"), "off\n");
    assert.equal(json(await padding("off", "--json")).changed, false);
    assert.match(done(await padding("auto")).out, /1 m 0 s, .* services move after 20.2 s$/m);
    assert.equal(node.read("ha/padding"), null);
  });
});

Deno.test("status and heartbeat timing show that the padding is off", async () => {
  await withDaemon(async ({ node, cli }) => {
    record(node, [3]);
    const proofs = [{ proof: "wait", in_ms: 20_210 }] as const;
    const nodes = node.document.nodes.map((each) => ({ ...each, proofs, padding: false as const }));
    node.document = { ...node.document, nodes, padding: false };
    assert.match((await cli(["status"])).out, / {3}no padding {3}/);
    assert.match(done(await cli(["heartbeat", "timing"])).out, /^wait\t20210\t.*no padding/m);
    assert.match(done(await cli(["heartbeat", "timing", "--proven"])).out, /current\)\t20.2 s/);
  });
});
