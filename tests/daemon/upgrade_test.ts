/** A cluster of the released version is upgraded node by node under write load, and one node is rolled back. */
import assert from "node:assert/strict";
import { promised } from "../support/promised.ts";
import manifest from "../../deno.json" with { type: "json" };
import { executable } from "../support/pentad_command.ts";
import { sshHostsMissing } from "../support/ssh_hosts.ts";
import { pause } from "../support/local_cluster.ts";
import { build, nextVersion, releasedVersion } from "./built.ts";
import { PATIENCE_MS, PENTAD, ServedMachines } from "./served_world.ts";

const NAMES = ["nodeA", "nodeB", "nodeC"];
const NEXT = "99.0.0";
/** How many writes must be acknowledged in each phase, regardless of restarts. */
const WRITES = 20;

const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  an upgrade of a running cluster: ${missing}`);

/** Clients that write one new file after another, through any node that accepts it. */
class Load {
  /** The acknowledged writes. */
  readonly done = new Map<string, string>();
  readonly #machines: ServedMachines;
  readonly #running: Promise<void>[];
  #stopped = false;

  constructor(machines: ServedMachines, clients: number) {
    this.#machines = machines;
    this.#running = Array.from({ length: clients }, (_, client) => this.#write(client));
  }

  /** Waits for `count` more acknowledged writes. */
  async more(count: number): Promise<void> {
    for (const wanted = this.done.size + count; this.done.size < wanted;) await pause(20);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  async #write(client: number): Promise<void> {
    for (let at = 0; !this.#stopped; at++) {
      const [path, body] = [`load/c${client}-${at}`, `${client} ${at}`];
      const headers = { "If-None-Match": "*" };
      const answer = await this.#machines.api(
        (client + at) % NAMES.length,
        "PUT",
        `/v1/config/${path}`,
        {
          body,
          headers,
        },
      );
      if (answer?.status === 201) this.done.set(path, body);
      else await pause(20);
    }
  }
}

Deno.test(
  "a rolling upgrade loses no acknowledged write, and leaves running resources untouched",
  { ignore: missing !== null },
  async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-upgrade-" });
    try {
      const file = await releasedVersion(folder) ?? executable() ??
        await build(`${folder}/first/pentad`);
      const next = await nextVersion(folder, NEXT);
      const machines = await ServedMachines.make(NAMES, file);
      try {
        await form(machines);
        await upgradeAll(machines, next);
      } finally {
        await machines.close();
      }
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
);

async function form(machines: ServedMachines): Promise<void> {
  // The profile that administrators use: a restart within six seconds does not count as a node
  // failure.
  await machines.must(0, PENTAD, "init", "prod", "--profile", "standard");
  for (const at of [1, 2]) {
    const ticket = await machines.must(0, PENTAD, "join", "ticket", "new");
    await machines.must(at, PENTAD, "join", "--ticket", ticket);
  }
  for (const at of NAMES.keys()) await whole(machines, at);
  assert.equal((await machines.api(0, "PUT", "/v1/config/load?type=directory"))?.status, 201);
  for (const name of NAMES) {
    const command = ["--command", "sleep 100000", "--wait", "60"];
    await machines.must(0, PENTAD, "ha", "add", `exec:of-${name}`, ...command);
  }
}

/** Waits until all nodes are online and vote, and all resources run. */
async function whole(machines: ServedMachines, at: number) {
  return await machines.until(
    at,
    "all is well",
    ({ quorate, config, nodes, resources }) =>
      quorate && config.writable && nodes.length === NAMES.length &&
      nodes.every(({ state, role }) => state === "online" && role === "voter") &&
      resources.every(({ state }) => state === "started"),
  );
}

/** The node of each resource, and where its processes really run. */
async function whatRuns(machines: ServedMachines): Promise<string[]> {
  const { resources } = await whole(machines, 0);
  const pids = NAMES.flatMap((name, at) =>
    machines.hosts.pids(at).filter((pid) => commandOf(pid) === "sleep 100000")
      .map((pid) => `${pid} on ${name}`)
  );
  return [...resources.map(({ id, node }) => `${id} on ${node}`), ...pids].sort();
}

function commandOf(pid: number): string {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/cmdline`).split("\0").join(" ").trim();
  } catch {
    return "";
  }
}

async function versionAt(machines: ServedMachines, at: number): Promise<string> {
  const { version } = JSON.parse(await machines.must(at, PENTAD, "version", "--json"));
  return version;
}

/** The nodes write too, so their replicas are comparable only while all are at the same index. */
async function checksumsAtOneIndex(machines: ServedMachines): Promise<string[]> {
  for (const end = performance.now() + PATIENCE_MS;; await pause(50)) {
    const all = await Promise.all(NAMES.keys().map((at) => whole(machines, at)));
    const indexes = new Set(all.map(({ config }) => config.index));
    if (indexes.size === 1) return all.map(({ config }) => config.crc32);
    assert.ok(performance.now() < end, `the nodes stay at the indexes ${[...indexes]}`);
  }
}

async function upgradeAll(machines: ServedMachines, next: string): Promise<void> {
  let before = await whatRuns(machines);
  // A starting process is briefly a shell, and then briefly has no command line.
  while (before.length < 2 * NAMES.length) before = await whatRuns(machines);
  const load = new Load(machines, 3);
  try {
    await load.more(WRITES);
    const change = async (at: number, version: string, ...words: readonly string[]) => {
      const [old, from] = [await machines.daemon(at), await versionAt(machines, at)];
      const told = await machines.run(at, PENTAD, "--wait", "60", ...words);
      assert.equal(told.code, 0, told.err);
      assert.notEqual(await machines.daemon(at), old);
      assert.equal(await versionAt(machines, at), version);
      const previous = await machines.must(at, "readlink", "/opt/pentad/previous");
      assert.equal(previous, `/opt/pentad/${from}/pentad`);
      for (const each of NAMES.keys()) await whole(machines, each);
      await load.more(WRITES);
      assert.deepEqual(await whatRuns(machines), before);
    };
    for (const at of NAMES.keys()) await change(at, NEXT, "upgrade", next);
    await change(1, manifest.version, "rollback");
  } finally {
    await load.stop();
  }
  for (const at of NAMES.keys()) {
    assert.equal((await machines.api(at, "GET", "/v1/config?read=quorum"))?.status, 200);
  }
  assert.equal(new Set(await checksumsAtOneIndex(machines)).size, 1);
  for (const at of NAMES.keys()) {
    for (const [path, body] of load.done) {
      const found = await machines.api(at, "GET", `/v1/config/${path}`);
      promised(found?.text === body, `${path}, which was acknowledged, is on ${NAMES[at]}`);
    }
  }
  assert.ok(load.done.size >= WRITES * (NAMES.length + 2));
}
