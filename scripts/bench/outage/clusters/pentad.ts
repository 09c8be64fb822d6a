/** A cluster of pentad, set up as the manual says. @module */
import type { StatusDocument } from "../../../../mod/node/view.ts";
import { must } from "../../../lab/shell.ts";
import { FLOATING } from "../addresses.ts";
import type { Host } from "../host.ts";
import type { Service } from "../rows.ts";
import type { Site } from "../site.ts";
import { type Cluster, eventually } from "./cluster.ts";
import * as postgresql from "./postgresql.ts";
import { installWeb, WEB_SERVER } from "./web.ts";

const SETTINGS = "/etc/pentad-node.json";
const SOCKET = "/run/pentad/api.sock";
const WITNESS_STATE = "/var/lib/pentad-witness";
const RESOURCES: Readonly<Record<Service, string>> = {
  address: "ip:front",
  postgresql: "ocf:shop",
  web: "exec:web",
};
const VOTES = 3;

export interface PentadOptions {
  readonly service: Service;
  /** The words that start pentad. */
  readonly command: readonly string[];
  /** The options of `pentad init`. */
  readonly init: readonly string[];
}

export class PentadCluster implements Cluster {
  readonly hasAddress: boolean;
  readonly cycleMs: number;
  readonly countsCrashes = true;
  readonly #site: Site;
  readonly #options: PentadOptions;

  constructor(site: Site, options: PentadOptions) {
    this.#site = site;
    this.#options = options;
    this.hasAddress = options.service !== "web";
    // A database's monitor runs every 10 s; otherwise there is only the heartbeat.
    this.cycleMs = options.service === "postgresql" ? 10_000 : 1000;
  }

  async form(): Promise<void> {
    const { nodes, witness } = this.#site;
    const [first, ...others] = nodes;
    for (const node of nodes) await this.start(node);
    await this.#run(first, "init", "bench", ...this.#options.init);
    for (const node of others) {
      const ticket = await this.#run(first, "join", "ticket", "new", "-q");
      await this.#run(node, "join", "--ticket", ticket);
      for (const each of [node, first]) {
        await eventually(`${each.name} counts the vote of ${node.name}`, async () => {
          const { config, nodes } = await statusOf(each);
          const joined = nodes.find(({ name }) => name === node.name);
          return config.writable && joined?.role === "voter" && joined.state === "online";
        }, 100);
      }
    }
    if (witness !== null) await this.#addWitness(witness);
    await this.#run(first, ...await this.#prepareService());
  }

  async start(node: Host): Promise<void> {
    const settings = {
      name: node.name,
      state: "/var/lib/pentad",
      run: "/run/pentad",
      links: [`${node.address}:5405`],
      peer: `${node.address}:5406`,
      disks: [],
      watchdog: "process",
      mount: "off",
    };
    node.write(SETTINGS, JSON.stringify(settings));
    await node.start(...this.#options.command, "daemon", "--settings", SETTINGS);
    await eventually(`the daemon of ${node.name} answers`, () => statusOf(node), 100);
  }

  async serving(): Promise<Host | null> {
    const statuses = await Promise.all(this.#site.nodes.map(statusOf));
    if (!statuses.every(isReady)) return null;
    const id = RESOURCES[this.#options.service];
    return this.#site.node(statuses[0]?.resources.find((each) => each.id === id)?.node);
  }

  async move(from: Host): Promise<void> {
    const { service } = this.#options;
    const verb = service === "postgresql" ? "switchover" : "relocate";
    await this.#run(from, "ha", verb, RESOURCES[service], this.#site.after(from).name);
  }

  events(node: Host): Promise<string> {
    return this.#run(node, "events");
  }

  #run(host: Host, ...words: readonly string[]): Promise<string> {
    return host.run(...this.#options.command, "--socket", SOCKET, ...words);
  }

  async #addWitness(host: Host): Promise<void> {
    const witness = [...this.#options.command, "witness"];
    await host.start(...witness, "serve", "--state", WITNESS_STATE, "--listen", "5407");
    await eventually("the witness listens", () => host.run("ss", "-Htl").then(Boolean), 100);
    const place = ["--state", WITNESS_STATE, "--address", host.address];
    const ticket = /pentad-witness-\S+/.exec(await host.run(...witness, "ticket", ...place));
    await this.#run(this.#site.nodes[0], "storage", "witness", "set", ticket?.[0] ?? "");
  }

  /** Returns the command that adds the service. */
  async #prepareService(): Promise<readonly string[]> {
    const { service } = this.#options;
    const { nodes } = this.#site;
    const address = ["--address", `${FLOATING}/24`];
    if (service === "address") return ["ha", "add", RESOURCES.address, ...address];
    if (service === "web") {
      nodes.forEach(installWeb);
      const command = `${WEB_SERVER.program} ${WEB_SERVER.options}`;
      return ["ha", "add", RESOURCES.web, "--command", command];
    }
    await installPostgresql(nodes);
    return [
      ...["database", "add", "shop", "--agent", "heartbeat:pgsqlms", ...address],
      ...["--on", nodes.map(({ name }) => name).join(",")],
      ...["--param", `bindir=${postgresql.PROGRAMS}`, `pgdata=${postgresql.DATA}`],
      `start_opts=-c config_file=${postgresql.CONFIGURATION}/postgresql.conf`,
    ];
  }
}

async function statusOf(node: Host): Promise<StatusDocument> {
  using client = Deno.createHttpClient({ proxy: { transport: "unix", path: node.path(SOCKET) } });
  const signal = AbortSignal.timeout(10_000);
  return await (await fetch("http://127.0.0.1/v1/status", { client, signal })).json();
}

/** The last release does not say whether its services are protected. */
function isReady(status: StatusDocument): boolean {
  const { votes, guard, nodes, resources, databases = [], protection } = status;
  return votes.expected === VOTES && guard.state === "held" && protection?.protected !== false &&
    nodes.every(({ state }) => state === "online") &&
    resources.every(({ state }) => state === "started") &&
    databases.every(({ current }) => current.length === nodes.length);
}

/** The recipe of docs/databases.md, after what the installation of the package does. */
async function installPostgresql([first, ...others]: Site["nodes"]): Promise<void> {
  const { VERSION, CONFIGURATION, DATA, PASSWORD, CLIENT_ACCESS, CLIENT_SCHEMA } = postgresql;
  const prepare = `
    rm -rf /etc/postgresql/*
    install -d -o postgres -g postgres /var/lib/postgresql /var/log/postgresql
    echo '*:*:*:pentad:${PASSWORD}' | install -o postgres -m 600 /dev/stdin ~postgres/.pgpass`;
  await first.shell(`${prepare}
    pg_createcluster ${VERSION} main --port 5432 --start-conf manual -- --no-sync
    cd ${CONFIGURATION}
    printf '%s\\n' "listen_addresses = '*'" "wal_log_hints = on" "wal_keep_size = 1GB" \\
      "primary_conninfo = 'user=pentad'" >conf.d/pentad.conf
    printf 'host %s pentad samenet scram-sha-256\\n' replication postgres >>pg_hba.conf
    echo '${CLIENT_ACCESS}' >>pg_hba.conf
    pg_ctlcluster ${VERSION} main start`);
  const role = `CREATE ROLE pentad SUPERUSER LOGIN PASSWORD '${PASSWORD}'`;
  await postgresql.sql(first, `${role}; ${CLIENT_SCHEMA}`);
  for (const node of others) {
    await node.shell(prepare);
    await must("cp", "-a", first.path(`/etc/postgresql/${VERSION}`), node.path("/etc/postgresql"));
    const copy = `${postgresql.PROGRAMS}/pg_basebackup -h ${first.name} -U pentad -R -c fast`;
    await node.shell(`runuser -u postgres -- ${copy} -D ${DATA}`);
  }
}
