/**
 * The real schedulers and record stores of two hosts share one tree. Majorities come and go, commits
 * land late, hosts die with runs that only they know of, and the service moves.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { GRANT_WAIT_MS } from "../../../mod/base/jobs/grant.ts";
import { type JobRecord, parseJobRecord, type RunResult } from "../../../mod/base/jobs/runs.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { GrantNote } from "../../../mod/daemon/jobs/grant_note.ts";
import { JobRecordStore } from "../../../mod/daemon/jobs/record_store.ts";
import { Scheduler } from "../../../mod/daemon/jobs/scheduler.ts";
import { testSeed } from "../../support/seed.ts";

const MINUTE = 60_000;
const NODES = ["a", "b"] as const;
type NodeName = (typeof NODES)[number];

/** `stale`: the node believes in a majority that is gone. `late`: its commit lands when it is told to. */
type Contact = "majority" | "none" | "stale" | "unanswered" | "late";

class Host {
  contact: Contact = "majority";
  note: GrantNote | null = null;
  /** The version of the tree that this host has applied. */
  applied = 0;
  skew = 0;
  /** Like version 0.4.0, it knows neither grants nor notes, and takes no notice of `grant`. */
  isOld = false;
  store!: JobRecordStore;
  scheduler!: Scheduler;

  constructor(readonly world: World, readonly name: NodeName) {
    this.restart();
  }

  restart(): void {
    const { world, name } = this;
    const store = this.store = new JobRecordStore({
      node: () => name,
      noteFile: {
        read: () => Promise.resolve(this.isOld ? null : this.note),
        write: (note) => Promise.resolve(void (this.note = note)),
      },
      hasMajority: () => this.contact !== "none",
      barrier: () => Promise.try(() => this.#catchUp()),
      readStored: () => this.#readStored(),
      commit: (edit) => Promise.try(() => this.#commit(edit)),
    });
    const now = () => world.time + this.skew;
    const findDue = ({ claimedUntil: time }: { claimedUntil: number }) =>
      Promise.resolve(time - time % world.period + world.period);
    const entries = [{ key: "dump", schedule: "*", script: "", user: "", units: [], findDue }];
    this.scheduler = new Scheduler({
      source: "/etc/cron.d/shop",
      now,
      read: () => store.read(),
      replace: (before, next, reason) => store.replace(before, next, reason),
      readJob: () => Promise.resolve({ entries, fault: null, files: [], commands: "" }),
      readTimeZone: () => Promise.resolve("UTC"),
      isActive: () => world.active === name,
      readEarlier: () => [],
      isPaused: () => false,
      launcher: {
        start: ({ claim: { run } }) => {
          if (run?.cause === "requested") world.requestedRuns++;
          else world.starts.push(`${Math.floor(now() / world.period)}`);
          world.result = null;
          return Promise.resolve(true);
        },
        readResult: () => Promise.resolve(world.result),
      },
    });
  }

  /** Does what the daemon does each second. */
  async tend(): Promise<void> {
    const { world, store, name } = this;
    const ignoreRefusal = (error: unknown) => {
      if (!(error instanceof ProblemError)) throw error;
    };
    if (this.contact === "majority") this.#catchUp();
    await store.load();
    await this.scheduler.tend(name, []).catch(ignoreRefusal);
    if (this.isOld) return;

    const isWanted = world.needsGrant && world.active === name;
    await store.flush(isWanted, "").catch(ignoreRefusal);
    if (isWanted) await store.takeGrant("").catch(ignoreRefusal);
  }

  #readStored(): JobRecord {
    const record = parseJobRecord(this.world.versions[this.applied] ?? "");
    return this.isOld ? { ...record, grant: undefined } : record;
  }

  #catchUp(): void {
    if (this.contact === "none" || this.contact === "stale") {
      throw new ProblemError("config.no-quorum", "");
    }
    this.applied = this.world.versions.length - 1;
  }

  #commit(edit: (stored: JobRecord) => JobRecord | null): boolean {
    const { world, contact, applied } = this;
    const next = edit(this.#readStored());
    if (next === null) return false;
    if (JSON.stringify(next) === JSON.stringify(this.#readStored())) return true;

    this.#catchUp();
    if (applied !== this.applied) return this.#commit(edit);
    const land = () => {
      if (world.versions.length - 1 === applied) world.versions.push(JSON.stringify(next));
    };
    // An older version ends a grant in one step, so it must not be overtaken by the service's return.
    if (contact === "late" && !this.isOld) world.late.push(land);
    else land();
    if (contact !== "majority") throw new ProblemError("config.unknown-outcome", "");
    this.#catchUp();
    return true;
  }
}

class World {
  time = 1000 * 60 * MINUTE;
  period = MINUTE;
  needsGrant = true;
  active: NodeName = "a";
  result: RunResult | null = null;
  requestedRuns = 0;
  readonly versions = [""];
  readonly late: (() => void)[] = [];
  /** The number of the due time of each run. */
  readonly starts: string[] = [];
  readonly hosts = { a: new Host(this, "a"), b: new Host(this, "b") };

  get stored(): JobRecord {
    return parseJobRecord(this.versions.at(-1) ?? "");
  }

  request(): void {
    this.versions.push(JSON.stringify({ ...this.stored, isRequested: true }));
  }

  /** A service starts on another host only after a read barrier. */
  move(node: NodeName): void {
    this.active = node;
    this.hosts[node].applied = this.versions.length - 1;
  }

  /** Ends the run, lets time pass, and returns how many runs the hosts then start. */
  async pass(ms: number, nodes: readonly NodeName[] = NODES): Promise<number> {
    const { length } = this.starts;
    this.time += ms;
    this.result = { outcome: "succeeded", why: "" };
    for (const node of nodes) await this.hosts[node].tend();
    return this.starts.length - length;
  }
}

/** Returns a world in which `a` has the grant, and has then lost the majority. */
async function isolateHolder(period = MINUTE): Promise<World> {
  const world = Object.assign(new World(), { period });
  await world.pass(0);
  world.hosts.a.contact = "none";
  return world;
}

Deno.test("no due time and no request runs twice, with or without a majority", async () => {
  const contact = fc.constantFrom<Contact>(
    ...["majority", "majority", "majority", "none", "none", "stale", "unanswered", "late"] as const,
  );
  const step = fc.record({
    seconds: fc.constantFrom(0, 1, 20, 61, 130),
    contacts: fc.option(fc.tuple(contact, contact), { freq: 2 }),
    node: fc.constantFrom(...NODES),
    event: fc.constantFrom(
      ...["", "", "", "move", "move", "restart", "lose note", "land", "request", "toggle need"],
    ),
  });
  const property = fc.property(
    fc.record({
      skew: fc.integer({ min: -GRANT_WAIT_MS, max: GRANT_WAIT_MS }),
      isOld: fc.boolean(),
    }),
    fc.array(step, { minLength: 40, maxLength: 80 }),
    async ({ skew, isOld }, steps) => {
      const world = Object.assign(new World(), { period: 3 * MINUTE });
      // An older version does not wait, so it allows for no clock that is behind.
      Object.assign(world.hosts.b, { isOld, skew: isOld ? Math.abs(skew) : skew });
      let requests = 0;
      for (const { seconds, contacts, node, event } of steps) {
        const host = world.hosts[node];
        if (contacts !== null) [world.hosts.a.contact, world.hosts.b.contact] = contacts;
        if (event === "move") world.move(node);
        if (event === "lose note") host.note = null;
        if (event === "restart" || event === "lose note") host.restart();
        if (event === "land") world.late.shift()?.();
        if (event === "toggle need") world.needsGrant = !world.needsGrant;
        if (event === "request") {
          world.request();
          requests++;
        }
        await world.pass(1000 * seconds);
      }
      assert.deepEqual(world.starts, [...new Set(world.starts)]);
      assert.ok(world.requestedRuns <= requests);

      // Whatever has happened, the job runs again, and its result reaches the tree.
      for (const node of NODES) world.hosts[node].contact = "majority";
      for (let round = 0; round < 4; round++) await world.pass(world.period);
      assert.equal(await world.pass(world.period), 1);
      await world.pass(0);
      assert.equal(world.stored.entries[0]?.last?.outcome, "succeeded");
    },
  );
  await fc.assert(property, { seed: testSeed(), numRuns: 300, endOnFailure: true });
});

Deno.test("the holder of the grant runs each due time alone, and no other host does", async () => {
  const world = await isolateHolder();
  assert.deepEqual([await world.pass(MINUTE), await world.pass(0), await world.pass(MINUTE)], [
    1,
    0,
    1,
  ]);

  const other = Object.assign(new World(), { needsGrant: false });
  await other.pass(0);
  other.hosts.a.contact = "none";
  assert.equal(await other.pass(MINUTE), 0);
});

Deno.test("after a reboot, the holder repeats no run, and makes up for a missed one", async () => {
  const world = await isolateHolder();
  assert.equal(await world.pass(MINUTE), 1);
  world.hosts.a.restart();
  assert.equal(await world.pass(0), 0);
  world.hosts.a.restart();
  assert.equal(await world.pass(10 * MINUTE), 1);
});

Deno.test("a service that moves as the majority returns neither repeats nor loses a run", async () => {
  const world = await isolateHolder();
  assert.equal(await world.pass(MINUTE), 1);
  world.move("b");
  assert.equal(await world.pass(0, ["b"]), 0);
  world.hosts.a.contact = "majority";
  assert.equal(await world.pass(0), 0);
  assert.equal(world.stored.entries[0]?.last?.outcome, "succeeded");

  world.move("a");
  assert.equal(await world.pass(MINUTE, ["b", "a"]), 1);
});

Deno.test("the next host repeats no run of a holder that has died, and says so", async () => {
  for (const isOld of [false, true]) {
    const world = await isolateHolder(60 * MINUTE);
    world.hosts.b.isOld = isOld;
    assert.equal(await world.pass(60 * MINUTE), 1);
    world.move("b");
    assert.deepEqual([await world.pass(0, ["b"]), await world.pass(MINUTE, ["b"])], [0, 0]);
    if (!isOld) assert.match(world.stored.entries[0]?.last?.why ?? "", /has not reported/);
    assert.equal(await world.pass(59 * MINUTE, ["b"]), 1);
  }
});

Deno.test("the next host allows for a holder whose clock was ahead", async () => {
  const world = await isolateHolder(60 * MINUTE);
  world.hosts.b.skew = -GRANT_WAIT_MS / 2;
  assert.equal(await world.pass(60 * MINUTE), 1);
  world.move("b");
  assert.deepEqual([await world.pass(0, ["b"]), await world.pass(MINUTE, ["b"])], [0, 0]);
});

Deno.test("a holder that dies before anything is due costs no run and no warning", async () => {
  const world = await isolateHolder(60 * MINUTE);
  world.move("b");
  await world.pass(0, ["b"]);
  await world.pass(MINUTE, ["b"]);
  assert.equal(world.stored.entries[0]?.last, undefined);
  assert.equal(await world.pass(59 * MINUTE, ["b"]), 1);
});

Deno.test("a host that has proposed to give the grant back runs nothing alone", async () => {
  const world = new World();
  await world.pass(0);
  world.needsGrant = false;
  world.hosts.a.contact = "late";
  await world.pass(0);
  world.hosts.a.contact = "none";
  await world.pass(MINUTE);

  world.late.shift()?.();
  world.move("b");
  await world.pass(0, ["b"]);
  assert.equal(world.starts.length, 1);
});

Deno.test("a grant that arrives late is not dropped by the commit that discovers it", async () => {
  const world = Object.assign(new World(), { needsGrant: false });
  const { a } = world.hosts;
  await world.pass(0);
  world.needsGrant = true;
  a.contact = "unanswered";
  await world.pass(0);
  await world.pass(MINUTE);

  a.contact = "none";
  assert.equal(await world.pass(MINUTE), 1);
  a.contact = "majority";
  assert.equal(await world.pass(0), 0);
});

Deno.test("a write-off that lands after the service has returned repeats nothing", async () => {
  const world = await isolateHolder();
  world.hosts.b.contact = "late";
  world.move("b");
  await world.pass(0);
  await world.pass(GRANT_WAIT_MS);
  world.move("a");
  world.late.shift()?.();

  assert.equal(await world.pass(MINUTE), 1);
  world.hosts.a.contact = "majority";
  assert.equal(await world.pass(0), 0);
});

Deno.test("a note from a restored disk gives no right", async () => {
  const world = new World();
  await world.pass(0);
  const { note } = world.hosts.a;
  assert.equal(await world.pass(MINUTE), 1);
  world.hosts.a.note = note;
  world.hosts.a.restart();
  assert.equal(await world.pass(0), 0);
});

Deno.test("a request waits for the majority, holds up no run, and then runs once", async () => {
  const world = await isolateHolder();
  world.request();
  world.hosts.a.applied++;
  assert.deepEqual([await world.pass(MINUTE), world.requestedRuns], [1, 0]);

  world.hosts.a.contact = "majority";
  for (let round = 0; round < 3; round++) await world.pass(0);
  assert.equal(world.requestedRuns, 1);
});

Deno.test("a host shows the result of a run that it cannot store, and stores it later", async () => {
  for (const needsGrant of [true, false]) {
    const world = Object.assign(new World(), { needsGrant });
    const { a } = world.hosts;
    await world.pass(0);
    await world.pass(MINUTE);
    a.contact = "none";
    world.result = { outcome: "failed", why: "exit status 1" };
    await a.tend();
    assert.equal(a.scheduler.readSeen().entries[0]?.last?.outcome, "failed");
    assert.equal(world.stored.entries[0]?.last, undefined);

    a.contact = "majority";
    await a.tend();
    assert.equal(world.stored.entries.at(0)?.last?.outcome, "failed");
  }
});
