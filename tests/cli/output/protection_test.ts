/** What the commands make of the verdicts on the resources. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import { databaseRow } from "../../../mod/cli/output/status.ts";
import { rebootFindings } from "../../../mod/cli/check/readiness.ts";
import { protectionSummary, warningsOf } from "../../../mod/explain/mod.ts";
import type { Protection, ResourceStatus } from "../../../mod/node/view.ts";
import { NOT_READY, PINNED, PROTECTED, UNKNOWN, withVerdict } from "../../api/fakes/verdicts.ts";
import { withoutSimulator } from "../../operations/interrupted/cluster.ts";
import { done, json, withDaemon } from "../world.ts";

const WEB = "exec: web\n\tcommand nginx\n";
const STOPPED: Protection = { ...PINNED, code: "ha.unmanaged" };
const FAILED: Protection = { ...PINNED, code: "ha.not-running", reason: "it is in state error" };

/** Resources named exec:1, exec:2 and so on; each is a service of its own, unless it is in a group. */
function resourcesWith(verdicts: readonly Protection[]): ResourceStatus[] {
  return verdicts.flatMap((verdict, at) => {
    const id = `exec:${at + 1}`;
    const service = verdict.service.startsWith("group:") ? verdict.service : id;
    return withVerdict({ ...verdict, service }).resources.map((each) => ({ ...each, id }));
  });
}

Deno.test("protectionSummary() gives one sentence, and counts a group as one service", () => {
  const shop = (verdict: Protection) => ({ ...verdict, service: "group:shop" });
  const all = (count: number, verdict: Protection) => Array<Protection>(count).fill(verdict);
  const table: readonly (readonly [readonly Protection[], string | undefined])[] = [
    [[], undefined],
    [[STOPPED], undefined],
    [[PROTECTED, STOPPED], "exec:1 survives the loss of any one host"],
    [
      [...all(2, shop(PROTECTED)), ...all(3, PROTECTED)],
      "All 4 services survive the loss of any one host",
    ],
    [
      [PINNED, ...all(2, PROTECTED)],
      "2 services survive the loss of any one host; exec:1 is pinned to one node",
    ],
    [[PINNED], "exec:1 is pinned to one node"],
    [[shop(PROTECTED), shop(NOT_READY)], "shop is NOT protected: nginx is missing on nodeB"],
    [
      all(5, NOT_READY),
      "exec:1, exec:2, exec:3 and 2 more are NOT protected: nginx is missing on nodeB",
    ],
    [
      [UNKNOWN, NOT_READY],
      "exec:2 is NOT protected: nginx is missing on nodeB (1 more is not protected)",
    ],
    [[PROTECTED, UNKNOWN], "exec:2 is not known to be protected: nodeB has not checked yet"],
    [[PROTECTED, FAILED], "exec:2 is NOT running: it is in state error"],
    [
      [NOT_READY, { ...FAILED, cause: "request_start", reason: "it is starting" }, FAILED],
      "exec:3, exec:2 are NOT running: exec:3 is in state error (1 more is not protected)",
    ],
    [all(2, FAILED), "exec:1, exec:2 are NOT running: they are in state error"],
    [[shop(NOT_READY), shop(FAILED)], "shop is NOT running: it is in state error"],
  ];
  for (const [verdicts, sentence] of table) {
    const summary = protectionSummary({ resources: resourcesWith(verdicts) });
    assert.equal(summary?.summary, sentence);
    assert.equal(summary?.protected, sentence?.includes("survive"));
  }
  const resources = resourcesWith([NOT_READY]).map((each) => ({ ...each, state: "request_start" }));
  assert.match(protectionSummary({ resources })?.summary ?? "", /^exec:1 is NOT running: /);
});

Deno.test("the warnings about protection are few, and repeat no other warning", () => {
  const status = withVerdict(PROTECTED);
  const many = Array.from({ length: 100 }, (_, at) => ({ ...NOT_READY, reason: `fault ${at}` }));
  const warnings = warningsOf({ ...status, resources: resourcesWith(many) });
  assert.equal(warnings.length, 17);
  assert.match(warnings.at(-1)?.what ?? "", /^84 more services/);
  const disarmed = withVerdict({ ...NOT_READY, cause: "disarmed" });
  const codes = warningsOf({ ...disarmed, ha: { ...status.ha, mode: "disarmed" } });
  assert.deepEqual(codes.map(({ code }) => code), ["ha.disarmed"]);
});

Deno.test("pentad status begins with the answer, and exits with 3 only for a gap", async () => {
  await withDaemon(async ({ node, cli }) => {
    for (const verdict of [PROTECTED, PINNED, UNKNOWN, STOPPED]) {
      node.document = withVerdict(verdict);
      done(await cli(["status"]));
    }
    node.document = withVerdict(NOT_READY);
    const { code, out } = await cli(["status"]);
    const [first, second = ""] = out.split("\n");
    const answer =
      "exec:web is NOT protected: nginx is missing on nodeB   fix: on nodeB: install it";
    assert.deepEqual([code, first], [EXIT.degraded, answer]);
    assert.match(second, /^prod-a {3}quorate 3 of 3 votes/);
    assert.ok(out.includes(`\n! ha.unprotected  ${answer}\n`), out);
    const { protection, resources } = JSON.parse((await cli(["status", "--json"])).out);
    assert.deepEqual([protection.unprotected, resources[0].protected], [1, false]);
  });
});

Deno.test("a healthy resource shows its address and uptime; ha show has the scores", async () => {
  await withDaemon(async ({ node, cli }) => {
    const reason = "exec:web → nodeA, which has the highest score: nodeA 86 of 100";
    const status = withVerdict(PROTECTED);
    const facts = { reason, endpoint: "192.0.2.10/24", running_s: 7500 };
    const witness = { places: ["/dev/sdw"], votes: true, held: false, reached_by: ["nodeA"] };
    const resources = status.resources.map((each) => ({ ...each, ...facts }));
    node.document = { ...status, resources, witness };
    node.put("ha/resources.cfg", WEB);
    const { out } = await cli(["status"]);
    assert.match(
      out,
      /\nexec:web\tstarted\tnodeA\tstarted\t192.0.2.10\/24, up 2 h 05 m; protected\n/,
    );
    assert.match(out, /\nWITNESS\t.*\n\/dev\/sdw\tdegraded\tyes\tnodeA\n/);
    const shown = done(await cli(["ha", "show", "exec:web"])).out;
    assert.ok(shown.includes(reason), shown);
    assert.match(shown, /\nprotection\tprotected: nodeB is ready to take over within 60 s\n/);
    assert.equal(json(await cli(["ha", "show", "exec:web", "--json"])).protected, true);
  });
});

Deno.test("the row of a database promises no takeover that the verdict denies", () => {
  const nodes = ["nodeA", "nodeB"];
  const since = "2026-11-22T09:00:00.000Z";
  const shop = {
    name: "shop",
    writer: "nodeA",
    nodes,
    current: nodes,
    since,
    kept_apart: [],
    faults: [],
  };
  const impact = (verdict: Protection) => {
    const resources = withVerdict(verdict).resources.map((each) => ({ ...each, id: "ocf:shop" }));
    return databaseRow(shop, { resources }).at(-1);
  };
  assert.equal(impact(PROTECTED), "nodeB takes over");
  assert.equal(impact(NOT_READY), "NOT protected: nginx is missing on nodeB");
});

Deno.test("nothing is stopped for a node that is not ready", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.document = withVerdict(NOT_READY);
    node.put("ha/resources.cfg", WEB);
    withoutSimulator(node);
    const table = [
      ["ha relocate exec:web nodeB", "ha.not-ready"],
      ["ha migrate exec:web nodeB --dry-run", "ha.not-ready"],
      ["node drain nodeA", "ha.not-ready"],
      ["node drain nodeA --reboot", "node.not-ok-to-stop"],
    ] as const;
    for (const [words, problem] of table) {
      const { code, err } = await cli(words.split(" "));
      assert.notEqual(code, EXIT.ok, words);
      assert.ok(err.includes(problem), err);
      assert.match(err.replace(/\s+/g, " "), /nginx is missing on nodeB; on nodeB: install it/);
    }
    assert.equal(node.read(COMMANDS_FILE), null);
    const levels = rebootFindings(node.document, { quorate: true, resources: [] }, true)
      .filter(({ what }) => what.includes("nginx is missing")).map(({ level }) => level);
    assert.deepEqual(levels, ["fail"]);
  });
});

Deno.test("ok-to-stop reads the verdicts, and needs no proof of death", async () => {
  await withDaemon(async ({ node, socket }) => {
    withoutSimulator(node);
    const client = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
    const why = async (verdict: Protection) => {
      node.document = withVerdict(verdict);
      const answer = await fetch("http://localhost/v1/nodes/nodeA/ok-to-stop", { client });
      return (await answer.json()).why;
    };
    try {
      assert.equal(await why({ ...PROTECTED, code: "ha.unprotected", cause: "proof" }), null);
      assert.equal(await why(UNKNOWN), null);
      assert.match(await why(NOT_READY), /^exec:web would not run anywhere: nginx is missing/);
      assert.match(await why(PINNED), /pins it to nodeA/);
    } finally {
      client.close();
    }
  });
});

Deno.test("a simulated power cut knows what the standby lacks, and ends with the verdict", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("ha/resources.cfg", WEB);
    node.document = withVerdict(NOT_READY);
    const lacking = await cli(["simulate", "--power-off", "nodeA"]);
    assert.equal(lacking.code, EXIT.degraded);
    assert.match(lacking.out, /\nexec:web\t(?!started).*nginx is missing/);
    const reason = "its copy is too old";
    node.document = withVerdict({ ...PROTECTED, code: "ha.unprotected", reason });
    const old = await cli(["simulate", "--power-off", "nodeA"]);
    assert.deepEqual([old.code, old.err.includes(reason)], [EXIT.degraded, true]);
    const resources = [{ id: "exec:web", not_ready: { nodeX: "all" } }];
    const input = JSON.stringify({ nodes: [{ name: "nodeA" }], resources });
    assert.match((await cli(["simulate", "-"], { input })).err, /there is no node "nodeX"/);
  });
});

Deno.test("ha add --wait and apply say if the result is not protected", async () => {
  await withDaemon(async ({ node, cli }) => {
    const warning = /^warning: exec:web is NOT protected: nginx is missing on nodeB {3}fix: /m;
    node.document = withVerdict(NOT_READY);
    const add = ["ha", "add", "exec:web", "--command", "nginx", "--wait", "5"];
    assert.match(done(await cli(add)).err, warning);
    const files = { "cluster.yaml": done(await cli(["export"])).out };
    assert.match(done(await cli(["apply", "cluster.yaml"], { files })).err, warning);
    node.document = withVerdict(PROTECTED);
    assert.doesNotMatch(done(await cli(["apply", "cluster.yaml"], { files })).err, /warning/);
  });
});
