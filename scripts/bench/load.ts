/**
 * Measures a node under the worst load that clients and files can cause: thousands of resources
 * whose commands fail, clients that request events and do not read them, files that are slow to
 * parse, connections without a token, a backup. Measures answers of `/livez` and heartbeats as they
 * reach the other node, and compares both with idle nodes.
 *
 * @module
 */
import { LINES_MAX, ROUTINE_MAX } from "../../mod/daemon/recorder/event_log.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { goFirst } from "../../mod/host/ffi/priority.ts";
import { LeanHttp } from "./http_client.ts";
import { percentile, row } from "./machine_limits.ts";
import { LocalCluster, type LocalNode, pause } from "../../tests/support/local_cluster.ts";

const RESOURCES = 10_000;
const READERS = 64;
const CONNECTIONS = 5000;
const QUIET_MS = 5000;
const ASK_MS = 20;
const TOKEN = "0123456789abcdef";
const PROFILE = "fast";

/** The load for one node. */
export interface Load {
  /** The API's Unix socket. */
  readonly socket: string;
  /** The API's TCP port. */
  readonly port: number;
  /** Number of resources whose commands fail. */
  readonly resources: number;
  /** Number of clients that ask for events but do not read them. */
  readonly readers: number;
  /** Number of idle TCP connections. */
  readonly connections: number;
}

/** Delays of heartbeats and answers, in milliseconds. */
export interface Measured {
  readonly answers: number[];
  readonly beats: number[];
  /**
   * Delays of a timer in this process. They show how much the host itself delays heartbeats and
   * answers.
   */
  readonly timer: number[];
}

/** Measures the answers and the heartbeats of one node while `work` runs. */
export async function measure(
  node: LocalNode,
  to: LocalNode,
  work: Promise<unknown>,
): Promise<Measured> {
  const { beatMs } = timingOf(PROFILE);
  const measured: Measured = { answers: [], beats: [], timer: [] };
  let last = performance.now();
  to.cable.tap = () => {
    const now = performance.now();
    // The two packets of one heartbeat arrive together, so count only the first.
    if (now - last > beatMs / 4) measured.beats.push(Math.max(0, now - last - beatMs));
    last = now;
  };
  let due = performance.now() + ASK_MS;
  const timer = setInterval(() => {
    const now = performance.now();
    measured.timer.push(Math.max(0, now - due));
    due = now + ASK_MS;
  }, ASK_MS);
  let busy = true;
  const client = new LeanHttp({ transport: "unix", path: node.socket });
  const asking = (async () => {
    while (busy) {
      const began = performance.now();
      // deno-lint-ignore no-await-in-loop -- one request after the other
      await client.send("GET /livez").catch(() => 0);
      measured.answers.push(performance.now() - began);
      // deno-lint-ignore no-await-in-loop
      await pause(ASK_MS);
    }
  })();
  try {
    await work;
  } finally {
    busy = false;
    await asking;
    clearInterval(timer);
    client.close();
    to.cable.tap = null;
  }
  return measured;
}

function told(times: readonly number[]): string {
  const most = times.reduce((a, b) => Math.max(a, b), 0);
  return `p50 ${percentile(times, 0.5).toFixed(0)}  p99 ${percentile(times, 0.99).toFixed(0)}  ` +
    `most ${most.toFixed(0)} ms`;
}

function print(name: string, { answers, beats, timer }: Measured): void {
  row(`${name}: /livez answers within`, told(answers));
  row(`${name}: heartbeats are late by`, told(beats));
  row(`${name}: a timer of this process is late by`, told(timer));
}

/**
 * Puts a node under load, and waits until the load is over. The clients that generate the load
 * represent other hosts, which have their own processors, so here they run only while the nodes
 * leave a processor idle.
 */
async function load(what: Load): Promise<void> {
  const clients = new URL("./load_clients_main.ts", import.meta.url).pathname;
  const { success } = await new Deno.Command("chrt", {
    args: ["-i", "0", Deno.execPath(), "run", "-A", "--no-check", clients, JSON.stringify(what)],
    stdin: "null",
  }).output();
  if (!success) throw new Error("The clients of the load failed");
}

/** Measures heartbeats and answers when idle and under full load. */
export async function benchLoad(): Promise<void> {
  // Without a high priority, this process would run late and measure its own delays.
  goFirst();
  const cluster = new LocalCluster({ names: ["nodeA", "nodeB"], disk: false, watchdog: "none" });
  const [node, other] = [cluster.node(0), cluster.node(1)];
  const free = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = free.addr;
  free.close();
  const settings = JSON.parse(Deno.readTextFileSync(node.settings));
  const api = { listen: `127.0.0.1:${port}`, token: TOKEN };
  Deno.writeTextFileSync(node.settings, JSON.stringify({ ...settings, api }));
  try {
    await cluster.form(PROFILE);
    row(
      "load on one node of two, profile fast",
      `${RESOURCES} failing resources, ${LINES_MAX + ROUTINE_MAX} events, ${READERS} readers, ` +
        `${CONNECTIONS} connections`,
    );
    print("  at rest", await measure(node, other, pause(QUIET_MS)));
    const what = {
      ...{ socket: node.socket, port },
      ...{ resources: RESOURCES, readers: READERS, connections: CONNECTIONS },
    };
    print("  loaded", await measure(node, other, load(what)));
    const events = await (await node.api("GET", "/v1/events?follow=false")).text();
    row("  loaded: lapses of the lease", String(events.match(/"ha.guard-lapsed"/g)?.length ?? 0));
    for (const [, held] of events.matchAll(/"text":"([^"]*were delayed by[^"]*)/g)) {
      row("", held ?? "");
    }
  } finally {
    await cluster.close();
  }
}
