/**
 * Three daemons, two of them on hosts with PostgreSQL, MariaDB and Redis: the addresses follow the
 * writers, whose host repeatedly loses power while clients write.
 */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { LocalCluster } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";
import { type ClusteredDatabase, DATABASES, TABLES } from "./clustered.ts";
import { HostPower } from "./power.ts";

const hostsMissing = await sshHostsMissing();
const databases = DATABASES.filter(({ name, missing }) => {
  if (missing !== null) console.log(`skipped  ${name} in a cluster: ${missing}`);
  return missing === null;
});
if (hostsMissing !== null) console.log(`skipped  databases in a cluster: ${hostsMissing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 1);
/** On a host that is too busy for `fast`, live nodes are repeatedly declared dead. */
const PROFILE = Deno.env.get("PENTAD_TEST_PROFILE") === "standard" ? "standard" : "fast";
const LIMIT_MS = 300_000;
const WRITES_MIN = 10;
const NAMES = ["nodeA", "nodeB", "nodeC"];

function nameOf(at: number): string {
  return NAMES[at] ?? "";
}

/** Writes numbers to the address $1, and prints each one that is confirmed. */
function clientOf({ write }: ClusteredDatabase): string {
  return `write() { ${write}; }
number=0
while :; do
  number=$((number + 1))
  [ "$(write "$1" $number)" != yes ] || echo $number
  sleep 0.1
done`;
}

class Shop {
  readonly hosts: SshHosts;
  readonly cluster: LocalCluster;
  readonly clients: Deno.ChildProcess[] = [];
  /** The power supplies of the two database hosts, and of the third host. */
  readonly power: readonly [HostPower, HostPower, HostPower];

  constructor(hosts: SshHosts) {
    this.hosts = hosts;
    this.cluster = new LocalCluster({
      names: NAMES,
      disk: false,
      watchdog: "process",
      network: hosts,
    });
    const powerOf = (at: number) =>
      new HostPower({
        node: this.cluster.node(at),
        pids: () => hosts.pids(at),
        clean: () => this.#clean(at),
      });
    // Everything else that runs on the third host belongs to the test.
    const ofThird = { node: this.third, pids: () => [], clean: () => Promise.resolve() };
    this.power = [powerOf(0), powerOf(1), new HostPower(ofThird)];
  }

  /** The third node, which stays up. */
  get third() {
    return this.cluster.node(2);
  }

  async on(at: number, script: string, ...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.hosts.run(at, ["sh", "-c", script, "sh", ...words]);
    const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
    assert.equal(code, 0, `${script}: ${out} ${err}`);
    return out ?? "";
  }

  addressOf({ name }: ClusteredDatabase): string {
    const last = 200 + databases.findIndex((each) => each.name === name);
    return this.hosts.address(0).replace(/\d+$/, String(last));
  }

  /** Makes nodeA the writer, and nodeB its follower. */
  async add(database: ClusteredDatabase): Promise<void> {
    const { name, agent, make, copy, parameters } = database;
    const packed = `${this.cluster.folder}/${name}.tar`;
    const peers = [0, 1].map((at) => this.hosts.address(at)).join();
    const go = `mkdir -p /run/${name} && cd /run/${name}`;
    await this.on(0, `${go}\n${make}`, "nodeA", peers);
    await this.on(0, `tar -cf ${packed} -C /run/${name} .`);
    await this.on(1, `${go} && tar -xpf ${packed}\n${copy}`, "nodeB", peers);
    const address = this.addressOf(database);
    await this.third.run(
      ...["database", "add", name, "--agent", agent, "--on", "nodeA,nodeB"],
      ...["--address", `${address}/24`, "--param", ...parameters],
    );
    await this.untilWriter(0, [database]);
    const table = TABLES[name];
    if (table !== undefined) await this.on(2, table, address);
  }

  /** Starts a client that writes to each database. */
  load(): void {
    const [program = "", ...prefix] = this.hosts.prefix(2);
    for (const database of databases) {
      const script = `exec >${this.logOf(database)}; ${clientOf(database)}`;
      const args = [...prefix, "sh", "-c", script, "sh", this.addressOf(database)];
      this.clients.push(new Deno.Command(program, { args, stdin: "null" }).spawn());
    }
  }

  logOf({ name }: ClusteredDatabase): string {
    return `${this.cluster.folder}/${name}.written`;
  }

  /** The numbers that were confirmed. */
  written(database: ClusteredDatabase): readonly number[] {
    return Deno.readTextFileSync(this.logOf(database)).split("\n").slice(0, -1).map(Number);
  }

  async untilWritten(): Promise<void> {
    const before = databases.map((each) => this.written(each).length);
    await until(
      "all are written to",
      LIMIT_MS / 1000,
      () =>
        databases.every((each, at) => this.written(each).length >= (before[at] ?? 0) + WRITES_MIN),
    );
  }

  async untilWriter(at: number, which = databases): Promise<void> {
    const node = nameOf(at);
    const isSo = ({ resources }: StatusDocument) =>
      which.flatMap(({ name }) => [`ocf:${name}`, `ip:${name}`]).every((id) =>
        resources.some((each) => each.id === id && each.state === "started" && each.node === node)
      );
    await this.third.until(`${node} writes`, isSo, LIMIT_MS);
  }

  /** The host whose instance of a database is the writer, according to the third node. */
  async writerOf({ name }: ClusteredDatabase): Promise<0 | 1> {
    const nodeIn = ({ resources }: StatusDocument) =>
      resources.find(({ id, state }) => id === `ocf:${name}` && state === "started")?.node;
    const status = await this.third.until("one writes", (each) => !!nodeIn(each), LIMIT_MS);
    return nodeIn(status) === NAMES[0] ? 0 : 1;
  }

  /** Hands over all databases. On a busy machine, a node may seem dead, and be refused for a moment. */
  async switchOver(to: number): Promise<void> {
    for (const each of databases) {
      await until(`${each.name} is handed over`, LIMIT_MS / 1000, async () => {
        if (await this.writerOf(each) === to) return true;
        await this.third.run("ha", "switchover", `ocf:${each.name}`).catch(() => {});
        return false;
      });
    }
    await this.untilWriter(to);
  }

  async untilCurrent(nodes: readonly string[]): Promise<void> {
    for (const { name } of databases) {
      await until(`${nodes} are current: ${name}`, LIMIT_MS / 1000, async () => {
        const answer = await this.third.api("GET", `/v1/config/ha/databases/${name}`);
        return Object.keys((await answer.json()).current).toSorted().join() === nodes.join();
      });
    }
  }

  /** Checks that all confirmed writes are present, and that only one instance accepts writes. */
  async check(): Promise<void> {
    for (const database of databases) {
      const { name, read } = database;
      const written = this.written(database);
      const kept = await this.on(2, read, this.addressOf(database));
      const numbers = new Set(kept.split("\n").map(Number));
      const lost = written.filter((number) => !numbers.has(number));
      promised(lost.length === 0, `${name} has the confirmed transactions ${lost}`);
      const writers = await Promise.all([0, 1].map((at) => this.writes(at, database)));
      promised(writers.join("") !== "yesyes", `one instance of ${name} writes`);
    }
  }

  /** Returns "yes" if the instance of a host accepts writes. */
  async writes(at: number, { name, writes }: ClusteredDatabase): Promise<string> {
    return await this.on(at, `cd /run/${name}; ${writes} || :`);
  }

  /** Nothing responds at the addresses of a host that has lost power. */
  async #clean(at: number): Promise<void> {
    const scripts = databases.map((each) =>
      `ip address delete ${this.addressOf(each)}/24 dev eth0 2>/dev/null; ` +
      `cd /run/${each.name}; ${each.reboot}`
    );
    await this.on(at, scripts.join("\n"));
  }

  /** The state of the nodes and their hosts, to explain a failure. */
  async describe(): Promise<string> {
    const parts = [(await this.third.cli("status")).stdout];
    for (const [at, node] of this.cluster.nodes.entries()) {
      const events = (await node.cli("events")).stdout.split("\n");
      parts.push(...events.filter((line) => !/txn_id|ack=|seq=/.test(line)).slice(-60));
      parts.push(await this.on(at, "ip -brief address; ip neighbour; ss -tan | head -40"));
    }
    return parts.join("\n");
  }

  async close(): Promise<void> {
    for (const power of this.power) power.leaveOff();
    for (const client of this.clients) {
      client.kill("SIGKILL");
      await client.status;
    }
    await this.cluster.close();
    await this.hosts.close();
  }
}

Deno.test("addresses follow the writers, and confirmed transactions survive every node failure", {
  ignore: hostsMissing !== null || databases.length === 0,
}, async () => {
  const shop = new Shop(await SshHosts.make(3));
  const { cluster, third } = shop;
  const both = [0, 1].map(nameOf);
  const [any] = databases;
  assert.ok(any);
  try {
    await cluster.form(PROFILE);
    for (const power of shop.power) power.watch();
    for (const database of databases) await shop.add(database);
    shop.load();
    await shop.untilCurrent(both);
    await shop.untilWritten();
    await shop.switchOver(1);
    await shop.check();

    for (let round = 1; round <= TAKEOVERS; round++) {
      await shop.untilCurrent(both);
      await shop.untilWritten();
      const dead = await shop.writerOf(any);
      const killed = performance.now();
      await shop.power[dead].cut();
      const times = await Promise.all(databases.map(async (each) => {
        await shop.untilWriter(1 - dead, [each]);
        return `${each.name} ${Math.round(performance.now() - killed)} ms`;
      }));
      console.log(`takeover ${round}: ${times.join(", ")}`);
      await shop.power[dead].on();
      await shop.untilCurrent(both);
      await shop.check();
    }
    const counts = databases.map((each) => `${each.name} ${shop.written(each).length}`);
    console.log(`confirmed transactions, all kept: ${counts.join(", ")}`);

    // Both hosts die, so the copy on the host that died first is old.
    const writer = await shop.writerOf(any);
    const old = writer === 0 ? 1 : 0;
    await shop.power[old].cut();
    await shop.untilCurrent([nameOf(writer)]);
    await shop.power[writer].cut();
    await shop.power[old].on();
    await third.until(
      "the old instances are refused",
      ({ resources }) =>
        databases.every(({ name }) =>
          resources.some(({ id, reason }) => id === `ocf:${name}` && /is old/.test(reason))
        ),
      LIMIT_MS,
    );
    await shop.power[writer].on();
    for (const each of databases) await shop.writerOf(each);
    await shop.untilCurrent(both);
    await shop.check();

    // A partitioned writer stops before the next writer starts.
    const apart = await shop.writerOf(any);
    shop.power[apart].leaveOff();
    await shop.hosts.isolate(apart);
    await shop.untilWriter(1 - apart);
    for (const each of databases) {
      promised(await shop.writes(apart, each) === "", `the old ${each.name} has ended`);
    }
  } catch (error) {
    console.log(await shop.describe());
    throw error;
  } finally {
    await shop.close();
  }
});
