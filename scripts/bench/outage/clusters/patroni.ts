/** Patroni in synchronous mode, with a member of etcd on each of the three hosts. @module */
import { infoAt } from "../../../../mod/host/linux/fs/files.ts";
import { must } from "../../../lab/shell.ts";
import type { Host } from "../host.ts";
import type { Site } from "../site.ts";
import { type Cluster, eventually, flushHosts } from "./cluster.ts";
import * as postgresql from "./postgresql.ts";

const PATH = "/etc/patroni.yml";
const LOOP_WAIT_DEFAULT = 10;
/** Debian's package turns this on if the certificate exists. */
const TLS = {
  ssl: "on",
  ssl_cert_file: "/etc/ssl/certs/ssl-cert-snakeoil.pem",
  ssl_key_file: "/etc/ssl/private/ssl-cert-snakeoil.key",
};

/** Entries of Patroni's dynamic configuration. */
export type PatroniSettings = Readonly<Record<string, number>>;

interface Member {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly timeline?: number;
}

export class PatroniCluster implements Cluster {
  readonly hasAddress = false;
  readonly cycleMs: number;
  readonly #site: Site;
  readonly #settings: PatroniSettings;
  #standby = "";
  #hasSchema = false;

  constructor(site: Site, settings: PatroniSettings) {
    this.#site = site;
    this.#settings = settings;
    this.cycleMs = 1000 * (settings.loop_wait ?? LOOP_WAIT_DEFAULT);
  }

  async form(): Promise<void> {
    for (const host of this.#site.hosts) await this.#startEtcd(host);
    for (const node of this.#site.nodes) await this.#startPatroni(node);
  }

  async start(node: Host): Promise<void> {
    await this.#startEtcd(node);
    await this.#startPatroni(node);
  }

  async serving(): Promise<Host | null> {
    const { nodes } = this.#site;
    const { members }: { members: Member[] } = JSON.parse(await this.#ask(nodes[0], "cluster"));
    const named = (role: string) => members.find((each) => each.role === role)?.name;
    const [leader, standby] = [this.#site.node(named("leader")), named("sync_standby")];
    const running = members.filter(({ state }) => state === "running" || state === "streaming");
    if (leader === null || standby === undefined || running.length < nodes.length) return null;
    const query = "SELECT application_name, sync_state FROM pg_stat_replication " +
      "WHERE state = 'streaming'";
    const followers = (await postgresql.sql(leader, query)).split("\n");
    if (followers.length < nodes.length - 1 || !followers.includes(`${standby}|sync`)) return null;
    if (!this.#hasSchema) {
      await postgresql.sql(leader, postgresql.CLIENT_SCHEMA);
      await flushHosts(nodes);
    }
    this.#hasSchema = true;
    this.#standby = standby;
    return leader;
  }

  /** In synchronous mode, only the synchronous standby can be the candidate. */
  async move(from: Host): Promise<void> {
    const body = JSON.stringify({ leader: from.name, candidate: this.#standby });
    await this.#ask(from, "switchover", "--data", body);
  }

  #ask({ address }: Host, path: string, ...options: readonly string[]): Promise<string> {
    const url = `http://${address}:8008/${path}`;
    return must(...this.#site.client, "curl", "-sS", "--fail-with-body", ...options, url);
  }

  async #startEtcd(host: Host): Promise<void> {
    const peers = this.#site.hosts.map(({ name, address }) => `${name}=http://${address}:2380`);
    const [peer, client] = [`http://${host.address}:2380`, `http://${host.address}:2379`];
    await host.start(
      ...["etcd", "--name", host.name, "--data-dir", "/var/lib/etcd"],
      ...["--initial-cluster", peers.join(",")],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ...["--listen-client-urls", client, "--advertise-client-urls", client],
    );
  }

  async #startPatroni(node: Host): Promise<void> {
    await node.write(PATH, JSON.stringify(this.#configuration(node)));
    await node.shell("install -d -o postgres -g postgres /var/lib/postgresql");
    await node.start(...postgresql.asPostgres("patroni", PATH));
    const listening = () => node.run("ss", "-Htl", "sport = 8008").then(Boolean);
    await eventually(`Patroni listens on ${node.name}`, listening);
  }

  /** The server has the same settings as under pentad. */
  #configuration({ name, address }: Host): object {
    const password = postgresql.PASSWORD;
    const tls = infoAt(TLS.ssl_cert_file) === null ? {} : TLS;
    const parameters = { wal_keep_size: "1GB", wal_log_hints: "on", ...tls };
    return {
      scope: "shop",
      name,
      restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
      etcd3: { hosts: this.#site.hosts.map((each) => `${each.address}:2379`) },
      watchdog: { mode: "off" },
      bootstrap: {
        initdb: ["no-sync"],
        dcs: {
          ...this.#settings,
          synchronous_mode: true,
          postgresql: { use_pg_rewind: true, parameters },
        },
      },
      postgresql: {
        listen: "0.0.0.0:5432",
        connect_address: `${address}:5432`,
        data_dir: postgresql.DATA,
        bin_dir: postgresql.PROGRAMS,
        pgpass: "/var/lib/postgresql/pgpass",
        basebackup: { checkpoint: "fast" },
        pg_hba: [
          "local all all peer",
          postgresql.CLIENT_ACCESS,
          "host all all samenet scram-sha-256",
          "host replication all samenet scram-sha-256",
        ],
        authentication: {
          superuser: { username: "postgres", password },
          replication: { username: "replica", password },
        },
      },
    };
  }
}
