/** `pentad explain` on a node with its own event record. */
import assert from "node:assert/strict";
import type { PastEvent } from "../../../mod/node/view.ts";
import { done, json, withDaemon } from "../world.ts";

const SILENT: PastEvent = {
  ...{
    seq: 7,
    node: null,
    at: "2026-11-22T09:01:58.000Z",
    stream: "heartbeat",
    code: "heartbeat.silent",
  },
  ...{ text: "nodeB is DOWN  (no heartbeat from nodeB for 1210 ms)", args: { node: "nodeB" } },
};
const EVENTS: readonly PastEvent[] = [
  SILENT,
  {
    ...{ seq: 8, node: null, at: "2026-11-22T09:02:02.000Z", stream: "ha", code: "ha.takeover" },
    text: "takeover: exec-web, detect=1.21s fence=3.05s  (takeover: exec:web from nodeB to nodeA)",
    args: { id: "exec:web", from: "nodeB", node: "nodeA" },
  },
];

Deno.test("explain names the cause, what moved, how long it took, and what is wrong now", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.recorded = EVENTS;
    for (const subject of [[], ["nodeB"], ["exec:web"], ["7"]]) {
      // deno-lint-ignore no-await-in-loop -- one command after the other
      const { out } = done(await cli(["explain", ...subject]));
      assert.match(out, /^incident 7 .*4\.0 s/m);
      assert.match(out, /^because +nodeB is DOWN: no heartbeat from nodeB for 1210 ms$/m);
      assert.match(out, /^moved +exec:web from nodeB to nodeA$/m);
      assert.match(out, /^phases +detect 1\.21s, fence 3\.05s$/m);
      assert.match(out, /^now +all is well$/m);
    }
    const { incidents } = json(await cli(["explain", "--json"])) as { incidents: unknown[] };
    assert.equal(incidents.length, 1);
  });
});

Deno.test("explain reports that there were no incidents, but refuses a mistyped name", async () => {
  await withDaemon(async ({ node, cli }) => {
    assert.match(done(await cli(["explain"])).out, /recorded no incidents\nnow +all is well/);
    assert.match(done(await cli(["explain", "nodeA"])).out, /no incidents involving nodeA/);
    const typo = await cli(["explain", "nodeX"]);
    assert.equal(typo.code, 2);
    assert.match(typo.err, /did you mean "nodeA"/);
    node.recorded = [{ ...SILENT, text: "\x1b[2Jx  (y)" }];
    assert.ok(!done(await cli(["explain"])).out.includes("\x1b"));
  });
});

Deno.test("explain reboot includes hardware events logged after the start", async () => {
  await withDaemon(async ({ node, cli }) => {
    const own = { node: null, stream: "node", args: {}, at: "2026-11-22T09:10:00.000Z" } as const;
    const end = "this node died, last seen alive at 2026-11-22T09:01:58.000Z";
    const start = { ...own, seq: 2, code: null, text: "nodeA is running, boot=0123" };
    node.recorded = [
      { ...own, seq: 1, code: "node.died", text: `${end}: the host lost power, or was reset` },
      start,
      { ...own, seq: 3, code: "node.power", text: `${end}: somebody pressed the power button` },
      { ...SILENT, seq: 4, at: "2026-11-22T09:11:00.000Z" },
    ];
    const { out } = done(await cli(["explain", "reboot"]));
    assert.match(out, /^because .*somebody pressed the power button$/m);
    assert.ok(!out.includes("no heartbeat"), "what happened later is no reason");
  });
});

Deno.test("explain knows every code that pentad prints", async () => {
  await withDaemon(async ({ cli }) => {
    assert.match(
      done(await cli(["explain", "config.no-quorum"])).out,
      /fix +see pentad status for the missing votes/,
    );
    assert.match(done(await cli(["explain", "ha.fence-wait"])).out, /<node> is considered dead/);
  });
});

Deno.test("explain CODE gives the meaning, usual causes, remedy and last occurrence", async () => {
  await withDaemon(async ({ node, cli }) => {
    const early = { ...SILENT, seq: 1, at: "2025-01-01T00:00:00.000Z" };
    node.recorded = [
      early,
      early,
      SILENT,
      { ...SILENT, seq: 8, node: "nodeB" },
      ...EVENTS.slice(1),
    ];
    const { out } = done(await cli(["explain", "heartbeat.silent"]));
    assert.match(
      out,
      /^means +a node is considered DOWN.*\ncause +the host is off.*\n +fix +start/m,
    );
    assert.match(out, /^last +2026.* nodeB: no heartbeat.*\nlast +2026.* nodeA: no heartbeat/m);
    assert.equal(out.match(/^last/gm)?.length, 3, "only the newest ones");
    const { means, causes, remedy, events } = json(
      await cli(["explain", "ha.takeover", "--json"]),
    ) as Record<string, unknown>;
    assert.ok(means && causes && remedy);
    assert.equal((events as PastEvent[])[0]?.node, "nodeA");
  });
});

Deno.test("explain says why a resource is not on a node", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("ha/resources.cfg", "exec: web\n\tcommand x\n");
    const ask = async (place: string) => {
      return done(await cli(["explain", "exec:web", "--not-on", place])).out;
    };
    assert.match(await ask("nodeA"), /^exec:web is on nodeA: placed/);
    assert.match(await ask("nodeB"), /^exec:web may run on nodeB, but is on nodeA: placed/);
    const rule = "node-affinity: home\n\tresources exec:web\n\tnodes nodeA\n\tstrict 1\n";
    node.put("ha/rules.cfg", rule);
    assert.match(
      await ask("nodeB"),
      /^exec:web cannot run on nodeB: rule "home".*\n +fix +change that rule; see pentad ha rules list/,
    );
    node.put("ha/rules.cfg", "");
    node.put("ha/resources.cfg", "exec: web\n\tcommand x\n\tstate stopped\n");
    assert.match(
      await ask("nodeB"),
      /state of "exec:web" is stopped\n +fix +pentad ha start exec:web/,
    );
  });
});
