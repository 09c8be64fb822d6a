/**
 * A real Prometheus reads the metrics of three daemons with the readers' token, and a real Alertmanager
 * forwards its alerts.
 */
import assert from "node:assert/strict";
import { alertRules } from "../../../mod/cli/monitoring/alert_rules.ts";
import { LocalCluster, pause } from "../../support/local_cluster.ts";

const READ_TOKEN = "only-for-reading-0123";
const LIMIT_MS = 60_000;
const ALERTMANAGER = "prometheus-alertmanager";
const missing = await Promise.all(["prometheus", ALERTMANAGER].map((program) => {
  return new Deno.Command(program, { args: ["--version"], stderr: "null" }).output();
})).then(() => null, () => `the packages prometheus and ${ALERTMANAGER} are not installed`);
if (missing !== null) console.log(`skipped  metrics in Prometheus: ${missing}`);

function freePort(): number {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  return port;
}

const QUIET = { stdin: "null", stdout: "null", stderr: "null" } as const;

/** An Alertmanager that posts all alerts to a receiver immediately. */
class Alertmanager {
  readonly at = `127.0.0.1:${freePort()}`;
  /** The names of all alerts that arrived. */
  readonly received = new Set<string>();
  readonly #process: Deno.ChildProcess;
  readonly #receiver = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      const { alerts } = await request.json();
      for (const { labels } of alerts) this.received.add(labels.alertname);
      return new Response();
    },
  );

  constructor(folder: string) {
    Deno.mkdirSync(folder);
    const url = `http://127.0.0.1:${this.#receiver.addr.port}/`;
    const configuration = {
      route: { receiver: "test", group_wait: "0s", group_interval: "1s" },
      receivers: [{ name: "test", webhook_configs: [{ url }] }],
    };
    Deno.writeTextFileSync(`${folder}/alertmanager.yml`, JSON.stringify(configuration));
    const places = [`--config.file=${folder}/alertmanager.yml`, `--storage.path=${folder}/data`];
    this.#process = new Deno.Command(ALERTMANAGER, {
      args: [...places, `--web.listen-address=${this.at}`, "--cluster.listen-address="],
      ...QUIET,
    }).spawn();
  }

  /** Waits until an alert has arrived. */
  async until(name: string): Promise<void> {
    for (const end = Date.now() + LIMIT_MS; !this.received.has(name); await pause(100)) {
      assert.ok(Date.now() < end, `${name} is not among ${[...this.received]}`);
    }
  }

  async close(): Promise<void> {
    this.#process.kill("SIGTERM");
    await this.#process.status;
    await this.#receiver.shutdown();
  }
}

/** A Prometheus that reads from `targets` every second. */
class Prometheus {
  readonly #at = `127.0.0.1:${freePort()}`;
  readonly #process: Deno.ChildProcess;

  constructor(folder: string, targets: readonly string[], alertmanager: string) {
    Deno.mkdirSync(folder);
    // The rules wait for minutes before they alert; here, none of them waits.
    Deno.writeTextFileSync(`${folder}/rules.yml`, alertRules().replace(/for: \w+/g, "for: 0s"));
    const configuration = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: [`${folder}/rules.yml`],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] },
      scrape_configs: [{
        job_name: "pentad",
        authorization: { credentials: READ_TOKEN },
        static_configs: [{ targets }],
      }],
    };
    Deno.writeTextFileSync(`${folder}/prometheus.yml`, JSON.stringify(configuration));
    const places = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/data`];
    this.#process = new Deno.Command("prometheus", {
      args: [...places, `--web.listen-address=${this.#at}`],
      ...QUIET,
    }).spawn();
  }

  /** Waits until a query has `count` results, and returns their labels. */
  async until(query: string, count: number): Promise<readonly Record<string, string>[]> {
    const end = Date.now() + LIMIT_MS;
    for (let seen = ""; Date.now() < end; await pause(200)) {
      const url = `http://${this.#at}/api/v1/query?query=${encodeURIComponent(query)}`;
      // It returns 503 until it has started.
      const answer = await fetch(url).then((got) => got.ok ? got.json() : got.text()).catch(String);
      const found = answer.data?.result ?? [];
      if (found.length === count) return found.map(({ metric }: { metric: unknown }) => metric);
      seen = JSON.stringify(answer);
      if (Date.now() + 300 > end) assert.fail(`${query}: ${seen}`);
    }
    return [];
  }

  async close(): Promise<void> {
    this.#process.kill("SIGTERM");
    await this.#process.status;
  }
}

Deno.test("Prometheus reads the metrics, and the rules alert when a node dies", {
  ignore: missing !== null,
}, async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process", direct: true });
  const targets = cluster.nodes.map(({ settings }) => {
    const listen = `127.0.0.1:${freePort()}`;
    const api = { listen, token: "for-everything-0123456", read_token: READ_TOKEN };
    const before = JSON.parse(Deno.readTextFileSync(settings));
    Deno.writeTextFileSync(settings, JSON.stringify({ ...before, api }));
    return listen;
  });
  let prometheus: Prometheus | null = null;
  let alertmanager: Alertmanager | null = null;
  try {
    await cluster.form();
    alertmanager = new Alertmanager(`${cluster.folder}/alertmanager`);
    prometheus = new Prometheus(`${cluster.folder}/prometheus`, targets, alertmanager.at);
    await prometheus.until("pentad_quorate == 1", 3);
    await prometheus.until('ALERTS{severity="critical"}', 0);
    await cluster.node(2).powerCut();
    const alerts = await prometheus.until('ALERTS{alertname="PentadNodeDown"}', 2);
    assert.deepEqual(alerts.map(({ node }) => node), ["nodeC", "nodeC"], "both others say it");
    await prometheus.until('ALERTS{alertname="PentadOneMoreLossStopsIt"}', 2);
    await alertmanager.until("PentadNodeDown");
  } finally {
    await prometheus?.close();
    await alertmanager?.close();
    await cluster.close();
  }
});
