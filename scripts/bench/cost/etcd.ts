/** An etcd cluster and its client, as a reference for pentad's commits. @module */
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { type Measured, VALUE, type Writer } from "../commits.ts";
import { LeanHttp } from "../http_client.ts";
import { pause } from "../../../tests/support/local_cluster.ts";

const START_MS = 20_000;

/** Writes to etcd through its JSON gateway, with the HTTP client that also measures pentad. */
class EtcdClient implements Writer {
  readonly #http: LeanHttp;

  constructor(url: string) {
    const { hostname, port } = new URL(url);
    this.#http = new LeanHttp({ hostname, port: Number(port) });
  }

  async put(path: string): Promise<boolean> {
    const body = encodeText(JSON.stringify({ key: btoa(path), value: VALUE_TEXT }));
    const headers = "Content-Type: application/json\r\n";
    return await this.#http.send("POST /v3/kv/put", { body, headers }) === 200;
  }

  close(): void {
    this.#http.close();
  }
}

const VALUE_TEXT = btoa(String.fromCharCode(...VALUE));

interface EtcdMember {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
}

/** An etcd cluster on loopback, with its data in a temporary directory. */
class EtcdCluster {
  readonly #folder = Deno.makeTempDirSync({ prefix: "pentad-etcd-" });
  readonly #members: readonly EtcdMember[];
  readonly #children: Deno.ChildProcess[] = [];

  constructor(nodes: number) {
    const ports = freePorts(2 * nodes);
    const url = (at: number) => `http://127.0.0.1:${ports[at]}`;
    this.#members = Array.from({ length: nodes }, (_, at) => (
      { name: `etcd${at}`, client: url(2 * at), peer: url(2 * at + 1) }
    ));
  }

  /** Starts all members; returns the leader. */
  async start(): Promise<Pick<Measured, "pid" | "connect">> {
    const all = this.#members.map(({ name, peer }) => `${name}=${peer}`).join();
    for (const { name, client, peer } of this.#members) {
      const child = new Deno.Command("etcd", {
        args: [
          ...["--name", name, "--data-dir", `${this.#folder}/${name}`, "--log-level", "error"],
          ...["--listen-client-urls", client, "--advertise-client-urls", client],
          ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
          ...["--initial-cluster", all, "--initial-cluster-state", "new"],
        ],
        ...{ stdin: "null", stdout: "null", stderr: "null" },
      }).spawn();
      this.#children.push(child);
    }
    const end = performance.now() + START_MS;
    while (performance.now() < end) {
      const leader = await this.#leader();
      const pid = this.#children[this.#members.findIndex(({ client }) => client === leader)]?.pid;
      if (leader !== null && pid !== undefined) {
        return {
          pid,
          connect: () => new EtcdClient(leader),
        };
      }
      await pause(100);
    }
    throw new Error(`etcd has no leader after ${START_MS} ms`);
  }

  async close(): Promise<void> {
    for (const child of this.#children) child.kill("SIGKILL");
    await Promise.all(this.#children.map(({ status }) => status));
    Deno.removeSync(this.#folder, { recursive: true });
  }

  async #leader(): Promise<string | null> {
    for (const { client } of this.#members) {
      try {
        const response = await fetch(`${client}/v3/maintenance/status`, {
          method: "POST",
          body: "{}",
        });
        const { leader, header } = await response.json();
        if (leader !== undefined && leader === header.member_id) return client;
      } catch {
        // This member is not listening yet.
      }
    }
    return null;
  }
}

/** Returns TCP ports that are free at the moment. */
function freePorts(count: number): number[] {
  const listeners = Array.from({ length: count }, () => (
    Deno.listen({ hostname: "127.0.0.1", port: 0 })
  ));
  const ports = listeners.map(({ addr }) => (addr as Deno.NetAddr).port);
  for (const listener of listeners) listener.close();
  return ports;
}

async function isInstalled(): Promise<boolean> {
  try {
    const { success } = await new Deno.Command("etcd", {
      args: ["--version"],
      ...{ stdout: "null", stderr: "null" },
    }).output();
    return success;
  } catch {
    return false;
  }
}

/** Starts an etcd cluster; returns null if etcd is not installed. */
export async function startEtcd(nodes: number): Promise<Measured | null> {
  if (!await isInstalled()) return null;
  const etcd = new EtcdCluster(nodes);
  try {
    return { ...await etcd.start(), close: () => etcd.close() };
  } catch (error) {
    await etcd.close();
    throw error;
  }
}
