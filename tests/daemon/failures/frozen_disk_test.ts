/** A node whose state disk accepts no writes, and a service that fills the run directory. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";
import { isSkipped } from "../../support/skip.ts";
import { loopMissing, SmallDisk } from "../../support/small_disk.ts";

const SERVICE = `sleep ${200_000 + Deno.pid}`;

/** The processes of the service on a node. */
function serviceOn(node: LocalNode): number[] {
  return node.pids(SERVICE.split(" ")[1]);
}

/** The revision of the witness that a node has saved. */
function savedRevision(state: string): number {
  const [file] = [...Deno.readDirSync(`${state}/witnesses`)].filter(({ name }) => !/\./.test(name));
  return Number(Deno.readTextFileSync(`${state}/witnesses/${file?.name}`));
}

async function statusOf(node: LocalNode): Promise<StatusDocument> {
  return await node.status() ?? assert.fail(`${node.name} does not answer:\n${node.log()}`);
}

/** True if both nodes reach the witness, and no trace of its absence is left. */
function isWitnessed({ witness, ha }: StatusDocument): boolean {
  return witness?.reached_by.length === 2 && !ha.unwitnessed && (ha.sole_owners ?? []).length === 0;
}

/**
 * Waits until `node` has renewed its lease `count` more times. It must hold the lease throughout, and
 * `peer` must hear it.
 */
async function renewals(node: LocalNode, peer: LocalNode, count: number): Promise<void> {
  for (let [seen, before] = [0, Infinity]; seen < count; await pause(100)) {
    const [{ guard }, { nodes }] = await Promise.all([statusOf(node), statusOf(peer)]);
    assert.equal(guard.state, "held");
    assert.equal(nodes.find(({ name }) => name === node.name)?.state, "online");
    if (guard.margin_ms > before) seen++;
    before = guard.margin_ms;
  }
}

Deno.test({
  name: "a node whose state disk is frozen keeps its lease and its service, unless that fails",
  ignore: isSkipped("a frozen state disk", loopMissing()),
  async fn() {
    await using stack = new AsyncDisposableStack();
    const server = stack.adopt(new ServerWorld(), (each) => each.close());
    const options = { names: ["nodeA", "nodeB"], disk: false, watchdog: "process" } as const;
    const cluster = stack.adopt(new LocalCluster(options), (each) => each.close());
    const [node, peer] = [cluster.node(0), cluster.node(1)];
    const disk = stack.use(await SmallDisk.ext4(`${node.folder}/state`, 512));
    await cluster.form("standard");
    await node.run("storage", "witness", "set", server.ticket());
    const rule = ["node-affinity", "home", "--resources", "exec:web", "--nodes", node.name];
    const script = `${cluster.folder}/service`;
    const broken = `${cluster.folder}/broken-`;
    Deno.writeTextFileSync(script, `[ ! -e ${broken}$PENTAD_NODE_NAME ] && exec ${SERVICE}`);
    // Each check forks the daemon, which waits for any thread that is writing to a mapped file.
    const checked = ["--monitor", "true", "--monitor-interval", "1", "--state", "stopped"];
    await node.run("ha", "add", "exec:web", "--command", `sh ${script}`, ...checked);
    await node.run("ha", "rules", "add", ...rule);
    await node.run("ha", "start", "exec:web", "--wait", "60");
    await node.until("the witness votes", ({ votes }) => votes.expected === 3);
    const before = serviceOn(node);
    assert.equal(before.length, 1);
    const mapped = Deno.readTextFileSync(`/proc/${node.pid}/maps`).split("\n");
    assert.deepEqual(mapped.filter((line) => line.includes(disk.path)), []);

    await disk.freeze();
    const saved = savedRevision(disk.path);
    // A witness saves its volume when it stops, so the node finds a newer revision when it connects
    // again. A backup and a change of the configuration write to the same disk.
    await server.restart();
    const backup = node.cli("config", "backup");
    const change = peer.cli("config", "set", "note", "written meanwhile");
    await node.until("it names the disk", (status) => status.state_disk_wait_ms !== undefined);
    await renewals(node, peer, 5);
    const { code, stdout } = await node.cli("status");
    assert.equal(code, 3);
    assert.match(stdout.replace(/\s+/g, " "), /state directory ".*nodeA\/state" has not responded/);
    assert.equal(savedRevision(disk.path), saved);
    const revision = savedRevision(`${peer.folder}/state`);
    assert.ok(revision > saved, "the witness had a new revision to save");

    await disk.thaw();
    // Whether these two have outlasted the freeze depends on their timeouts.
    await Promise.all([backup, change]);
    await node.run("config", "backup");
    await node.until(
      "it has saved the revision",
      (status) => status.state_disk_wait_ms === undefined && savedRevision(disk.path) >= revision,
    );
    assert.deepEqual(serviceOn(node), before);
    assert.doesNotMatch(await node.run("events"), /bug: /);

    // The freeze has cut the node off from the witness. Nothing is taken over from a sole owner.
    await Promise.all([node, peer].map((each) => each.until("it is whole", isWitnessed, 120_000)));

    // The service fails, and the decision to move it needs the frozen disk.
    await disk.freeze();
    Deno.writeTextFileSync(`${broken}${node.name}`, "");
    for (const pid of before) Deno.kill(pid, "SIGKILL");
    await node.until("it makes way", ({ failed }) => failed === "node.disk-hung", 180_000);
    await peer.until("it takes over", () => serviceOn(peer).length === 1, 180_000);
    await disk.thaw();
    await node.until("it is back", ({ failed, config }) => failed === null && config.writable);
  },
});

Deno.test({
  name: "a burst of output that fills the run directory is dropped between checks, with a warning",
  ignore: isSkipped("a full run directory", Deno.uid() === 0 ? null : "not root"),
  async fn() {
    await using stack = new AsyncDisposableStack();
    const options = { names: ["solo"], disk: false, watchdog: "process" } as const;
    const cluster = stack.adopt(new LocalCluster(options), (each) => each.close());
    const solo = cluster.node(0);
    const run = stack.use(await SmallDisk.inMemory(`${solo.folder}/run`, 16));
    stack.defer(() => solo.powerCut().catch(() => {}));
    await cluster.form("standard");
    const script = `${solo.folder}/noisy`;
    const wait = `until [ -e ${script}.go ]; do sleep 0.1; done`;
    Deno.writeTextFileSync(script, `${wait}; yes 'too many files' | head -c 40M; exec ${SERVICE}`);
    const rarely = ["--monitor-interval", "3600"];
    await solo.run(
      "ha",
      "add",
      "exec:noisy",
      "--command",
      `sh ${script}`,
      ...rarely,
      "--wait",
      "60",
    );
    Deno.writeTextFileSync(`${script}.go`, "");
    const log = `${run.path}/logs/exec:noisy.log`;
    await solo.until(
      "the log is short again",
      ({ log_flood }) => log_flood?.id === "exec:noisy" && Deno.statSync(log).size < 2 * 1024 ** 2,
    );
    assert.match(Deno.readTextFileSync(`${log}.1`), /too many files\n/);
    const { code, stdout } = await solo.cli("status");
    assert.equal(code, 3);
    assert.match(stdout.replace(/\s+/g, " "), /exec:noisy printed [\d.]+ MiB within seconds/);
    assert.match(await solo.run("events"), /exec:noisy printed/);
  },
});
