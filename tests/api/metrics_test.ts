/** The metrics of a node, the alert rules and the dashboard that read them. */
import assert from "node:assert/strict";
import { createApp } from "../../mod/api/app.ts";
import { linesOf } from "../../mod/api/metrics/exposition.ts";
import { HELD, LEFT_DOWN } from "../../mod/base/problem/running_faults.ts";
import { alertRules } from "../../mod/cli/monitoring/alert_rules.ts";
import { dashboard } from "../../mod/cli/monitoring/dashboard.ts";
import type { StatusDocument } from "../../mod/node/view.ts";
import { FakeNode } from "./fakes/fake_node.ts";
import { healthy } from "./fakes/healthy.ts";
import { NOT_READY, PINNED, PROTECTED, withVerdict } from "./fakes/verdicts.ts";

async function metricsOf(status: StatusDocument): Promise<string> {
  const node = new FakeNode();
  node.document = status;
  const answer = await createApp(node).request("/metrics");
  assert.equal(answer.status, 200);
  assert.match(answer.headers.get("Content-Type") ?? "", /^text\/plain; version=0\.0\.4/);
  return await answer.text();
}

function has(text: string, ...lines: readonly string[]): void {
  const all = text.split("\n");
  for (const line of lines) assert.ok(all.includes(line), `${line} is missing in\n${text}`);
}

Deno.test("the metrics match the status, under both pentad's and the exporter's names", async () => {
  const text = await metricsOf(healthy());
  has(
    text,
    "pentad_quorate 1",
    'pentad_votes{kind="needed"} 2',
    'pentad_node_state{node="nodeB",state="online"} 1',
    'pentad_node_state{node="nodeB",state="down"} 0',
    'pentad_node_silence_seconds{node="nodeB"} 0.09',
    "pentad_lease_margin_seconds 0.9",
    'pentad_ha_mode{mode="armed"} 1',
    "ha_cluster_corosync_quorate 1",
    'ha_cluster_pacemaker_nodes{node="nodeA",status="dc",type="member"} 1',
  );
  assert.ok(!text.includes('silence_seconds{node="nodeA"}'), "what is unknown has no number");
});

Deno.test("a node that is isolated, in error or not a member still has metrics", async () => {
  const status = healthy();
  status.quorate = false;
  status.guard = { state: "lapsed", margin_ms: 0 };
  const warning = 'pentad_warnings{code="config.no-quorum",grade="bad"} 1';
  has(await metricsOf(status), "pentad_quorate 0", "pentad_lease_held 0", warning);
  status.failed = "node.disk-full";
  has(await metricsOf(status), 'pentad_failed{code="node.disk-full"} 1');
  status.cluster = status.node = null;
  has(await metricsOf(status), "pentad_member 0");
});

Deno.test("a resource that pentad leaves down does not count as running", async () => {
  const status = healthy();
  const [first] = status.resources;
  assert.ok(first);
  const measure = (detail: string) => metricsOf({ ...status, resources: [{ ...first, detail }] });
  const running = `pentad_ha_resource_running{resource="${first.id}"}`;

  has(await measure(""), `${running} 1`);
  has(await measure(HELD), `${running} 0`);
  const warning = 'pentad_warnings{code="ha.down",grade="bad"} 1';
  has(await measure(`${LEFT_DOWN}: exit status 1`), `${running} 0`, warning);
});

Deno.test("user-supplied text stays within one label, whatever it contains", () => {
  const lines = linesOf({
    ...{ name: "a", help: "one\ntwo", type: "gauge" },
    samples: [[{ b: 'x"} 5\n\\' }, 1], [{}, null]],
  });
  assert.deepEqual(lines, ["# HELP a one\\ntwo", "# TYPE a gauge", 'a{b="x\\"} 5\\n\\\\"} 1']);
});

Deno.test("every metric that a rule or the dashboard reads is served", async () => {
  const job = { name: "x", source: "x", service: "shop", node: null, fault: null, entries: [] };
  const task = { succeeded_at: "2027-01-01T00:00:00.000Z", due_at: null, overdue: true };
  const backups = {
    service: "shop",
    repository: "/",
    node: null,
    backup: task,
    trial: task,
    failures: [],
  };
  const witness = { places: ["nas"], votes: true, held: false, reached_by: [] };
  const served = await metricsOf({
    ...withVerdict(PROTECTED),
    jobs: [job],
    service_backups: [backups],
    witness,
  });
  has(served, "pentad_witness_reachable 0");
  has(served, 'pentad_service_backup_last_success_timestamp_seconds{service="shop"} 1798761600');
  const read = `${alertRules()}${JSON.stringify(dashboard())}`.match(/pentad_[a-z_]+/g) ?? [];
  assert.ok(read.length > 20);
  for (const name of new Set(read)) assert.ok(served.includes(`# TYPE ${name} `), name);
});

Deno.test("the metrics carry the verdict, and a pinned resource can raise no alert", async () => {
  const metric = 'pentad_ha_resource_protected{resource="exec:web"}';
  has(await metricsOf(withVerdict(PROTECTED)), `${metric} 1`);
  has(
    await metricsOf(withVerdict(NOT_READY)),
    `${metric} 0`,
    'pentad_ha_services{code="ha.unprotected"} 1',
    'pentad_warnings{code="ha.unprotected",grade="warn"} 1',
  );
  assert.ok(!(await metricsOf(withVerdict(PINNED))).includes(metric));
});
