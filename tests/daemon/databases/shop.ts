/**
 * Three daemons, two of them on hosts with PostgreSQL, MariaDB and Redis, and clients on the third
 * that write numbered records.
 *
 * @module
 */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { LocalCluster } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";
import { type ClusteredDatabase, DATABASES, TABLES } from "./clustered.ts";
import { HostPower } from "./power.ts";

export const hostsMissing = await sshHostsMissing();
export const databases = DATABASES.filter(({ name, missing }) => {
  if (missing !== null) console.log(`skipped  ${name} in a cluster: ${missing}`);
  return missing === null;
});
if (hostsMissing !== null) console.log(`skipped  databases in a cluster: ${hostsMissing}`);
/** On a host that is too busy for `fast`, live nodes are repeatedly declared dead. */
export const PROFILE = Deno.env.get("PENTAD_TEST_PROFILE") === "fast" ? "fast" : "standard";
export const LIMIT_MS = 300_000;
const WRITES_MIN = 10;
const NAMES = ["nodeA", "nodeB", "nodeC"];

export function nameOf(at: number): string {
  return NAMES[at] ?? "";
}

/** Writes numbers to the address $1, and prints each one that is confirmed. */
function clientOf({ write }: ClusteredDatabase): string {
  return `write() { ${write}; }
number=0
while :; do
  number=$((number + 1))
  [ "$(write "$1" $number)" != yes ] || echo $number
  sleep 0.25
done`;
}

export class Shop {
  readonly hosts: SshHosts;
  readonly cluster: LocalCluster;
  readonly clients: Deno.ChildProcess[] = [];
  /** The power supplies of the two database hosts. */
  readonly power: readonly [HostPower, HostPower];

  /** In a pair, the third host has only the clients. */
  constructor(hosts: SshHosts, { isPair = false } = {}) {
    this.hosts = hosts;
    this.cluster = new LocalCluster({
      names: isPair ? NAMES.slice(0, 2) : NAMES,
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
    this.power = [powerOf(0), powerOf(1)];
  }

  /** The third node, which stays up. In a pair, the first takes its place. */
  get third() {
    return this.cluster.nodes[2] ?? this.cluster.node(0);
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

  /** Sets up the instances on nodeA and nodeB; returns the command that adds the database. */
  async install(database: ClusteredDatabase): Promise<readonly string[]> {
    const { name, agent, make, copy, parameters } = database;
    const packed = `${this.cluster.folder}/${name}.tar`;
    const peers = [0, 1].map((at) => this.hosts.address(at)).join();
    const go = `mkdir -p /run/${name} && cd /run/${name}`;
    // The data has a file system of its own, which can be filled.
    const disk = "mkdir data && mount -t tmpfs -o size=250M,mode=700 none data";
    await this.on(0, `${go} && ${disk}\n${make}`, "nodeA", peers);
    await this.on(0, `tar -cf ${packed} -C /run/${name} .`);
    await this.on(1, `${go} && ${disk} && tar -xpf ${packed}\n${copy}`, "nodeB", peers);
    return [
      ...["database", "add", name, "--agent", agent, "--on", "nodeA,nodeB"],
      ...["--address", `${this.addressOf(database)}/24`, "--param", ...parameters],
    ];
  }

  /** Makes nodeA the writer, and nodeB its follower. */
  async add(database: ClusteredDatabase): Promise<void> {
    await this.third.run(...await this.install(database));
    await this.untilWriter(0, [database]);
    const table = TABLES[database.name];
    if (table !== undefined) await this.on(2, table, this.addressOf(database));
  }

  /** Starts a client that writes to each database. */
  load(): void {
    const [program = "", ...prefix] = this.hosts.prefix(2);
    for (const database of databases) {
      // A test may read the file before the client has started.
      Deno.writeTextFileSync(this.logOf(database), "");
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

  /** Hands over all databases. */
  async switchOver(to: number): Promise<void> {
    for (const { name } of databases) await this.third.run("ha", "switchover", `ocf:${name}`);
    await this.untilWriter(to);
  }

  async untilCurrent(nodes: readonly string[]): Promise<void> {
    for (const { name } of databases) {
      await until(`${nodes} are current: ${name}`, LIMIT_MS / 1000, async () => {
        const answer = await this.third.api("GET", `/v1/config/ha/databases/${name}`);
        const { current, instances } = await answer.json();
        return Object.keys(current).toSorted().join() === nodes.join() &&
          nodes.every((node) => instances?.[node]?.proven !== undefined);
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
      parts.push(await this.on(at, 'tail -n 30 "$1"/run/databases/*.log 2>&1; :', node.folder));
      parts.push(await this.on(at, "ip -brief address; ip neighbour; ss -tan | head -40"));
    }
    return parts.join("\n");
  }

  async close(): Promise<void> {
    for (const client of this.clients) {
      client.kill("SIGKILL");
      await client.status;
    }
    await this.cluster.close();
    await this.hosts.close();
  }
}
