/**
 * Measures how long a commit takes, with one client or many concurrent clients, and how much CPU
 * time and how many disk writes it costs the leader.
 *
 * @module
 */
import type { ProfileName } from "../../mod/base/timing.ts";
import type { PentadCommand } from "../../mod/demo/local_node.ts";
import { VALUE_BYTES } from "./cost/baseline_node.ts";
import { LeanHttp } from "./http_client.ts";
import { milliseconds, percentile, row } from "./machine_limits.ts";
import { LocalCluster, type LocalNode, pause } from "../../tests/support/local_cluster.ts";

const SAMPLES = 300;
const WARM_UP = 30;
/** After this many writes, the runtime has compiled all code in use. */
const WARMED = 3000;
const LOAD_SECONDS = 5;
const IDLE_SECONDS = 5;
export const VALUE = new Uint8Array(VALUE_BYTES).fill(120);

/** A client that writes over its own connection. */
export interface Writer {
  put(path: string): Promise<boolean>;
  close(): void;
}

/** A running cluster of some program, and the process of its leader. */
export interface Measured {
  readonly pid: number;
  connect(): Writer;
  close(): Promise<void>;
}

/** A client of a node: HTTP over its Unix socket. */
export class Client implements Writer {
  readonly #http: LeanHttp;

  constructor(node: LocalNode) {
    this.#http = new LeanHttp({ transport: "unix", path: node.socket });
  }

  async put(path: string): Promise<boolean> {
    const headers = "If-None-Match: *\r\n";
    const status = await this.#http.send(`PUT /v1/config/${path}`, { body: VALUE, headers });
    return status === 201;
  }

  async get(path: string): Promise<boolean> {
    return await this.#http.send(`GET /v1/config/${path}`) === 200;
  }

  close(): void {
    this.#http.close();
  }
}

/** Makes many calls, one after another, and returns the duration of each in milliseconds. */
export async function timesOf(call: (at: number) => Promise<boolean>): Promise<number[]> {
  const times: number[] = [];
  for (let at = 0; at < SAMPLES + WARM_UP; at++) {
    const started = performance.now();
    if (!await call(at)) throw new Error("A call was refused");
    if (at >= WARM_UP) times.push(performance.now() - started);
  }
  return times;
}

/** Returns the duration of each write by one client, in milliseconds. */
export async function alone(writer: Writer, prefix: string): Promise<number[]> {
  try {
    return await timesOf((at) => writer.put(`${prefix}-${at}`));
  } finally {
    writer.close();
  }
}

/**
 * Returns the duration of each write by `count` concurrent clients, in milliseconds, and the number
 * of writes per second.
 */
export async function crowd(
  connect: () => Writer,
  { count, prefix, seconds = LOAD_SECONDS }: { count: number; prefix: string; seconds?: number },
): Promise<{ readonly times: readonly number[]; readonly rate: number }> {
  const times: number[] = [];
  const end = performance.now() + seconds * 1000;
  await Promise.all(Array.from({ length: count }, async (_, lane) => {
    const writer = connect();
    for (let at = 0; performance.now() < end; at++) {
      const started = performance.now();
      if (await writer.put(`${prefix}-${lane}-${at}`)) times.push(performance.now() - started);
    }
    writer.close();
  }));
  return { times, rate: times.length / seconds };
}

interface ClusterOptions {
  readonly mount?: boolean;
  readonly profile?: ProfileName;
  readonly command?: PentadCommand;
}

/**
 * Starts a cluster whose nodes are connected directly, so that the measuring process does not carry
 * their traffic.
 */
export async function startPentad(
  nodes: number,
  { profile = "fast", ...more }: ClusterOptions,
): Promise<Measured & { readonly cluster: LocalCluster; readonly leader: LocalNode }> {
  const names = ["nodeA", "nodeB", "nodeC"].slice(0, nodes);
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true, ...more });
  try {
    await cluster.form(profile);
    const leader = await leaderOf(cluster);
    const [connect, close] = [() => new Client(leader), () => cluster.close()];
    return { cluster, leader, pid: leader.pid, connect, close };
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Runs `body` with a cluster of {@link startPentad}. */
export async function withCluster(
  nodes: number,
  options: ClusterOptions,
  body: (cluster: LocalCluster, leader: LocalNode) => Promise<void>,
): Promise<void> {
  const { cluster, leader } = await startPentad(nodes, options);
  try {
    await body(cluster, leader);
  } finally {
    await cluster.close();
  }
}

/** Returns the current leader of a cluster. */
export async function leaderOf(cluster: LocalCluster): Promise<LocalNode> {
  const status = await cluster.node(0).until("a leader", ({ leader }) => leader !== null);
  return cluster.nodes.find(({ name }) => name === status.leader) ?? cluster.node(0);
}

/**
 * Measures commits of 200 bytes through the leader's API, with each of the numbers of clients in
 * `clients`.
 */
export async function commits(
  shape: {
    readonly nodes: number;
    readonly clients: readonly number[];
    readonly fsync: number;
  },
): Promise<void> {
  const { nodes, clients, fsync } = shape;
  await withCluster(nodes, {}, async (_cluster, leader) => {
    const of = `${nodes} ${nodes === 1 ? "node" : "nodes"}`;
    row(`leader before the load, ${of}, fast profile`, await idleOf(leader.pid));
    await lone(leader, { of, fsync });
    for (const count of clients) {
      const before = spentBy(leader.pid);
      const { times, rate } = await crowd(() => new Client(leader), {
        count,
        prefix: `commit-${count}`,
      });
      const group = (rate * fsync / 1000).toFixed(1);
      const text = `${rate.toFixed(0)}/s   ${milliseconds(times)}   ${group} writes per fsync time`;
      row(`commit, ${of}, ${count} clients`, text);
      row("  spent by the leader on each", costOf(before, spentBy(leader.pid), times.length));
    }
    row(`leader after the load, ${of}`, await idleOf(leader.pid));
  });
}

/**
 * Measures the writes of one client: the first writes to a node that has just started, and later
 * ones, after a few thousand writes, when the runtime has compiled the code in use.
 */
async function lone(leader: LocalNode, { of, fsync }: { of: string; fsync: number }) {
  const limit = { ms: fsync, name: "the fsync" };
  const measure = async (name: string) => {
    const before = spentBy(leader.pid);
    const times = await alone(new Client(leader), name);
    row(`commit, ${of}, 1 client, ${name}`, milliseconds(times, limit));
    const writes = times.length + WARM_UP;
    row("  spent by the leader on each", costOf(before, spentBy(leader.pid), writes));
  };
  await measure("first");
  const client = new Client(leader);
  for (let at = 0; at < WARMED; at++) await client.put(`warming-${at}`);
  client.close();
  await measure("warmed");
}

/** CPU time and disk writes of a process since it was started. */
interface Spent {
  readonly cpuMs: number;
  /** Bytes that the process has written to disks: proc_pid_io(5). */
  readonly disk: number;
}

/** Returns what a process has used so far. */
export function spentBy(pid: number): Spent {
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]?.split(" ") ?? [];
  const disk = /^write_bytes: (\d+)$/m.exec(Deno.readTextFileSync(`/proc/${pid}/io`))?.[1];
  // utime and stime are in hundredths of a second.
  return { cpuMs: 10 * (Number(fields[11]) + Number(fields[12])), disk: Number(disk) };
}

function costOf(before: Spent, after: Spent, writes: number): string {
  const cpu = (after.cpuMs - before.cpuMs) / writes;
  const disk = (after.disk - before.disk) / writes / 1000;
  return `CPU ${cpu.toFixed(2)} ms (all threads)   disk ${disk.toFixed(1)} KB`;
}

/** Returns the memory of an idle process, and the CPU time that it still uses. */
export async function idleOf(pid: number): Promise<string> {
  await pause(1000);
  const before = spentBy(pid);
  await pause(IDLE_SECONDS * 1000);
  const cpu = (spentBy(pid).cpuMs - before.cpuMs) / IDLE_SECONDS / 10;
  return `RSS ${residentMiB(pid).toFixed(0)} MiB   CPU ${cpu.toFixed(1)} % when idle`;
}

/** Returns the resident memory of a process. */
export function residentMiB(pid: number): number {
  return Number(/VmRSS:\s+(\d+) kB/.exec(Deno.readTextFileSync(`/proc/${pid}/status`))?.[1]) / 1024;
}

/** Returns the median of some numbers. */
export function median(values: readonly number[]): number {
  return percentile(values, 0.5);
}
