/**
 * A witness that is out of reach keeps its vote, so a monitor that counts votes does not notice its
 * loss. For each kind, `pentad status` must exit with 3, and the real promtool must find that the
 * shipped rules raise an alert from what a real daemon exports.
 */
import assert from "node:assert/strict";
import { alertRules } from "../../../mod/cli/monitoring/alert_rules.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { S3Server } from "../../host/witness/s3_server.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "a missing witness of any kind makes status exit with 3, and raises an alert";
const LIMIT_MS = 300_000;
/** Longer than any rule about a witness or a warning waits. */
const MINUTES = 20;

/** Gives the pair its witness, and returns what takes it away. */
type Witness = (cluster: LocalCluster, stack: AsyncDisposableStack) => Promise<() => unknown>;

const WITNESSES: Readonly<Record<string, Witness>> = {
  async server(cluster, stack) {
    const world = stack.adopt(new ServerWorld(), (each) => each.close().catch(() => {}));
    await cluster.node(0).run("storage", "witness", "set", world.ticket());
    return () => world.server.close();
  },

  async directory(cluster) {
    const folder = `${cluster.folder}/nas`;
    Deno.mkdirSync(folder);
    await cluster.node(0).run("storage", "witness", "set", folder);
    // A share that is no longer mounted leaves an empty directory.
    return () => {
      Deno.renameSync(folder, `${folder}.gone`);
      Deno.mkdirSync(folder);
    };
  },

  async bucket(cluster, stack) {
    const server = stack.adopt(await S3Server.start(), (each) => each.close().catch(() => {}));
    const { accessKeyId, secretAccessKey, endpoint, region, bucket } = server.home;
    const keys = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
    for (const [name, value] of Object.entries(keys)) {
      Deno.env.set(name, value);
      stack.defer(() => Deno.env.delete(name));
    }
    const place = [`s3://${bucket}/votes/prod`, "--endpoint", endpoint, "--region", region];
    await cluster.node(0).run("storage", "witness", "set", ...place);
    return () => server.close();
  },

  disk(cluster) {
    return Promise.resolve(() => cluster.nodes.forEach((node) => node.pullDisk()));
  },
};

/** Has promtool check which alerts fire once the node's present metrics have lasted for a while. */
async function expectAlerts(node: LocalNode, alerts: readonly string[]): Promise<void> {
  const samples = (await node.run("metrics")).matchAll(/^(pentad_.*) (\S+)$/gm);
  const series = [...samples].map(([, series, value]) => ({
    series,
    values: `${value}+0x${MINUTES}`,
  }));
  const query = {
    expr:
      'group by (alertname) (ALERTS{alertstate="firing", alertname=~".*Witness.*|.*Attention"})',
    eval_time: `${MINUTES}m`,
    exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  };
  const tests = [{ interval: "1m", input_series: series, promql_expr_test: [query] }];

  const [rules, file] = [`${node.folder}/rules.yml`, `${node.folder}/test.yml`];
  Deno.writeTextFileSync(rules, alertRules());
  Deno.writeTextFileSync(file, JSON.stringify({ rule_files: [rules], tests }));
  await must("promtool", "test", "rules", file);
}

async function loseWitness(kind: string, giveWitness: Witness): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const options = { names: ["nodeA", "nodeB"], disk: kind === "disk", direct: true };
  const cluster = new LocalCluster({ ...options, watchdog: "process" });
  stack.defer(() => cluster.close());
  await cluster.form("standard");
  const takeAway = await giveWitness(cluster, stack);

  for (const node of cluster.nodes) {
    await node.until("both reach it", ({ witness }) => witness?.reached_by.length === 2, LIMIT_MS);
    const { code, stdout } = await node.cli("status");
    assert.equal(code, 0, `${kind}: ${stdout}`);
    await expectAlerts(node, []);
  }

  await takeAway();
  for (const node of cluster.nodes) {
    await node.until("it is missed", ({ witness }) => witness?.reached_by.length === 0, LIMIT_MS);
    const { code, stdout } = await node.cli("status");
    assert.equal(code, 3, `${kind}: ${stdout}`);
    await expectAlerts(node, ["PentadNeedsAttention", "PentadWitnessMissing"]);
    console.log(`${kind}, ${node.name}: exit ${code}, ${stdout.match(/^! .*/gm)}`);
  }
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("promtool")) }, async () => {
  const losses = Object.entries(WITNESSES).map(([kind, witness]) => loseWitness(kind, witness));
  await Promise.allSettled(losses);
  await Promise.all(losses);
});
