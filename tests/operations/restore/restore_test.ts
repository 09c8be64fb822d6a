/** A restore on played hosts: an accident at every moment, each state of the service, and the refusals. */
import assert from "node:assert/strict";
import { formatWorkerProblem } from "../../../mod/base/shell/worker_problem.ts";
import { diskPath } from "../../../mod/base/cluster/replicated_disk.ts";
import { DEGRADED } from "../../../mod/base/problem/running_faults.ts";
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import { REPLACED_PREFIX } from "../../../mod/base/snapshots/restore_verbs.ts";
import { PROTECTED_FILE } from "../../../mod/base/tree_paths.ts";
import { RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { parsePlans } from "../../../mod/operations/protect/plan.ts";
import { promised } from "../../support/promised.ts";
import { putDisk } from "../disks/world.ts";
import { setMode } from "../interrupted/manager.ts";
import { type Name, Pair } from "../interrupted/pair.ts";
import { withProtected } from "../interrupted/protect.ts";
import { ServerWorld } from "../protect/server_world.ts";
import { manage } from "../protect/world.ts";
import { PROGRAM, RestoreWorld } from "./world.ts";

const WHOLE = { to: "before-upgrade" };
const FILE = { ...WHOLE, paths: ["/var/www/index.html"] };

class Stage {
  readonly pair = new Pair();
  readonly world = new RestoreWorld(this.pair.node);

  constructor() {
    this.pair.react = () => this.world.manage();
  }

  /** Runs a restore, and returns how it has ended or why it was refused. */
  async restore(input: object, by: Name = "nodeA") {
    const { pair } = this;
    const path = `/v1/services/nginx/restore${"paths" in input ? "-paths" : ""}`;
    const first = await (await pair[by].request("POST", path, input)).json();
    await pair.until(() => openOperations(pair.node).length === 0);
    const last = typeof first.id === "string" ? readOperation(pair.node, first.id) : first;
    const { code, why = first.detail } = last.problem ?? first;
    return {
      status: last.status,
      code,
      why,
      result: last.result,
      plan: last.result?.plan.join("\n"),
    };
  }

  [Symbol.dispose](): void {
    this.pair[Symbol.dispose]();
  }
}

const ACCIDENTS: Readonly<Record<string, (stage: Stage, by: Name) => unknown>> = {
  "the host loses power for good": ({ pair, world }) => pair.kill(world.holder as Name),
  "the service moves": ({ world }) => world.holder = world.holder === "nodeA" ? "nodeB" : "nodeA",
  "somebody starts the service": ({ world }) => world.want("started"),
  "it is cancelled": ({ pair }, by) =>
    pair[by].request("DELETE", `/v1/operations/${openOperations(pair.node)[0]?.id}`),
};

for (const input of [WHOLE, FILE, { ...WHOLE, paths: ["/var/www"] }]) {
  const run = async (accident: string, moment: number) => {
    using stage = new Stage();
    const { pair, world } = stage;
    let moments = 0;
    world.onMoment = pair.onCommitted = (by: string) => {
      if (++moments === moment) ACCIDENTS[accident]?.(stage, by as Name);
      world.manage();
    };

    const { status, why } = await stage.restore(input, "nodeB");
    const where = `${accident} at moment ${moment}: ${status} ${why}`;
    promised(world.wrongs.size === 0, `${where}: ${[...world.wrongs]}`);
    assert.ok(status === "done" || (status === "undone" && accident === "it is cancelled"), where);
    assert.deepEqual(
      [world.state, world.snapshots.length, world.isServing, world.hasStagedFiles],
      status === "done" ? ["good", 3, true, false] : ["bad", 2, true, false],
      where,
    );
    return moments;
  };

  const what = "paths" in input ? input.paths : "the whole service";
  Deno.test(`${what}: it serves the old or the new files after an accident at any moment`, async () => {
    const moments = await run("nothing", 0);
    assert.ok(moments > 8);
    for (let moment = 1; moment <= moments; moment++) {
      await Promise.all(Object.keys(ACCIDENTS).map((accident) => run(accident, moment)));
    }
  });
}

Deno.test("the command in the result undoes a restore at once, from either host", async () => {
  const cases = [[WHOLE, ""], [{ ...WHOLE, paths: ["/var/www/a b"] }, " '/var/www/a b'"]] as const;
  for (const [input, words] of cases) {
    using stage = new Stage();
    const { result } = await stage.restore(input);
    assert.deepEqual(result.undo, { snapshot: 3, command: `pentad restore nginx --to 3${words}` });

    assert.equal((await stage.restore({ ...input, to: "3" }, "nodeB")).status, "done");
    assert.equal(stage.world.state, "bad");
    const staged = stage.world.calls.flatMap(({ verb, request }) =>
      verb === "stage-paths" ? [request.mayRemove] : []
    );
    assert.deepEqual(staged, input === WHOLE ? [] : [false, true]);
  }
});

Deno.test("a plan names the snapshot, the time zone and the loss, and changes nothing", async () => {
  using stage = new Stage();
  const input = { ...WHOLE, plan_only: true, time_zone: "Asia/Tokyo" };
  const { plan } = await stage.restore(input, "nodeB");
  assert.match(
    plan,
    /^nginx returns to snapshot 2 \("before-upgrade"\) of .* \(Asia\/Tokyo\), taken 1 m/,
  );
  assert.match(plan, /loses everything.*stops and starts/s);
  assert.deepEqual(stage.world.calls, []);
});

Deno.test("a plan speaks of a backup only while one runs", async () => {
  using stage = new Stage();
  const { node, snapshots } = stage.world;
  const readPlan = async () => (await stage.restore({ ...WHOLE, plan_only: true })).plan;
  // A backup that was cut off leaves its snapshot until the next one.
  snapshots.push({ id: 9, takenAt: Date.now(), origin: "backup", name: null });
  assert.doesNotMatch(await readPlan(), /backup/);

  const times = { succeeded_at: null, due_at: null, overdue: false };
  const backups = { service: "nginx", repository: "/mnt", node: "nodeA", failures: [] };
  for (const task of ["trial", "backup"] as const) {
    const entry = { ...backups, backup: times, trial: times, running: { task, progress: "" } };
    node.document = { ...node.document, service_backups: [entry] };
    assert.equal(/backup that is running is cut off/.test(await readPlan()), task === "backup");
  }
});

Deno.test("a plan refuses a path that the restore would refuse, or says that it cannot look", async () => {
  using stage = new Stage();
  const input = { ...FILE, plan_only: true };
  assert.doesNotMatch((await stage.restore(input, "nodeB")).plan, /checked only/);

  stage.world.missingPaths = FILE.paths;
  const { code, why } = await stage.restore(input, "nodeB");
  assert.deepEqual([code, why], ["ha.cannot-restore", "the snapshot has no /var/www/index.html"]);

  stage.world.want("stopped");
  assert.match((await stage.restore(input)).plan, /is checked only during the restore$/);
  assert.deepEqual(stage.world.calls, []);
});

Deno.test("a plan that travels to the disk's host holds no lock", async () => {
  using stage = new Stage();
  const { pair } = stage;
  const locks: (readonly string[])[] = [];
  pair.onCommitted = () => void locks.push(...openOperations(pair.node).map((each) => each.locks));
  await stage.restore({ ...WHOLE, plan_only: true }, "nodeB");
  assert.ok(locks.length > 0);
  assert.deepEqual(locks.flat(), []);
});

Deno.test("an import serves only the restore that follows it, which then deletes it", async () => {
  for (
    const [input, state] of [[WHOLE, "started"], [FILE, "started"], [FILE, "stopped"]] as const
  ) {
    using stage = new Stage();
    const { world } = stage;
    const to = world.addImport();
    world.want(state);
    for (const wrong of [{ to }, { to: "2", imported: true }]) {
      assert.equal((await stage.restore({ ...input, ...wrong })).code, "storage.no-such-snapshot");
    }

    const { status, why } = await stage.restore({ ...input, to, imported: true }, "nodeB");
    assert.deepEqual([status, world.state], ["done", "good"], why);
    assert.deepEqual(world.snapshots.map(({ origin }) => origin), [
      "schedule",
      "request",
      "restore",
    ]);
  }
});

Deno.test("a copy mounts the disk of a stopped service, and leaves it as it is wanted", async () => {
  for (const isStartedMeanwhile of [false, true]) {
    using stage = new Stage();
    const { pair, world } = stage;
    const running = pair.node.text(RESOURCES_FILE);
    world.holder = "nodeB";
    world.want("stopped");
    const stopped = pair.node.text(RESOURCES_FILE);
    world.onMoment = () => {
      if (isStartedMeanwhile) world.want("started");
      else promised(!world.isServing, "a stopped service has started");
    };

    const path = "/v1/services/nginx/restore-copy";
    const { id } = await (await pair.nodeA.request("POST", path, { to: "2", as: "old" })).json();
    await pair.until(() => openOperations(pair.node).length === 0);
    const { status, result } = readOperation(pair.node, id) ?? {};
    assert.deepEqual([status, Object(result).node], ["done", "nodeB"]);
    assert.deepEqual(world.calls.map(({ verb }) => verb), ["make-copy"]);
    assert.equal(pair.node.text(RESOURCES_FILE), isStartedMeanwhile ? running : stopped);
  }
});

Deno.test("a copy needs a plain name that no service has", async () => {
  using stage = new Stage();
  const plan = async (as: string) => {
    const input = { as, to: "2", plan_only: true };
    const answer = await stage.pair.nodeA.request("POST", "/v1/services/nginx/restore-copy", input);
    return await answer.json();
  };
  for (const name of ["../x", "a/b", "nginx.trial", "a b", "-x", "", "x\n", "x".repeat(65)]) {
    assert.match((await plan(name)).why, /the name of a copy must begin/, name);
  }
  assert.match((await plan("nginx")).why, /is the name of a service/);
  assert.equal((await plan("nginx-old_2")).result.name, "nginx-old_2");
});

Deno.test("a return whose worker fails is reported as the disk has it", async () => {
  for (const isLate of [false, true]) {
    using stage = new Stage();
    stage.world.failure = { verb: "return-to-snapshot", isLate };
    const { status } = await stage.restore(WHOLE);
    const { state, isServing } = stage.world;
    assert.deepEqual(
      [status, state, isServing],
      isLate ? ["done", "good", true] : ["undone", "bad", true],
    );
  }
});

Deno.test("a full pool ends a return with its own code, and the service runs on", async () => {
  using stage = new Stage();
  stage.world.failure = { verb: "return-to-snapshot", isLate: false };
  stage.world.complaints = formatWorkerProblem({ code: "storage.pool-full", why: "all is in use" });

  const { status, code, why } = await stage.restore(WHOLE);
  const cause = "all is in use; nginx has its files from before the command";
  assert.deepEqual([status, code, why], ["undone", "storage.pool-full", cause]);
  assert.ok(stage.world.isServing);
});

Deno.test("a service that does not start keeps the snapshot's files, and can go back", async () => {
  using stage = new Stage();
  stage.world.fatalState = "good";
  const { code, why } = await stage.restore(WHOLE);
  assert.equal(code, "ha.restore-incomplete");
  assert.match(
    why,
    /systemd:nginx does not start.*; to undo that, run pentad restore nginx --to 3$/,
  );

  assert.match((await stage.restore({ to: "3" })).plan, /has failed, and is started again/);
  assert.ok(stage.world.isServing);
});

Deno.test("a stopped service stays so, and a running one is not stopped for a file", async () => {
  using stage = new Stage();
  const { pair: { node }, world } = stage;
  const { version } = node.entry(RESOURCES_FILE) ?? {};
  assert.match((await stage.restore(FILE)).plan, /nginx keeps running/);
  assert.equal(node.entry(RESOURCES_FILE)?.version, version);

  world.want("stopped");
  const stopped = node.text(RESOURCES_FILE);
  stage.pair.onCommitted = () => promised(!world.isServing, "a stopped service has started");
  for (const input of [WHOLE, { to: "4" }, FILE]) {
    const { status, plan } = await stage.restore(input);
    assert.deepEqual([status, node.text(RESOURCES_FILE)], ["done", stopped]);
    assert.match(plan, /nginx stays stopped/);
  }
});

Deno.test("an unmanaged service is restored once its administrator has stopped it", async () => {
  using stage = new Stage();
  const { world } = stage;
  const host = world.hosts.nodeA ?? assert.fail();
  world.want("ignored", new RegExp(PROGRAM));
  host.isActive = true;
  const { why } = await stage.restore(WHOLE, "nodeB");
  assert.match(why, /first stop it on nodeA, with systemctl stop nginx.service$/);
  assert.equal((await stage.restore(FILE)).status, "done");

  host.isActive = false;
  assert.equal((await stage.restore(WHOLE)).status, "done");
  assert.match(world.node.text(RESOURCES_FILE), /state ignored/);
});

Deno.test("a directory that was added after the snapshot keeps its files", async () => {
  using before = new Pair();
  withProtected(before.node);
  before.react = manage;
  await before.nodeA.request("POST", "/v1/protect", { service: "nginx", data: ["/srv/uploads"] });
  await before.until(() => openOperations(before.node).length === 0);
  assert.equal(parsePlans(before.node.text(PROTECTED_FILE))?.[0]?.service.directories.length, 3);

  using stage = new Stage();
  stage.world.node.put(PROTECTED_FILE, before.node.text(PROTECTED_FILE));
  assert.match((await stage.restore({ ...WHOLE, paths: ["/srv/uploads/a"] })).why, /only after/);
  assert.match((await stage.restore(WHOLE)).plan, /\/srv\/uploads was added later, and stays/);
  assert.deepEqual(Object(stage.world.calls[0]?.request).laterPlaces, ["srv/uploads"]);

  await stage.restore({ to: "3" });
  assert.deepEqual(Object(stage.world.calls[1]?.request).laterPlaces, []);
});

Deno.test("what cannot be restored is refused before anything changes", async () => {
  using stage = new Stage();
  const { node } = stage.pair;
  const cases = [
    [{ to: "after-upgrade" }, /the names are before-upgrade/],
    [{ ...WHOLE, time_zone: "Mars/Olympus" }, /no such time zone/],
    [{ ...WHOLE, paths: ["/"] }, /name no path/],
    [{ ...WHOLE, paths: ["var/www"] }, /not a full path/],
    [{ ...WHOLE, paths: ["/var/www/../../.copied"] }, /not a full path/],
    [{ ...WHOLE, paths: ["/var/www2"] }, /in none of the directories of nginx: .*\/var\/www/],
    [{ ...WHOLE, paths: ["/var"] }, /in none of the directories/],
    [{ ...WHOLE, paths: [`/var/www/${"é".repeat(128)}`] }, /no file has such a name/],
    [{ ...WHOLE, paths: ["/var/www/a\0b"] }, /no file has such a name/],
  ] as const;
  for (const [input, why] of cases) assert.match((await stage.restore(input)).why, why);
  assert.equal((await stage.restore({ to: "after-upgrade" })).code, "storage.no-such-snapshot");

  setMode(node, "disarmed");
  assert.equal((await stage.restore(WHOLE)).code, "ha.disarmed");
  assert.deepEqual(stage.world.calls, []);
  assert.equal((await stage.restore(FILE)).status, "done");

  node.tree.delete(diskPath("nginx"));
  putDisk(node, {}, "nginx");
  assert.equal((await stage.restore(FILE)).code, "storage.snapshots-unavailable");
});

Deno.test("a path inside another one is restored with that", async () => {
  using stage = new Stage();
  await stage.restore({ ...WHOLE, paths: ["/var/www/a/b", "/var//www/./a/", "/var/www/ab"] });
  assert.deepEqual(Object(stage.world.calls[0]?.request).paths, [
    { path: "/var/www/a", place: "var/www/a" },
    { path: "/var/www/ab", place: "var/www/ab" },
  ]);
});

Deno.test("a server's shutdown is limited only for the restore, which reports its faults", async () => {
  using world = new ServerWorld();
  const { node } = world.pair;
  await world.request("/v1/protect", { service: "server:office", source: "root@office" });
  putDisk(node, { hasPool: true }, "office");
  const before = node.text(RESOURCES_FILE);

  const snapshots = [{ id: 1, takenAt: 1, origin: "schedule", name: null }];
  const out = RESULT_PREFIX + JSON.stringify({ snapshots });
  node.lookAtHost = () => Promise.resolve({ code: 0, out, err: "" });
  node.runOnHost = (job) => {
    assert.deepEqual("verb" in job && Object(job.request).places, ["rootfs"]);
    assert.match(node.text(RESOURCES_FILE), /stop_timeout 30/);
    return Promise.resolve({ code: 0, err: `${REPLACED_PREFIX}2` });
  };

  const detail = `${DEGRADED}: nginx.service has failed`;
  const manageServer = world.manage.bind(world);
  world.manage = () => {
    manageServer();
    const resources = node.document.resources.map((each) =>
      each.id === "server:office" ? { ...each, detail } : each
    );
    node.document = { ...node.document, resources };
  };

  const { status, why, notes } = await world.request("/v1/services/office/restore", { to: "1" });
  assert.ok(notes.includes(`warning: office has started, but ${detail}`), notes);
  assert.deepEqual([status, node.text(RESOURCES_FILE)], ["done", before], why);
});
