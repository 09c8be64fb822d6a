/** What an administrator sees when the disk of a daemon's state directory is full. */
import assert from "node:assert/strict";
import { type ProfileName, timingOf } from "../../../mod/base/timing.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { MISSING, mounted } from "../files/mount_world.ts";
import { put } from "../formed.ts";

/** Identifies the process of these tests. */
const SLEEP_SECONDS = 100_000 + Deno.pid;

/**
 * The size of the disk. Without its filler, it must have room for a restart, although each
 * {@link untilOut} makes the node's own files grow by up to 20 MiB.
 */
const MEGABYTES = 96;

const ROOT = Deno.uid() === 0;
if (!ROOT) console.log("skipped: daemons on a full disk: not root");

/** Runs a test on a cluster whose first node has its state directory on a small disk. */
function onSmallDisk(
  body: (cluster: LocalCluster, solo: LocalNode, state: string) => Promise<void>,
  { names = ["solo"], mount = false }: {
    readonly names?: readonly string[];
    readonly mount?: boolean;
  } = {},
): () => Promise<void> {
  return async () => {
    const options = { names, disk: false, watchdog: "process", mount } as const;
    const cluster = new LocalCluster(options);
    const solo = cluster.node(0);
    const state = `${solo.folder}/state`;
    Deno.mkdirSync(state);
    await new Deno.Command("mount", {
      args: ["-t", "tmpfs", "-o", `size=${MEGABYTES}m,mode=0700`, "none", state],
    })
      .output();
    try {
      await body(cluster, solo, state);
    } finally {
      await solo.powerCut();
      await new Deno.Command("umount", { args: [state] }).output();
      await cluster.close();
    }
  };
}

Deno.test({
  name: "on a full disk a single node keeps its resources, refuses writes and serves reads",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, solo, state) => {
    const command = await formed(cluster, solo, "standard");
    assert.equal((await put(solo, "a", "one")).status, 201);
    const before = solo.pids(`${SLEEP_SECONDS}`);
    const out = await useUpReserve(solo, state);
    assert.deepEqual([out.failed, out.guard.state, out.config.writable], [null, "held", false]);
    assert.match(await solo.run("ha", "log", "exec:web"), /events on solo:[^]*exec-web started/);
    const refused = await put(solo, "c", "x");
    assert.equal(refused.status, 507);
    const { code, why } = await refused.json();
    assert.equal(code, "node.disk-full");
    assert.ok(why.includes(state), why);
    assert.ok((await solo.cli("status")).stdout.includes(`the state directory is "${state}"`));
    assert.equal(await (await solo.api("GET", "/v1/config/a")).text(), "one");
    // There is space again: the daemon stores what has waited, and continues.
    const { pid } = solo;
    Deno.removeSync(`${state}/filler`);
    await solo.until("it works", ({ config, resources: [web] }) => (
      config.writable && web?.state === "started"
    ));
    assert.equal(solo.pid, pid);
    assert.deepEqual(solo.pids(`${SLEEP_SECONDS}`), before);
    assert.equal(await (await solo.api("GET", "/v1/config/a")).text(), "one");
    // An orderly stop on a full disk is not mistaken for a crash.
    await useUpReserve(solo, state);
    await solo.stop();
    assert.equal(await runs(command), false);
    Deno.removeSync(`${state}/filler`);
    await solo.start();
    const { death } = await solo.until("it works again", ({ config }) => config.writable);
    assert.equal(death, undefined);
  }),
});

Deno.test({
  name: "on a full disk the tree stays mounted and readable, and writes fail immediately",
  ignore: !ROOT || MISSING !== null,
  fn: onSmallDisk(async (cluster, solo, state) => {
    await cluster.form();
    await mounted(solo);
    const file = `${solo.mount}/a`;
    await Deno.writeTextFile(file, "one");
    const { mount } = await untilOut(solo, state);
    assert.equal(mount.state, "mounted");
    assert.equal(await Deno.readTextFile(file), "one");
    assert.ok((await Array.fromAsync(Deno.readDir(solo.mount))).some(({ name }) => name === "a"));
    for (const path of [file, `${solo.mount}/new`]) {
      await assert.rejects(Deno.writeTextFile(path, "x"), /Read-only file system/);
    }
    await assert.rejects(Deno.mkdir(`${solo.mount}/folder`), /Read-only file system/);
    // If it is unmounted, the daemon mounts it again, as on a healthy node.
    await new Deno.Command("umount", { args: [solo.mount] }).output();
    await solo.until("the loss is noticed", (status) => status.mount.state === "failed");
    await mounted(solo);
    assert.equal(await Deno.readTextFile(file), "one");
    Deno.removeSync(`${state}/filler`);
    await solo.until("it works", (status) => (
      status.config.writable && status.mount.state === "mounted"
    ));
    await Deno.writeTextFile(file, "two");
    assert.equal(await (await solo.api("GET", "/v1/config/a")).text(), "two");
  }, { mount: true }),
});

Deno.test({
  name: "repeatedly writing large files does not fill the disk",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, solo) => {
    await cluster.form("standard");
    const file = "x".repeat(900_000);
    for (let at = 0; at < 150; at++) {
      const headers = { [at === 0 ? "If-None-Match" : "If-Match"]: "*" };
      const { ok, status } = await solo.api("PUT", "/v1/config/report", { body: file, headers });
      // A write that a busy disk delays has an unknown outcome, which is not tested here.
      assert.ok(ok || status === 504, `write ${at}: ${status}`);
    }
    const { failed, config: { free_bytes } } = await solo.until("it answers", () => true);
    assert.equal(failed, null);
    // The write-ahead log uses part of the reserve until its next checkpoint.
    assert.ok((free_bytes ?? 0) > 2e6, `${free_bytes} bytes are left`);
  }),
});

Deno.test({
  name: "a pair lives on its reserve, and yields only once the standby is ready",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, full, state) => {
    await using stack = new AsyncDisposableStack();
    const server = stack.adopt(new ServerWorld(), (each) => each.close());
    const other = cluster.node(1);
    await formed(cluster, full, "standard");
    await full.run("storage", "witness", "set", server.ticket());
    await full.run("ha", "migrate", "exec:web", "nodeA");
    const isReady = ({ resources: [web] }: StatusDocument) =>
      web?.node === "nodeA" && web.protected === true;
    await full.until("it is protected", isReady);
    const before = full.pids(`${SLEEP_SECONDS}`);

    await other.stop();
    fill(`${state}/filler`);
    const runaway = stack.adopt(setInterval(() => fill(`${state}/filler`), 20), clearInterval);
    await full.until("it is alone", ({ nodes }) => nodes[1]?.state === "down");
    await other.start();
    await full.until("the standby is ready again", isReady);
    assert.equal((await put(other, "a", "one")).status, 201);
    assert.deepEqual(full.pids(`${SLEEP_SECONDS}`), before);

    await untilOut(full, state);
    clearInterval(runaway);
    await other.until("it takes over", ({ resources: [web] }) => (
      web?.state === "started" && web.node === "nodeB"
    ));
  }, { names: ["nodeA", "nodeB"] }),
});

Deno.test({
  name: "three nodes: the others name the full disk, and take over as soon as all has ended there",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, full, state) => {
    // With `fast`, waiting would prove the node dead almost as soon as its own report does.
    await formed(cluster, full, "standard");
    const other = cluster.node(1);
    await other.until("little space is told", ({ low_space = [] }) => low_space[0] === "nodeA");
    await full.run("ha", "migrate", "exec:web", "nodeA");
    await other.until("it runs on nodeA", ({ resources: [web] }) => (
      web?.state === "started" && web.node === "nodeA"
    ));

    const out = await untilOut(full, state);
    const bitten = performance.now() + 2 * timingOf("standard").watchdogMs;
    assert.deepEqual([out.quorate, out.guard.state, out.nodes[0]?.state], [
      false,
      "lapsed",
      "failed",
    ]);
    await full.until("all has ended", ({ resources: [web] }) => web?.node === null);
    const ended = /exec:web\s.*ended on this node: cannot write the database: its disk is full/;
    assert.match(await full.run("ha", "list"), ended);
    assert.match(await full.run("ha", "log", "exec:web"), ended);
    assert.match((await full.cli("status")).stdout, /other nodes will take them over/);

    await other.until("it is missed", ({ nodes: [first] }) => first?.state === "down");
    const { stdout } = await other.cli("status");
    assert.match(stdout, /nodeA has failed: cannot write the database: its disk is full/);
    assert.match(stdout, /last incident: .* nodeA: Cannot write the database: its disk is full/);
    await other.until("it is taken over", ({ resources: [web] }) => (
      web?.state === "started" && web.node !== "nodeA"
    ));
    assert.match(
      await other.run("ha", "log", "exec:web"),
      /nodeA reported that it is no longer running anything/,
    );

    // Nothing resets the watchdog any more: if it were still armed, it would have fired by then.
    await full.until("the watchdog's time is over", () => performance.now() > bitten);
    Deno.removeSync(`${state}/filler`);
    await other.until("it is back", ({ nodes: [first] }) => (
      first?.state === "online" && first.failed === undefined
    ));
  }, { names: ["nodeA", "nodeB", "nodeC"] }),
});

Deno.test({
  name: "a node starts on a full disk; without its reserve, it reports that and waits for space",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, solo, state) => {
    await cluster.form();
    assert.equal((await put(solo, "a", "one")).status, 201);
    await solo.stop();
    fill(`${state}/filler`);
    await solo.start();
    await solo.until("it works on its reserve", ({ config }) => config.writable);
    assert.equal((await put(solo, "b", "two")).status, 201);
    await solo.stop();
    Deno.removeSync(`${state}/config.db-wal.spare`);
    fill(`${state}/filler`);
    await solo.start();
    const { cluster: named, config } = await solo.until(
      "it says so",
      ({ failed }) => failed === "node.disk-full",
    );
    assert.deepEqual([named?.name, config.writable], ["local", false]);
    const { stdout } = await solo.cli("status");
    assert.match(stdout, /! node\.disk-full .* fix: free up space/);
    assert.ok(stdout.includes(`the state directory is "${state}"`), stdout);
    const checked = await solo.cli("check", "--settings", solo.settings);
    assert.match(checked.stdout, /daemon\t.*disk is full.*see pentad status/);
    assert.match(await (await solo.api("GET", "/v1/config/a")).text(), /node\.disk-full/);
    const { pid } = solo;
    Deno.removeSync(`${state}/filler`);
    await solo.until("it works", ({ config }) => config.writable);
    assert.equal(solo.pid, pid);
    assert.equal(await (await solo.api("GET", "/v1/config/a")).text(), "one");
    // A daemon that is waiting for space can be stopped.
    await solo.stop();
    Deno.removeSync(`${state}/config.db-wal.spare`);
    fill(`${state}/filler`);
    await solo.start();
    await solo.until("it waits", ({ failed }) => failed === "node.disk-full");
    await solo.stop();
  }),
});

Deno.test({
  name: "with HA disarmed a full disk stops nothing, and the node reports what may still run",
  ignore: !ROOT,
  fn: onSmallDisk(async (cluster, solo, state) => {
    const command = await formed(cluster, solo, "fast");
    await solo.run("ha", "disarm", "--wait", "30");
    const { resources: [web], nodes: [self] } = await untilOut(solo, state);
    assert.deepEqual([web?.state, web?.node, self?.resources], ["unknown", "solo", ["exec:web"]]);
    assert.match(web?.reason ?? "", /may still be running here/);
    assert.equal(await runs(command), true);
    Deno.removeSync(`${state}/filler`);
    await solo.until("it works", ({ config }) => config.writable);
    assert.equal(await runs(command), true);
    await untilOut(solo, state);
    await solo.stop();
    assert.match(solo.log(), /stopped; the resources on this node keep running/);
    assert.equal(await runs(command), true);
  }),
});

Deno.test({
  name: "a host with a full disk cannot become a member until there is space, and says why",
  ignore: !ROOT,
  fn: onSmallDisk(async (_cluster, solo, state) => {
    await solo.start();
    fill(`${state}/filler`);
    const { code, stderr } = await solo.cli("init", "local", "--profile", "fast");
    assert.equal(code, 1, stderr);
    assert.match(stderr, /node\.disk-full/);
    const backup = `${solo.folder}/backup.db`;
    // The file must begin like a database: pentad would refuse anything else before copying it.
    Deno.writeTextFileSync(backup, "SQLite format 3\0".padEnd(64 * 1024, "x"));
    const restored = await solo.cli("config", "restore", backup, "--yes");
    assert.match(restored.stderr, /node\.disk-full/, "nothing is known of the backup");
    Deno.removeSync(`${state}/filler`);
    await solo.run("init", "local", "--profile", "fast");
    await solo.until("it works", ({ config }) => config.writable);
  }),
});

/** Forms the cluster with one running resource; returns its command line. */
async function formed(
  cluster: LocalCluster,
  solo: LocalNode,
  profile: ProfileName,
): Promise<string> {
  await cluster.form(profile);
  const command = `sleep ${SLEEP_SECONDS}`;
  await solo.run("ha", "add", "exec:web", "--command", command, "--wait", "30");
  await untilRunning(command);
  return command;
}

/** A process that has just been started does not have its command line yet. */
function untilRunning(command: string): Promise<void> {
  return until("the resource's process runs", 60, () => runs(command));
}

/** How many times a disk has been filled: each time needs different file names. */
let filled = 0;

/** Fills the disk until the node gives up because of it. */
async function untilOut(solo: LocalNode, state: string): Promise<StatusDocument> {
  await useUpReserve(solo, state);
  return await solo.until("it is out", ({ failed }) => failed === "node.disk-full");
}

/** Fills the disk, and writes until the node can store no more. */
async function useUpReserve(solo: LocalNode, state: string): Promise<StatusDocument> {
  filled++;
  fill(`${state}/filler`);
  const text = "x".repeat(512 * 1024);
  const write = async (name: string) => {
    try {
      return await put(solo, name, text);
    } catch (error) {
      throw new Error(`the daemon is gone:\n${solo.log()}\n${keeperLog(solo)}`, { cause: error });
    }
  };
  for (let at = 0; at < 32; at++) {
    const answer = await write(`b${filled}.${at}`);
    if (answer.ok) continue;
    const why = await answer.text();
    assert.match(why, /node\.disk-full/, "the first write that fails says why");
    assert.doesNotMatch(why, / is unknown; /, "it blames no healthy node");
    break;
  }
  return await solo.until("it says so", (status) => status.state_disk_fault === "node.disk-full");
}

/** What the keeper killed, and why; empty if it killed nothing. */
function keeperLog({ folder }: LocalNode): string {
  try {
    return Deno.readTextFileSync(runPaths(`${folder}/run`).keeperLog);
  } catch {
    return "";
  }
}

/** Whether a process has this command line. */
async function runs(command: string): Promise<boolean> {
  const { success } = await new Deno.Command("pgrep", { args: ["-xf", command] }).output();
  return success;
}

function fill(path: string): void {
  const file = Deno.openSync(path, { create: true, append: true });
  const block = new Uint8Array(4096);
  try {
    for (;;) file.writeSync(block);
  } catch {
    // The disk is full.
  } finally {
    file.close();
  }
}
