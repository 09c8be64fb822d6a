/** Real nginx runs on both nodes of a pair, and a client finds the address where one is healthy. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { must } from "../../host/agent_world.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const MISSING = await namespacesMissing() ?? programsMissing("nginx", "curl");
const CLIENT = 2;
const PROXY = "exec:nginx";
const ADDRESS = "ip:front";
const WAIT = ["--wait", "60"];

/** The proxies of a pair, each of which answers with the name of its node. */
class Proxies {
  readonly cluster: LocalCluster;
  readonly #network: Namespaces;
  readonly #folder: string;

  constructor(cluster: LocalCluster, network: Namespaces) {
    this.cluster = cluster;
    this.#network = network;
    this.#folder = cluster.node(0).folder;
  }

  get address(): string {
    return this.#network.address(98);
  }

  get command(): string {
    return `sh -c 'exec nginx -e stderr -c ${this.#folder}/$PENTAD_NODE_NAME.conf'`;
  }

  configure({ name }: LocalNode): void {
    const server = `server { listen 80; return 200 ${name}; }`;
    const text = `daemon off; master_process off; pid ${this.#folder}/${name}.pid; events {}\n` +
      `http { access_log off; ${server} }\n`;
    Deno.writeTextFileSync(`${this.#folder}/${name}.conf`, text);
  }

  pidOn({ name }: LocalNode): number {
    return Number(Deno.readTextFileSync(`${this.#folder}/${name}.pid`));
  }

  /** Kills a proxy, which cannot start again until its configuration is restored. */
  break(node: LocalNode): void {
    Deno.writeTextFileSync(`${this.#folder}/${node.name}.conf`, "broken");
    Deno.kill(this.pidOn(node), "SIGKILL");
  }

  /** Waits until the address runs on a node, and checks that the client is served by it. */
  async serves(node: LocalNode): Promise<void> {
    await node.until(`the address is on ${node.name}`, (status) => placeOf(status) === node.name);
    const ask = ["curl", "--silent", "--noproxy", "*", `http://${this.address}/`];
    assert.equal(await must(...this.#network.prefix(CLIENT), ...ask), node.name);
  }
}

function placeOf({ resources }: StatusDocument): string | null {
  return resources.find(({ id, state }) => id === ADDRESS && state === "started")?.node ?? null;
}

function statesOf({ resources }: StatusDocument): string {
  const { instances = [] } = resources.find(({ id }) => id === PROXY) ?? {};
  return instances.map(({ node, state }) => `${node} ${state}`).join(", ");
}

async function begin(proxies: Proxies): Promise<void> {
  const [a, b] = [proxies.cluster.node(0), proxies.cluster.node(1)];
  for (const node of [a, b]) proxies.configure(node);
  const monitor = ["--monitor", "curl --silent --fail --noproxy * http://127.0.0.1/"];
  const define = ["--command", proxies.command, "--instances", "all", "--max-restart", "0"];
  await a.run("ha", "add", PROXY, ...define, ...monitor);
  await a.run("ha", "add", ADDRESS, "--address", proxies.address, "--state", "stopped");
  const follows = ["--resources", ADDRESS, "--follows", PROXY];
  await a.run("ha", "rules", "add", "resource-affinity", "front", ...follows);
  await a.until("both run", (status) => statesOf(status) === "nodeA started, nodeB started");
  await a.run("ha", "start", ADDRESS);
  await a.until("the address runs", (status) => placeOf(status) !== null);
  await a.run("ha", "migrate", ADDRESS, "nodeA");
  await proxies.serves(a);
  assert.match(await a.run("ha", "list"), /^exec:nginx\s+started\s+nodeA,nodeB\s/m);
}

async function breakInTurn(proxies: Proxies): Promise<void> {
  const [a, b] = [proxies.cluster.node(0), proxies.cluster.node(1)];
  proxies.break(a);
  await proxies.serves(b);
  await b.until("one has failed", (status) => statesOf(status) === "nodeA error, nodeB started");
  proxies.configure(a);
  await a.run("ha", "start", PROXY);
  await b.until("both run", (status) => statesOf(status) === "nodeA started, nodeB started");
  assert.match(await a.run("ha", "show", PROXY), /^nodeA\s+started\s+retrying/m);
  proxies.break(b);
  await proxies.serves(a);
  proxies.configure(b);
  await a.run("ha", "start", PROXY);
  await a.until("both run", (status) => statesOf(status) === "nodeA started, nodeB started");
}

async function restartInTurn(proxies: Proxies): Promise<void> {
  const { nodes } = proxies.cluster;
  const [a, b] = [proxies.cluster.node(0), proxies.cluster.node(1)];
  const before = nodes.map((node) => proxies.pidOn(node));
  await b.run("ha", "restart", PROXY);
  assert.deepEqual(nodes.filter((node) => before.includes(proxies.pidOn(node))), []);
  await a.until("the address runs", (status) => placeOf(status) !== null);
  await a.run("ha", "migrate", ADDRESS, "nodeA");
  await proxies.serves(a);
}

async function drain(proxies: Proxies): Promise<void> {
  const [a, b] = [proxies.cluster.node(0), proxies.cluster.node(1)];
  const { stderr } = await a.cli("config", "member", "remove", "nodeB");
  assert.match(stderr, /"nodeB" still has .*exec:nginx/);
  await a.run("node", "drain", "nodeA", ...WAIT);
  const status = await a.status();
  assert.equal(status && statesOf(status), "nodeB started");
  await proxies.serves(b);
  await a.run("node", "maintenance", "nodeA", "off");
  await proxies.serves(a);
}

async function turnOff(proxies: Proxies): Promise<void> {
  const a = proxies.cluster.node(0);
  assert.match(await a.run("export"), /instances: all[^]*follows: exec:nginx/);
  const pid = proxies.pidOn(a);
  await a.run("ha", "set", PROXY, "--instances", "1", ...WAIT);
  await a.until("it runs once", ({ resources }) => {
    return resources.some(({ id, node }) => id === PROXY && node === "nodeA");
  });
  assert.equal(proxies.pidOn(a), pid);
  await proxies.serves(a);
}

Deno.test({
  name: "an address follows nginx through failures in turn, a drain, and the end of its instances",
  ignore: isSkipped("nginx on every node", MISSING),
  async fn() {
    const network = await Namespaces.make(3);
    const names = ["nodeA", "nodeB"];
    const cluster = new LocalCluster({ names, disk: true, watchdog: "process", network });
    try {
      await cluster.form();
      const proxies = new Proxies(cluster, network);
      await begin(proxies);
      await restartInTurn(proxies);
      await breakInTurn(proxies);
      await drain(proxies);
      await turnOff(proxies);
    } finally {
      await cluster.close().finally(() => network.close());
    }
  },
});
