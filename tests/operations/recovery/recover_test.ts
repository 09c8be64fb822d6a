/** `recover` on played hosts, with an accident at every moment; and what it takes from a backup. */
import assert from "node:assert/strict";
import { locateBackupConfig, parseBackupConfig } from "../../../mod/base/backups/config.ts";
import { parseDefinition } from "../../../mod/base/recovery/definition.ts";
import { formatWorkerProblem } from "../../../mod/base/shell/worker_problem.ts";
import { CHECKS_FILE, RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { Draft } from "../../../mod/operations/draft.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { plansIn, PROTECTED_FILE } from "../../../mod/operations/protect/record.ts";
import { TRY_AGAIN } from "../../../mod/operations/protect/task.ts";
import { describeForBackup } from "../../../mod/operations/recovery/definition.ts";
import { promised } from "../../support/promised.ts";
import { diskOn, putDisk } from "../disks/world.ts";
import type { Name } from "../interrupted/pair.ts";
import { ServerWorld } from "../protect/server_world.ts";
import { ADDRESS, LOGIN, MAC, PlayedRepository, PROGRAM, SERVER } from "./repository.ts";

const PATH = "/v1/services/office/recover";
const AGREED = { ...LOGIN, original_is_gone: true };
const HOOK = "curl https://hooks.example/t0ken";

/** Two empty hosts. Their verbs refuse nothing, so only the order of the tasks keeps the promises. */
class NewPair extends ServerWorld {
  readonly repository = new PlayedRepository(this.pair.node, SERVER);
  /** The backup whose files the disk has. */
  restored: string | null = null;
  hasServed = false;
  /** What a verb that fails prints. */
  complaints = "";
  readonly faults = new Set<string>();

  constructor() {
    super();
    const { pair, pair: { node, onCommitted } } = this;
    // There is no source that could serve.
    this.isParked = true;
    node.runOnHost = (job) => {
      if (!("verb" in job)) return Promise.resolve({ code: 0, err: "" });
      const id = job.verb === "restore-server" ? job.request.backup.id : null;
      const code = this.#run(job.verb, job.env?.HOSTNAME as Name, id);
      return Promise.resolve({ code, err: this.complaints });
    };
    pair.onCommitted = (by) => {
      // These hosts do not report that they could keep snapshots.
      if (diskOn(node, "office")?.isNew) putDisk(node, { hasPool: true }, "office");
      this.hasServed ||= /^server: office/m.test(node.text(RESOURCES_FILE));
      if (this.hasServed && this.restored === null) this.faults.add("half a server is defined");
      if (this.hasServed && this.nodeAddresses.includes(ADDRESS)) this.faults.add("it runs twice");
      onCommitted(by);
    };
  }

  /** Returns the paths in the tree that have this text. */
  findText(text: string): string[] {
    const { node } = this.pair;
    return [...node.tree].filter(([path, { kind }]) =>
      kind === "file" && node.text(path).includes(text)
    )
      .map(([path]) => path);
  }

  changeServer(properties: object, more: object = {}): void {
    const server = { ...SERVER.server, properties: { ...SERVER.server.properties, ...properties } };
    this.repository.definition = { ...SERVER, server, ...more };
  }

  #run(verb: string, host: Name, backup: string | null): number {
    if (this.hasServed) this.faults.add(`${verb} meets a server that has served`);
    this.restored = null;

    this.onMoment(host, verb);
    if (backup !== null && host !== this.holder) return TRY_AGAIN;
    if (this.failing.includes(verb)) return 1;
    this.restored = backup;
    return 0;
  }
}

function expectServer(world: NewPair, where = ""): void {
  promised(world.faults.size === 0, `${where}: ${[...world.faults]}`);
  assert.deepEqual(world.serving, ["server"], where);
  assert.deepEqual(world.findText(LOGIN.password), [locateBackupConfig("office")], where);
}

function expectNothing(world: NewPair, where = ""): void {
  const { node } = world.pair;
  promised(world.faults.size === 0, `${where}: ${[...world.faults]}`);
  assert.equal(diskOn(node, "office"), null, where);
  assert.doesNotMatch(node.text(RESOURCES_FILE) + node.text(PROTECTED_FILE), /office/, where);
  assert.deepEqual(world.findText(LOGIN.password), [], where);
}

async function readPlan(world: NewPair): Promise<{ plan: string[]; plan_id: string }> {
  const { pair } = world;
  const { id } = await (await pair.nodeA.request("POST", PATH, { ...LOGIN, plan_only: true }))
    .json();
  await pair.until(() => openOperations(pair.node).length === 0);
  return Object(readOperation(pair.node, id)?.result);
}

const ACCIDENTS: Readonly<Record<string, (world: NewPair, by: Name) => unknown>> = {
  "the host loses power": ({ pair }, by) => pair.kill(by),
  "it is cancelled": ({ pair }, by) =>
    pair[by].request("DELETE", `/v1/operations/${openOperations(pair.node)[0]?.id}`),
};

Deno.test("after an accident at any moment, there is the whole server with its backups, or nothing", async () => {
  const run = async (accident: string, moment: number) => {
    using world = new NewPair();
    const where = `${accident} at moment ${moment}`;
    let moments = 0;
    world.onMoment = (by) => ++moments === moment && ACCIDENTS[accident]?.(world, by);

    let made = await world.request(PATH, AGREED);
    if (made.status === "undone") {
      expectNothing(world, where);
      made = await world.request(PATH, AGREED);
    }
    assert.equal(made.status, "done", `${where}: ${made.why}`);
    expectServer(world, where);
    return moments;
  };

  const moments = await run("nothing", 0);
  assert.ok(moments > 10);
  for (let moment = 1; moment <= moments; moment++) {
    await Promise.all(Object.keys(ACCIDENTS).map((accident) => run(accident, moment)));
  }
});

Deno.test("a restored server never runs beside the original", async () => {
  using world = new NewPair();
  assert.equal((await world.request(PATH, LOGIN)).code, "backup.original-may-run");
  expectNothing(world);

  world.nodeAddresses = [ADDRESS];
  assert.equal((await world.request(PATH, AGREED)).code, "backup.original-may-run");
  expectNothing(world);

  // The original comes back while the files are restored.
  world.nodeAddresses = [];
  world.onMoment = (_by, verb) => verb === "restore-server" && (world.nodeAddresses = [ADDRESS]);
  const { status, code } = await world.request(PATH, AGREED);
  expectNothing(world);
  assert.deepEqual([status, code], ["undone", "backup.original-may-run"]);
});

Deno.test("a backup gets no power over the hosts that nobody has agreed to", async () => {
  const command = { id: "own", kind: "command", properties: { command: HOOK } };
  const cases = [
    [{ on_start: HOOK }, {}, /runs this as root: on_start="curl/],
    [{ privileges: "host" }, {}, /PRIVILEGED/],
    [{}, { checks: [command] }, /run a command for the check own .*command="curl/],
  ] as const;

  for (const [properties, more, line] of cases) {
    using world = new NewPair();
    world.changeServer(properties, more);
    const refused = await world.request(PATH, AGREED);
    expectNothing(world);
    assert.equal(refused.code, "backup.untrusted-definition");
    assert.match(refused.why, line);

    const { plan, plan_id } = await readPlan(world);
    assert.match(plan.find((each) => each.startsWith("ATTENTION")) ?? "", line);
    const older = await world.request(PATH, { ...AGREED, plan_id, to: "11111111" });
    assert.match(older.why, /has changed since the plan was shown/);
    assert.equal((await world.request(PATH, { ...AGREED, plan_id })).status, "done");
    expectServer(world);
    assert.doesNotMatch(world.pair.node.text(PROTECTED_FILE), /t0ken/);
  }
});

Deno.test("a backup's settings return, except those that concern other hosts or other services", async () => {
  using world = new NewPair();
  const { node } = world.pair;
  const backups = { everyS: 3600, at: "03:00", keep: null, bandwidth: 1e6, trialEveryS: null };
  const checks = [
    { id: "router", kind: "ping", properties: { hosts: "192.0.2.1", resources: "ip:other" } },
    { id: "cable", kind: "link", properties: { interface: "eno9", nodes: "old1", groups: "x" } },
    { id: "newer", kind: "tcp", properties: { address: "192.0.2.1:22", jitter: "1" } },
  ];
  const waived = ["unit:nfs.mount", "watchdog"];
  const snapshots = { keep_hourly: 48 };
  const properties = {
    max_restart: "3",
    interface: "eno9",
    recover_on: "storage",
    network_gate: "0",
  };
  world.changeServer(properties, { checks, backups, snapshots, waived });

  const { status, why, notes } = await world.request(PATH, { ...AGREED, to: "2020-01-01 23:00" });
  assert.equal(status, "done", why);
  assert.equal(world.restored, "1".repeat(64));
  assert.match(notes.join("\n"), /cable.* is off until.*loses the check newer.*loses interface=/s);
  assert.doesNotMatch(node.text(RESOURCES_FILE), /eno9|recover_on storage|state stopped/);
  assert.match(node.text(RESOURCES_FILE), /network_gate 0/);
  assert.doesNotMatch(node.text(CHECKS_FILE), /ip:other|old1|groups x/);
  assert.match(node.text(CHECKS_FILE), /link: cable.*disable 1/s);
  assert.deepEqual(parseBackupConfig(node.text(locateBackupConfig("office")))?.settings, backups);

  // The restored server's own backups carry the same again.
  const files = new Draft({
    entry: (path) => node.entry(path),
    read: (path) => node.read(path),
    list: () => [],
  });
  const [plan] = plansIn(files);
  const again = parseDefinition(JSON.stringify(describeForBackup(plan ?? assert.fail(), files)));
  const { server } = again;
  assert.deepEqual([again.backups, again.snapshots], [backups, snapshots]);
  assert.deepEqual(plan?.request.waive, ["unit:nfs.mount"]);
  assert.deepEqual(again.checks.map(({ id }) => id), ["router", "cable"]);
  assert.deepEqual([server?.properties.mac, server?.properties.max_restart], [MAC, "3"]);
  assert.deepEqual(
    [server?.addresses, server?.gateway, server?.trial, server?.workload.ports],
    [SERVER.server.addresses, "192.0.2.1", SERVER.server.trial, ["tcp/80"]],
  );
});

Deno.test("what cannot be restored is refused with its cause, and leaves nothing", async () => {
  const cases: readonly (readonly [object, RegExp, ((world: NewPair) => unknown)?])[] = [
    [{ password: "another" }, /wrong password/],
    [{ password: undefined }, /does not know its password/],
    [{ to: "2019-12-31 10:00" }, /neither the ID nor the time.*backup 22222222 of 2020-01-02/],
    [{ size: "1G" }, /do not fit/],
    [{}, /no backup of office, but of nginx/, (world) => world.repository.definition = PROGRAM],
    [{}, /a newer pentad/, (world) => world.changeServer({}, { version: 2 })],
    [
      {},
      /field "server.properties.comment"/,
      (world) => world.changeServer({ comment: "a\n\tb c" }),
    ],
    [{}, /not a valid address/, (world) => world.changeServer({ address: "127.0.0.1/8" })],
    [{}, /unicast MAC/, (world) => world.changeServer({ mac: "ff:ff:ff:ff:ff:ff" })],
    [{}, /restoring the files/, (world) => world.failing = ["restore-server"]],
  ];
  for (const [options, why, prepare] of cases) {
    using world = new NewPair();
    prepare?.(world);
    assert.match((await world.request(PATH, { ...AGREED, ...options })).why, why);
    expectNothing(world);
  }
});

Deno.test("a damaged pack ends the restore with its own code", async () => {
  using world = new NewPair();
  const damage = { code: "backup.damaged", why: "ciphertext verification failed" } as const;
  world.failing = ["restore-server"];
  world.complaints = `a warning\n${formatWorkerProblem(damage)}\n`;

  const { code, why } = await world.request(PATH, AGREED);
  assert.deepEqual({ code, why }, damage);
  expectNothing(world);
});

Deno.test("a unit is refused with the steps that bring it back", async () => {
  using world = new NewPair();
  world.repository.definition = PROGRAM;
  const { code, why } = await world.request("/v1/services/nginx/recover", AGREED);
  assert.equal(code, "backup.cannot-restore");
  assert.match(why, /useradd -r -u 990 .*apt-get install nginx\n.*mkdir -p -- \/var\/www /s);
  assert.match(
    why,
    /pentad protect nginx --name=nginx --address=\S+ --data=\/var\/www --size=4G\n/,
  );
});

Deno.test("a repository that the standby lacks stops no restore, but gets a warning", async () => {
  using world = new NewPair();
  world.repository.isShared = false;
  const { status, notes } = await world.request(PATH, AGREED);
  assert.equal(status, "done");
  assert.match(notes.join("\n"), /nodeB finds none there.*NO BACKUPS/s);
  assert.deepEqual(world.findText(LOGIN.password), []);
});

Deno.test("a nearly full disk comes back larger, and only --remove ends a restored server", async () => {
  using world = new NewPair();
  world.changeServer({}, { disk: { size: 4 * 1024 ** 3, bytes: 4e9, files: 30_000 } });
  assert.match((await world.request(PATH, AGREED)).notes.join("\n"), /disk of 5 GiB/);
  assert.equal((await world.request(PATH, AGREED)).code, "ha.exists");

  const { why } = await world.request("/v1/unprotect", { service: "office" });
  assert.match(why, /restored from a backup, so there is no machine.*unprotect office --remove/s);
  const removed = await world.request("/v1/unprotect", { service: "office", remove: true });
  assert.equal(removed.status, "done", removed.why);
});

Deno.test("the checks of a restored server go with it, unless they have another subject too", async () => {
  using world = new NewPair();
  const { node } = world.pair;
  const checks = [
    { id: "router", kind: "ping", properties: { hosts: "192.0.2.1", resources: "server:office" } },
    { id: "shop", kind: "tcp", properties: { address: "192.0.2.1:80", groups: "office" } },
  ];
  world.changeServer({}, { checks });
  await world.request(PATH, AGREED);
  const shared = "ping: shared\n\thosts 192.0.2.1\n\tresources server:office,ip:other\n";
  node.put(CHECKS_FILE, `${node.text(CHECKS_FILE)}\n${shared}`);
  const listChecks = () => node.text(CHECKS_FILE).match(/(?<=^\w+: )\w+/gm)?.toSorted();
  assert.deepEqual(listChecks(), ["router", "shared", "shop"]);

  const removed = await world.request("/v1/unprotect", { service: "office", remove: true });
  assert.equal(removed.status, "done", removed.why);
  assert.deepEqual(listChecks(), ["shared"]);
});
