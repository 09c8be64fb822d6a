/**
 * What snapshots cost a whole server, with real DRBD and dm-thin in the default place: its commits, the
 * longest delay of a write, and the time of a whole restore.
 *
 * @module
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { formatBytes } from "../../../mod/base/size.ts";
import { releaseMissing } from "../../../tests/daemon/built.ts";
import type { BootedSite } from "../../../tests/lab/booted/site.ts";
import { programsMissing } from "../../../tests/support/skip.ts";
import { buildPackage } from "../../../tests/twin/packages.ts";
import { labMissing } from "../../lab/missing.ts";
import { must, ran } from "../../lab/shell.ts";
import { percentile, row } from "../machine_limits.ts";
import { buildClient, buildWriter, commit, countRequests } from "./pgbench.ts";
import {
  makeReleasedSite,
  measureData,
  protectServers,
  type Server,
  type Servers,
} from "./snapshot_site.ts";
import { compareRates, findQuartiles, measureInTurns } from "./turns.ts";

const KEPT = 31;
const CLIENTS = [1, 8];
const ROUNDS = { commits: 15, dirty: 3, restores: 3 } as const;
/** The host has 1 GiB of memory, and begins to write dirty pages out at about this amount. */
const DIRTY_MIB = 64;
const GROWTH = 10;
/** A client that commits as fast as it can would starve everything else on the only core of its host. */
const COMMITS_PER_S = 50;
const RELEASED = `a server of ${FIFTH_RELEASE.version} without snapshots`;

export async function benchSnapshots(): Promise<void> {
  const missing = labMissing() ?? programsMissing("pgbench") ?? releaseMissing(FIFTH_RELEASE);
  if (missing !== null) return row("snapshots", `not measured: ${missing}`);

  await using cleanup = new AsyncDisposableStack();
  const work = Deno.makeTempDirSync({ prefix: "pentad-bench-" });
  cleanup.defer(() => Deno.remove(work, { recursive: true }));
  const deb = await buildPackage(work);
  const site = await makeReleasedSite(work);
  cleanup.defer(() => site.lab.close());
  cleanup.defer(() => site.hangUp());

  const announce = (done: string) => row(done, `after ${(performance.now() / 1000).toFixed(0)} s`);
  const servers = await protectServers(site, deb, announce);
  await measureSnapshots(site, servers);
  announce("all is measured");
}

export async function measureSnapshots(site: BootedSite, servers: Servers): Promise<void> {
  const { withSnapshots: server } = servers;
  await measureDelays(site, server);
  await compareCommits(site, servers);
  await measureDirtyDelays(site, servers);

  await compareRestores(site, server);
  const added = (GROWTH - 1) * await measureData(server.source);
  await server.source.run(`dd if=/dev/zero of=/srv/data bs=4M count=${added} iflag=count_bytes \\
    oflag=direct conv=fsync status=none`);
  await compareRestores(site, server);
}

/** Returns the snapshot's ID. */
async function takeSnapshot(site: BootedSite, { source }: Server): Promise<number> {
  const path = `/v1/services/${source.name}/snapshots`;
  return (await site.nodes.nodeA.ask("POST", path, {}, 120)).id;
}

/** Takes the snapshots that the later measurements keep, each under writes. */
async function measureDelays(site: BootedSite, server: Server): Promise<void> {
  const delays = [];
  for (let count = 0; count < KEPT; count++) {
    delays.push(await findLongestCommit(site, server, () => takeSnapshot(site, server)));
  }
  row("longest commit across a snapshot", formatSeconds(delays));

  const { count } = await site.nodes.nodeA.ask(
    "GET",
    `/v1/services/${server.source.name}/snapshots`,
  );
  assert.ok(count >= KEPT, `only ${count} snapshots are kept`);
}

async function compareCommits(site: BootedSite, servers: Servers): Promise<void> {
  const { withSnapshots: { database: own }, released: { database: reference } } = servers;
  await countRequests(site, "a server with snapshots", own);
  await countRequests(site, RELEASED, reference);

  for (const clients of CLIENTS) {
    const ratio = await compareRates(
      () => commit(site, own, { clients }),
      () => commit(site, reference, { clients }),
      ROUNDS.commits,
    );
    row(`commits with ${KEPT} snapshots, ${clients} at a time`, `${ratio} of ${RELEASED}`);
  }
}

/** Without snapshots, the kernel has to write those pages too, so `sync` is the reference. */
async function measureDirtyDelays(site: BootedSite, servers: Servers): Promise<void> {
  const { withSnapshots, released } = servers;
  const measure = (server: Server, flush: () => Promise<unknown>) => async () => {
    await server.source.run(`dd if=/dev/zero of=/srv/dirty bs=1M count=${DIRTY_MIB} status=none`);
    const seconds = await findLongestCommit(site, server, flush);
    await server.source.run("rm /srv/dirty; sync -f /");
    return seconds;
  };
  const [own = [], reference = []] = await measureInTurns([
    measure(withSnapshots, () => takeSnapshot(site, withSnapshots)),
    measure(released, () => released.source.run("sync -f /")),
  ], ROUNDS.dirty);

  row(`the same, with ${DIRTY_MIB} MiB of dirty pages`, formatSeconds(own));
  row(`across sync in ${RELEASED}`, formatSeconds(reference));
}

/** Each time runs from the command until the database answers again. */
async function compareRestores(site: BootedSite, server: Server): Promise<void> {
  const { source: { name }, database } = server;
  const count = buildClient(site, database, ["psql", "-XAtc", "SELECT count(*) FROM written"]);
  const measure = async (command: string) => {
    const { resources } = await site.heal();
    const isOnA = resources.some(({ id, node }) => id === `server:${name}` && node === "nodeA");
    const began = performance.now();
    await site.run(isOnA ? "nodeA" : "nodeB", command);
    await site.until("the database answers", async () => (await ran(count)).code === 0);
    return (performance.now() - began) / 1000;
  };

  const restore = async () => {
    const [rows, id] = [await must(...count), await takeSnapshot(site, server)];
    await commit(site, database);
    const seconds = await measure(`pentad restore ${name} --to ${id} --yes`);
    assert.equal(await must(...count), rows);
    return seconds;
  };
  const move = async () => {
    await commit(site, database);
    return await measure(`pentad move ${name}`);
  };
  const [moves = [], restores = []] = await measureInTurns([move, restore], ROUNDS.restores);

  const [low, median, high] = findQuartiles(restores, moves);
  const data = formatBytes(await measureData(server.source));
  row(`a whole restore, with ${data} of data`, `${median} × a move (${low} to ${high})`);
  row("", `a restore: ${formatSeconds(restores)}; a move: ${formatSeconds(moves)}`);
}

/** Returns the seconds of the slowest among the commits that one client makes during `work`. */
async function findLongestCommit(
  site: BootedSite,
  { database }: Server,
  work: () => Promise<unknown>,
): Promise<number> {
  const log = `${site.lab.folder}/commits`;
  const options = ["-T600", `--rate=${COMMITS_PER_S}`, "--debug", "--log", `--log-prefix=${log}`];
  const [program = "", ...args] = buildWriter(site, database, options);
  const writer = new Deno.Command(program, { args, stdout: "null", stderr: "piped" }).spawn();
  const hasBegun = Promise.withResolvers<void>();
  const said = writer.stderr.pipeThrough(new TextDecoderStream()).pipeTo(
    new WritableStream({
      write: (text) => void (text.includes("receiving") && hasBegun.resolve()),
    }),
  );

  try {
    await Promise.race([hasBegun.promise, said]);
    await work();
  } finally {
    // pgbench takes this for the end of its time, and completes its log.
    writer.kill("SIGALRM");
  }
  assert.ok((await writer.status).success, "pgbench has failed");

  const lines = Deno.readTextFileSync(`${log}.${writer.pid}`).trim().split("\n");
  return percentile(lines.map((line) => Number(line.split(" ")[2])), 1) / 1e6;
}

function formatSeconds(times: readonly number[]): string {
  const [median, worst] = [0.5, 1].map((at) => percentile(times, at).toFixed(2));
  return `median ${median} s, worst ${worst} s of ${times.length}`;
}
