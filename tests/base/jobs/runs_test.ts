/** The real schedulers of two hosts share one record, while the service moves and commits fail. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { CORRECTION_MS, type JobRecord, parseJobRecord } from "../../../mod/base/jobs/runs.ts";
import { Scheduler } from "../../../mod/daemon/jobs/scheduler.ts";

const MINUTE = 60_000;
const NODES = ["a", "b"] as const;

class World {
  time = 1000 * MINUTE;
  skew = 0;
  earlier: World | null = null;
  isPaused = false;
  heldAt: number | undefined;
  active = "a";
  keys = ["dump"];
  /** What is wrong with another line of the file. */
  fault: string | null = null;
  commit: "works" | "refused" | "unanswered" | "slow" | "overtaken" = "works";
  record: JobRecord = { entries: [] };
  readonly running = new Set<string>();
  readonly starts: { node: string; key: string; minute: number }[] = [];

  /** Each call has a new scheduler, as after a restart of the daemon. */
  async tend(node: string, wasReleased = false): Promise<void> {
    const now = () => this.time + (node === "b" ? this.skew : 0);
    const findDue = ({ claimedUntil: time }: { claimedUntil: number }) =>
      Promise.resolve(time - time % MINUTE + MINUTE);
    const entries = this.keys.map((key) => ({
      key,
      schedule: "*",
      script: "",
      user: "",
      units: [],
      findDue,
    }));
    const scheduler = new Scheduler({
      source: "/etc/cron.d/shop",
      now,
      read: () => this.record,
      readJob: () =>
        Promise.resolve({
          entries,
          fault: entries.length > 0 ? this.fault : "missing",
          files: [],
          commands: "",
        }),
      readTimeZone: () => Promise.resolve(`zone of ${node}`),
      isActive: () => this.active === node,
      readEarlier: () => this.earlier ? [this.earlier.record] : [],
      isPaused: () => this.isPaused,
      replace: (_before, next) => {
        const { commit } = this;
        this.commit = "works";
        if (commit === "refused") return Promise.resolve(false);
        this.record = parseJobRecord(JSON.stringify(next));
        if (commit === "overtaken") this.isPaused = true;
        if (commit === "slow") this.move("");
        return commit === "unanswered" ? Promise.reject(commit) : Promise.resolve(true);
      },
      launcher: {
        start: ({ claim: { key }, isActive }) => {
          if (!isActive()) return Promise.resolve(false);
          assert.ok(!this.running.has(key), "it runs already");
          this.running.add(key);
          this.starts.push({ node, key, minute: Math.floor(now() / MINUTE) });
          return Promise.resolve(true);
        },
        readResult: (_source, { key }) =>
          Promise.resolve(this.running.has(key) ? null : { outcome: "succeeded", why: "" }),
      },
    });
    scheduler.wasReleased = wasReleased;
    scheduler.heldAt = this.heldAt;
    await scheduler.tend(node, []).catch((error) => assert.equal(error, "unanswered"));
  }

  move(node: string): void {
    this.active = node;
    this.running.clear();
  }

  /** Ends all runs, lets time pass, and returns what `node` then starts. */
  async pass(minutes: number, node = "a"): Promise<string> {
    const { length } = this.starts;
    this.move(node);
    this.time += minutes * MINUTE;
    await this.tend(node);
    return this.starts.slice(length).map(({ key }) => key).join();
  }
}

Deno.test("no due time runs twice, whatever moves, commits, edits and clocks do", async () => {
  const step = fc.record({
    seconds: fc.integer({ min: -60, max: 100 }),
    move: fc.constantFrom(null, null, ...NODES),
    commit: fc.constantFrom("works", "works", "works", "refused", "unanswered", "slow"),
    keys: fc.constantFrom(["dump"], ["dump"], ["dump"], ["edited"], ["edited"], []),
    fault: fc.constantFrom(null, null, "a typo"),
  });
  const steps = fc.array(step, { minLength: 30, maxLength: 60 });
  await fc.assert(
    fc.property(fc.integer({ min: -300, max: 300 }), steps, async (skewS, steps) => {
      const world = new World();
      world.skew = 1000 * skewS;
      for (const { seconds, move, commit, keys, fault } of steps) {
        Object.assign(world, { time: world.time + 1000 * seconds, commit, keys, fault });
        if (move !== null) world.move(move);
        for (const node of NODES) await world.tend(node);
      }
      const minutes = world.starts.map(({ minute }) => minute);
      assert.deepEqual(minutes, [...new Set(minutes)]);
    }),
  );
});

Deno.test("a line whose edit is undone does not repeat the runs of its edited form", async () => {
  for (const fault of [null, "a typo"]) {
    const world = Object.assign(new World(), { fault });
    const edits = [["dump", 0], ["dump", 1], ["edited", 0], ["edited", 1], ["dump", 0]] as const;
    for (const [key, minutes] of edits) {
      await Object.assign(world, { keys: [key], time: world.time + minutes * MINUTE }).tend("a");
    }
    assert.deepEqual(world.starts.map(({ key }) => key), ["dump", "edited"]);
    assert.deepEqual([await world.pass(0), await world.pass(1)], ["", "dump"]);
  }
});

Deno.test("a run that was due during the first protect is made up, and only once", async () => {
  const world = new World();
  world.heldAt = world.time;
  assert.deepEqual([await world.pass(3), await world.pass(0)], ["dump", ""]);
  world.keys = ["edited"];
  assert.equal(await world.pass(0), "");

  const released = new World();
  released.heldAt = released.time - 3 * MINUTE;
  await released.tend("a", true);
  assert.deepEqual(released.starts, []);
});

Deno.test("missed runs are made up once and in turn, but not one that was cut off", async () => {
  const world = new World();
  world.keys = ["dump", "upload"];
  assert.deepEqual([await world.pass(0), await world.pass(1), await world.pass(0, "b")], [
    "",
    "dump,upload",
    "",
  ]);
  assert.equal(world.record.entries[0]?.last?.outcome, "interrupted");
  assert.equal(world.record.zone?.name, "zone of a");
  assert.deepEqual([await world.pass(90), await world.pass(0), await world.pass(0)], [
    "dump",
    "upload",
    "",
  ]);
});

Deno.test("a run that a host could not begin is left to the next", async () => {
  for (
    const trouble of [{ commit: "slow" }, { keys: [] }, { isPaused: true }, { commit: "overtaken" }]
  ) {
    const world = new World();
    await world.pass(0);
    Object.assign(world, trouble);
    assert.equal(await world.pass(1), "");
    assert.equal(
      await Object.assign(world, { keys: ["dump"], isPaused: false }).pass(0, "b"),
      "dump",
    );
  }
});

Deno.test("a request runs once, a wrong clock blocks nothing, and cron's own run counts", async () => {
  const world = new World();
  world.record = { entries: [], isRequested: true };
  assert.deepEqual([await world.pass(0), await world.pass(0)], ["dump", ""]);
  assert.deepEqual([
    await world.pass(-2 * CORRECTION_MS / MINUTE),
    await world.pass(1),
    await world.pass(0),
  ], ["", "dump", ""]);
  world.time += MINUTE;
  await world.tend("a", true);
  assert.equal(world.starts.length, 2);
});

Deno.test("a script waits for the one before it, but not for that one's next run", async () => {
  const dump = new World();
  const upload = Object.assign(new World(), { keys: ["upload"], earlier: dump });
  await dump.pass(0);
  await upload.pass(0);

  assert.equal(await upload.pass(1), "", "the dump is due");
  assert.equal(await dump.pass(1), "dump");
  assert.equal(await upload.pass(0), "", "the dump is running");
  assert.equal(await dump.pass(1), "dump");
  assert.equal(await upload.pass(1), "upload");

  await Object.assign(dump, { keys: [] }).pass(1);
  assert.equal(await upload.pass(1), "upload", "the dump cannot run");
});

Deno.test("a password that an older version has stored is masked", async () => {
  const world = new World();
  const last = {
    node: "a",
    startedAt: 0,
    endedAt: 0,
    cause: "due",
    outcome: "failed",
    why: "pg://u:Plum7@db",
  } as const;
  world.record = { entries: [{ key: "dump", schedule: "*", claimedUntil: world.time, last }] };
  await world.pass(0);
  assert.equal(world.record.entries[0]?.last?.why, "pg://u:(removed)@db");
});
