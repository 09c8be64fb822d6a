/** A cluster of pentad, set up as the manual says. @module */
import { UNIT } from "../../../../mod/cli/install/places.ts";
import type { StatusDocument } from "../../../../mod/node/view.ts";
import { must } from "../../../lab/shell.ts";
import type { Host } from "../host.ts";
import type { Scene, Service } from "../rows.ts";
import type { Executable, Site } from "../site.ts";
import { UnitHost } from "../sites/unit_host.ts";
import { type Cluster, eventually, flushHosts } from "./cluster.ts";
import { DISK } from "./drbd.ts";
import * as postgresql from "./postgresql.ts";
import { installSite, installWeb, PREPARE_UPLOADS, WEB_SERVER } from "./web.ts";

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
  readonly scene: Scene;
  readonly executable: Executable;
  /** The options of `pentad init`. */
  readonly init: readonly string[];
  /** Further options of `pentad protect`. */
  readonly protect: readonly string[];
}

export class PentadCluster implements Cluster {
  readonly hasAddress: boolean;
  readonly cycleMs: number;
  readonly countsCrashes = true;
  readonly #site: Site;
  readonly #options: PentadOptions;
  readonly #resource: string;
  #command: readonly string[] = [];

  constructor(site: Site, options: PentadOptions) {
    this.#site = site;
    this.#options = options;
    const { service, hosts } = options.scene;
    this.#resource = hosts === "lab" ? "systemd:nginx" : RESOURCES[service];
    this.hasAddress = service !== "web" || hosts === "lab";
    // A database's monitor runs every 10 s; otherwise there is only the heartbeat.
    this.cycleMs = service === "postgresql" ? 10_000 : 1000;
  }

  async form(): Promise<void> {
    const { nodes, witness } = this.#site;
    const [first, ...others] = nodes;
    this.#command = await this.#site.providePentad(this.#options.executable);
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
    if (this.#options.scene.hosts) await this.#protect();
    else await this.#run(first, ...await this.#prepareService());
  }

  async start(node: Host): Promise<void> {
    const settings = {
      name: node.name,
      state: "/var/lib/pentad",
      run: "/run/pentad",
      links: [`${node.address}:5405`],
      peer: `${node.address}:5406`,
      disks: [],
      watchdog: this.#options.scene.hosts === "lab" ? "auto" : "process",
      mount: "off",
    };
    await node.write(SETTINGS, JSON.stringify(settings));
    const daemon = [...this.#command, "daemon", "--settings", SETTINGS];
    await (node instanceof UnitHost ? startUnit(node, daemon) : node.start(...daemon));
    await eventually(`the daemon of ${node.name} answers`, () => statusOf(node), 100);
  }

  async serving(): Promise<Host | null> {
    const statuses = await Promise.all(this.#site.nodes.map(statusOf));
    if (!statuses.every(isReady)) return null;
    const id = this.#resource;
    return this.#site.node(statuses[0]?.resources.find((each) => each.id === id)?.node);
  }

  async move(from: Host): Promise<void> {
    const { service } = this.#options.scene;
    const verb = service === "postgresql" ? "switchover" : "relocate";
    await this.#run(
      from,
      "ha",
      verb,
      this.#resource.replace("systemd:", "group:"),
      this.#site.after(from).name,
    );
  }

  events(node: Host): Promise<string> {
    return this.#run(node, "events");
  }

  #run(host: Host, ...words: readonly string[]): Promise<string> {
    return host.run(...this.#command, "--socket", SOCKET, ...words);
  }

  async #addWitness(host: Host): Promise<void> {
    const witness = [...this.#command, "witness"];
    await host.start(...witness, "serve", "--state", WITNESS_STATE, "--listen", "5407");
    await eventually("the witness listens", () => host.run("ss", "-Htl").then(Boolean), 100);
    const place = ["--state", WITNESS_STATE, "--address", host.address];
    const ticket = /pentad-witness-\S+/.exec(await host.run(...witness, "ticket", ...place));
    await this.#run(this.#site.nodes[0], "storage", "witness", "set", ticket?.[0] ?? "");
  }

  /** Protects the service as its package has set it up. */
  async #protect(): Promise<void> {
    const { nodes, floating } = this.#site;
    const [first] = nodes;
    const protect = async (...words: readonly string[]) => {
      await eventually(
        "the pair is ready",
        async () => (await Promise.all(nodes.map(statusOf))).every(isWhole),
      );
      const options = ["--address", `${floating}/24`, "--yes", ...this.#options.protect];
      await this.#run(first, "protect", ...words, ...options);
    };
    if (this.#options.scene.service === "postgresql") {
      await Promise.all(nodes.map(postgresql.installServer));
      await postgresql.sql(first, postgresql.CLIENT_SCHEMA);
      await protect("postgresql", "--name", "shop");
    } else {
      await installSite(first);
      await first.run("systemctl", "enable", "--now", "nginx");
      await protect("nginx", "--data", "/var/www", "--size", DISK.size, "--place", "/disk/volumes");
      await first.shell(PREPARE_UPLOADS);
    }
    await flushHosts(nodes);
  }

  /** Returns the command that adds the service. */
  async #prepareService(): Promise<readonly string[]> {
    const { service } = this.#options.scene;
    const { nodes } = this.#site;
    const address = ["--address", `${this.#site.floating}/24`];
    if (service === "address") return ["ha", "add", RESOURCES.address, ...address];
    if (service === "web") {
      await Promise.all(nodes.map(installWeb));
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

/** A shutdown depends on the order and the limits in pentad's own unit. */
async function startUnit(node: UnitHost, daemon: readonly string[]): Promise<void> {
  const lines = `ExecStart=${daemon.join(" ")}\nStandardOutput=${node.output}`;
  await node.write("/etc/systemd/system/pentad.service", UNIT.replace(/^ExecStart=.*/m, lines));
  await node.run("systemctl", "start", "pentad");
}

async function statusOf(node: Host): Promise<StatusDocument> {
  const path = await node.reach(SOCKET);
  using client = Deno.createHttpClient({ proxy: { transport: "unix", path } });
  const signal = AbortSignal.timeout(10_000);
  return await (await fetch("http://127.0.0.1/v1/status", { client, signal })).json();
}

function isWhole({ votes, guard, nodes }: StatusDocument): boolean {
  return votes.expected === VOTES && guard.state === "held" &&
    nodes.every(({ state }) => state === "online");
}

/** The last release does not say whether its services are protected. */
function isReady(status: StatusDocument): boolean {
  const { nodes, resources, databases = [], protection } = status;
  return isWhole(status) && protection?.protected !== false &&
    resources.every(({ state }) => state === "started") &&
    databases.every(({ current }) => current.length === nodes.length);
}

/** The recipe of docs/reference/databases.md, after what the installation of the package does. */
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
    const from = await first.reach(`/etc/postgresql/${VERSION}`);
    await must("cp", "-a", from, await node.reach("/etc/postgresql"));
    const copy = `${postgresql.PROGRAMS}/pg_basebackup -h ${first.name} -U pentad -R -c fast`;
    await node.shell(`runuser -u postgres -- ${copy} -D ${DATA}`);
  }
}
