/** Measures what the console costs its node: while it is off, idle, and with open pages. @module */
import { hostOf } from "../../../mod/base/address.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { goFirst } from "../../../mod/host/ffi/priority.ts";
import { addLogin, certificateOf, PASSWORD } from "../../../tests/support/console.ts";
import { LocalCluster, type LocalNode, pause } from "../../../tests/support/local_cluster.ts";
import { residentMiB, spentBy } from "../commits.ts";
import { measure } from "../load.ts";
import { percentile, row } from "../machine_limits.ts";
import { plainFiles } from "../rest_files.ts";
import type { Pages } from "./pages_main.ts";

const PAGES = 20;
const RESOURCES = 50;
/** The phases alternate, so that other work on the host affects them alike. */
const ROUNDS = 4;
const PHASE_SECONDS = 10;
const PROFILE = "fast";
/** The time between two heartbeats may grow by this factor, at its 99th percentile. */
const RATIO_MAX = 1.1;
const PROCESS = "console-server";
const LOOKS_MAX = 600;

/** What the rounds of one phase add up to. */
class Phase {
  readonly gaps: number[] = [];
  /** How late a timer of this process is; that much is the host's doing. */
  readonly timer: number[] = [];
  daemonMs = 0;
  consoleMs = 0;
  seconds = 0;
  processes = 0;
  memory = 0;

  async add(cluster: LocalCluster, work: () => Promise<unknown>): Promise<void> {
    const node = cluster.node(0);
    const pids = node.pids(PROCESS);
    const spent = () => [[node.pid], pids].map((all) => sum(all.map((pid) => spentBy(pid).cpuMs)));
    const [began, [daemonBefore = 0, consoleBefore = 0]] = [performance.now(), spent()];
    const { beats, timer } = await measure(node, cluster.node(1), work());
    const [daemonAfter = 0, consoleAfter = 0] = spent();
    this.gaps.push(...beats.map((late) => timingOf(PROFILE).beatMs + late));
    this.timer.push(...timer);
    this.daemonMs += daemonAfter - daemonBefore;
    this.consoleMs += consoleAfter - consoleBefore;
    this.seconds += (performance.now() - began) / 1000;
    this.processes = Math.max(this.processes, pids.length);
    this.memory = sum(pids.map(residentMiB));
  }

  get gap(): number {
    return percentile(this.gaps, 0.99);
  }

  print(name: string, off: Phase): void {
    const share = (ms: number) => `${(ms / this.seconds / 10).toFixed(1)} %`;
    const ratio = (this.gap / off.gap).toFixed(2);
    row(`console ${name}: heartbeat interval`, `p99 ${this.gap.toFixed(0)} ms   ${ratio} × off`);
    row(
      `console ${name}: a timer here is late by`,
      `p99 ${percentile(this.timer, 0.99).toFixed(0)} ms`,
    );
    row(`console ${name}: CPU of the daemon`, share(this.daemonMs));
    row(
      `console ${name}: its own process`,
      this.processes === 0
        ? "none"
        : `CPU ${share(this.consoleMs)}   RSS ${this.memory.toFixed(0)} MiB`,
    );
  }
}

/** Throws if the pages delay heartbeats, or if a console that is off has a process. */
export async function benchOpenPages(): Promise<void> {
  // Without a high priority, this process would measure its own delays.
  goFirst();
  const cluster = new LocalCluster({ names: ["nodeA", "nodeB"], disk: false, watchdog: "none" });
  const [off, idle, busy] = [new Phase(), new Phase(), new Phase()];
  const rest = () => pause(PHASE_SECONDS * 1000);
  try {
    await cluster.form(PROFILE);
    const node = cluster.node(0);
    await startResources(node);
    await addLogin(node, "victor", "view");
    for (let round = 0; round < ROUNDS; round++) {
      await off.add(cluster, rest);
      const pages = await enable(node);
      await idle.add(cluster, rest);
      await busy.add(cluster, await open(pages));
      await node.api("DELETE", "/v1/console");
      await node.until("the console has ended", () => {
        return cluster.nodes.every((each) => each.pids(PROCESS).length === 0);
      });
    }
  } finally {
    await cluster.close();
  }
  off.print("off", off);
  idle.print("on", off);
  busy.print(`with ${PAGES} pages`, off);
  if (off.processes > 0) throw new Error("The console has a process while it is off");
  if (busy.gap > RATIO_MAX * off.gap) throw new Error("Open pages delay heartbeats");
}

async function startResources(node: LocalNode): Promise<void> {
  for (const [path, body] of Object.entries(plainFiles(RESOURCES))) {
    await node.api("PUT", `/v1/config/${path}`, { body, headers: { "If-None-Match": "*" } });
  }
  await node.until("all have started", ({ resources }) => {
    return resources.filter(({ state }) => state === "started").length === RESOURCES;
  }, 120_000);
}

/** Turns the console on, and logs in as a viewer, whose answers take the most work. */
async function enable(node: LocalNode): Promise<Pages> {
  // The node listens behind its cable, at another address than the cluster knows.
  const host = hostOf(JSON.parse(Deno.readTextFileSync(node.settings)).bind.peer);
  await node.api("PUT", "/v1/console", { body: JSON.stringify({ listen: "peer", names: [host] }) });
  const [url, certificate] = [`https://${host}:8845`, await certificateOf(node)];
  using client = Deno.createHttpClient({ caCerts: [certificate] });
  const body = JSON.stringify({ name: "victor", password: PASSWORD });
  for (let look = 0; look < LOOKS_MAX; look++) {
    await pause(100);
    const response = await fetch(`${url}/session`, { method: "POST", body, client }).catch(() =>
      null
    );
    if (response === null) continue;
    const { token } = await response.json();
    return { url, certificate, token, count: PAGES, seconds: PHASE_SECONDS };
  }
  throw new Error(`The console does not answer:\n${node.log()}`);
}

/**
 * Returns once the pages are polling. Starting their process blocks this one, which would be
 * mistaken for a late heartbeat.
 */
async function open(pages: Pages): Promise<() => Promise<void>> {
  const main = new URL("./pages_main.ts", import.meta.url).pathname;
  const args = ["run", "-A", "--no-check", main, JSON.stringify(pages)];
  const child = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
  const output = child.stdout.getReader();
  await output.read();
  return async () => {
    const { success } = await child.status;
    await output.cancel();
    if (!success) throw new Error("The pages have failed");
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0);
}
