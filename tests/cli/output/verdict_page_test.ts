/** What `pentad status` says about a protected service: in which order, and how often. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import type { ServiceFinding } from "../../../mod/base/requirements/record.ts";
import { markProtecting, warningsOf } from "../../../mod/explain/mod.ts";
import type { Protection, ServiceStatus, StatusDocument } from "../../../mod/node/view.ts";
import { NOT_READY, PINNED, PROTECTED, UNKNOWN, withVerdict } from "../../api/fakes/verdicts.ts";
import { done, withDaemon } from "../world.ts";
import { Pair } from "../../operations/interrupted/pair.ts";
import { REQUEST, withHosts } from "../../operations/protect/world.ts";

const TERMINAL = { terminal: true, env: { NO_COLOR: "1" } };
const DOUBT: ServiceFinding = {
  kind: "doubt",
  key: "/srv",
  what: "/srv is not watched",
  remedy: "mount it",
  node: null,
  waived: false,
};
const DOUBTED: Protection = { ...UNKNOWN, cause: "uninspected", reason: DOUBT.what };

function withService(verdict: Protection, change: Partial<ServiceStatus> = {}) {
  const service: ServiceStatus = {
    name: "web",
    resource: "exec:web",
    members: ["exec:web"],
    directories: [],
    inspected_by: ["nodeA", "nodeB"],
    findings: [],
    ...change,
  };
  return { ...withVerdict(verdict), services: [service] };
}

Deno.test("a terminal gets the services first; a pipe and --full get every detail", async () => {
  await withDaemon(async ({ node, cli }) => {
    const now = "leader, term=2, index=9, crc32=0x1";
    node.document = { ...withService(PROTECTED), streams: [{ name: "config", state: "ok", now }] };
    const listParts = (page: string) => page.split("\n\n").map((part) => part.split(/\s/)[0]);

    const brief = done(await cli(["status"], TERMINAL)).out;
    assert.deepEqual(listParts(brief), [
      "web",
      "SERVICE",
      "HOST",
      "SERVICE",
    ]);
    assert.doesNotMatch(brief, /leader|quorate|exec:web/);
    for (const { out } of [await cli(["status"]), await cli(["status", "--full"], TERMINAL)]) {
      assert.deepEqual(listParts(out), ["exec:web", "NODE", "STREAM", "RESOURCE", "SERVICE"]);
      assert.ok(out.includes(now), out);
    }
  });
});

Deno.test("a finding appears once, and a doubt reaches the exit code", async () => {
  await withDaemon(async ({ node, cli }) => {
    const both = { ...NOT_READY, reason: `${NOT_READY.reason}; ${DOUBT.what}` };
    for (const verdict of [DOUBTED, NOT_READY, both]) {
      node.document = withService(verdict, { findings: [DOUBT] });
      const { code, out } = await cli(["status"], TERMINAL);
      assert.equal(code, EXIT.degraded);
      assert.ok(out.split("\n\nSERVICE")[0]?.includes(verdict.reason), out);
      for (const text of [verdict.reason, DOUBT.what]) {
        assert.equal(out.replace(/\s+/g, " ").split(text).length, 2, out);
      }
      assert.equal((await cli(["status"])).out.match(/^[!-] .*not watched/gm)?.length, 1);
    }

    node.document = { ...withVerdict(DOUBTED), services_unreadable: true };
    assert.equal((await cli(["status"])).code, EXIT.degraded);

    node.document = withService(PROTECTED, { findings: [{ ...DOUBT, waived: true }] });
    done(await cli(["status"]));
  });
});

Deno.test("the evidence is shown, and is no warning", async () => {
  await withDaemon(async ({ node, cli }) => {
    const at = "2026-11-22T07:00:00.000Z";
    const table: readonly (readonly [Partial<ServiceStatus>, string])[] = [
      [
        { answered_at: { nodeA: at } },
        "never answered on nodeB; try it with pentad protect web --prove",
      ],
      [{}, "never asked on nodeB"],
      [{ answered_at: { nodeB: at } }, "last answered on nodeB 2 h 04 m ago"],
      [{ stays_behind: ["/a", "/b", "/c", "/d", "/e"] }, "stays behind: /a, /b, /c and 2 more"],
      [{ direct_clients: ["192.0.2.7"] }, "clients of the host's own address: 192.0.2.7"],
    ];
    for (const [evidence, text] of table) {
      node.document = withService(PROTECTED, evidence);
      const { out } = done(await cli(["status"], TERMINAL));
      assert.ok(out.replace(/\s+/g, " ").includes(text), out);
    }
  });
});

Deno.test("what a server has lost stays in view, and is no warning", async () => {
  await withDaemon(async ({ node, cli }) => {
    const lost = ["the server cannot mount /mnt/backup"];
    const differences = { name: "web", resource: "exec:web", waived: ["firewall"], lost };
    node.document = { ...withService(PROTECTED), server_differences: [differences] };

    for (const options of [TERMINAL, {}]) {
      const all = done(await cli(["status"], options)).out.replace(/\s+/g, " ");
      assert.match(
        all,
        /web differs from its source: .*--waive firewall \(and 1 more difference\)/,
      );
      const one = done(await cli(["status", "web"], options)).out;
      assert.match(one, /differs .*--waive firewall\n +differs .*\/mnt\/backup/);
    }
    const { out } = done(await cli(["status", "web", "--json"]));
    assert.deepEqual(JSON.parse(out).differences, differences);
  });
});

Deno.test("protect's own steps are neither a pin nor an outage, but a failure is one", () => {
  const down = (cause: string): Protection => ({ ...PINNED, code: "ha.not-running", cause });
  const table = [
    [withVerdict(PINNED), "web", "protecting"],
    [withVerdict(down("stopped")), "web", "protecting"],
    [withVerdict(PINNED), "mail", "rule"],
    [withVerdict(down("error")), "web", "error"],
    [withService(down("stopped")), "web", "stopped"],
  ] as const;
  for (const [status, name, cause] of table) {
    const resources = markProtecting(status, [name]).map((each) => ({ ...each, state: "stopped" }));
    assert.equal(resources[0]?.protection?.cause, cause);
    assert.equal(warningsOf({ ...status, resources }).length, cause === "protecting" ? 0 : 1);
  }
});

Deno.test("a new service is neither running nor protected before protect has finished", async () => {
  await withDaemon(async ({ node, cli }) => {
    const describe = async (status: StatusDocument) => {
      node.document = { ...status, resources: markProtecting(status, ["web"]) };
      return (await cli(["list"])).out.split("\n")[1]?.split("\t").filter((_, at) => at % 3 === 2);
    };
    assert.deepEqual(await describe(withVerdict(PROTECTED)), ["being set up", "unknown"]);
    assert.deepEqual(await describe(withService(PROTECTED)), ["running", "yes"]);
  });
});

Deno.test("a resource that waits for its turn in a protect is no warning", () => {
  const status = withService(PROTECTED);
  const waiting = { id: "ip:web", state: "stopped", reason: "ip:web will start after exec:web" };
  const resources = status.resources.flatMap((each) => [each, { ...each, ...waiting }]);
  const operation = {
    id: "1",
    title: "protect web",
    status: "running",
    node: "nodeA",
    progress: "",
  };
  assert.equal(warningsOf({ ...status, resources }).length, 1);
  assert.deepEqual(warningsOf({ ...status, resources, operations: [operation] }), []);
});

Deno.test("the status knows on which service protect is working", async () => {
  using pair = new Pair();
  withHosts(pair.node);
  await pair.nodeA.request("POST", "/v1/protect", REQUEST);
  pair.node.document.resources = withVerdict({ ...PINNED, service: "group:nginx" }).resources;
  const { protection } = await (await pair.nodeA.request("GET", "/v1/status")).json();
  assert.match(protection.summary, /^nginx is .*: pentad protect has not finished yet$/);
});
