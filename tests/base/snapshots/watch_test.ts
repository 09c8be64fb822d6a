/** When the daemon starts the worker for a pool, and what it then tells the administrator. */
import assert from "node:assert/strict";
import type { KeeperReport } from "../../../mod/base/snapshots/keeper_verbs.ts";
import type { SnapshotSummary } from "../../../mod/base/snapshots/summary.ts";
import { DiskWatch } from "../../../mod/daemon/snapshots/disk_watch.ts";
import { warnOfSnapshots } from "../../../mod/explain/services/snapshot_warnings.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";
import { describeStatus } from "../../../mod/operations/snapshots/views.ts";
import { HOUR_MS, ModelPool, PLACES } from "./model_pool.ts";

const PLAN = { service: { name: "shop" }, request: {} } as Plan;

class Host {
  readonly pool = new ModelPool();
  readonly verbs: string[] = [];
  readonly events: string[] = [];
  published: SnapshotSummary | null = null;
  hasMajority = true;
  /** Takes the place of the hour's work. */
  tend = (): Promise<KeeperReport> => this.pool.keeper.tend();
  readonly watch = new DiskWatch({ name: "shop", root: "/disk", plan: PLAN }, {
    host: {
      work: (verb) => {
        this.verbs.push(verb);
        return verb === "tend-snapshots" ? this.tend() : this.pool.keeper.thin();
      },
      readUse: () => Promise.resolve(this.pool.state),
      identify: () => String(this.pool.poolBytes),
      now: () => this.pool.time,
    },
    say: (text) => this.events.push(text),
    readPublished: () => this.published,
    publish: (summary) => Promise.resolve(void (this.hasMajority && (this.published = summary))),
  });

  async lookAfter(ms: number): Promise<void> {
    this.pool.time += ms;
    await this.watch.look();
  }

  listWarnings(): string {
    const snapshots = [describeStatus(PLAN, this.watch.summary, this.pool.time)];
    return warnOfSnapshots({ snapshots }).map(({ what, fix }) => `${what}: ${fix}`).join("\n");
  }
}

Deno.test("the worker runs once an hour, also without a majority, which the summary awaits", async () => {
  const host = new Host();
  host.hasMajority = false;
  for (let quarter = 0; quarter < 8; quarter++) await host.lookAfter(quarter && HOUR_MS / 4);
  assert.deepEqual(host.verbs, ["tend-snapshots", "tend-snapshots"]);
  assert.equal(host.watch.summary?.snapshots.length, 2);

  host.hasMajority = true;
  await host.lookAfter(3000);
  assert.equal(host.published?.snapshots.length, 2);
});

Deno.test("room is made while the hour's work hangs, and the administrator hears of it", async () => {
  const host = new Host();
  const { pool } = host;
  await pool.write(0, PLACES);
  await host.lookAfter(0);
  const good = pool.snapshots[0]?.id;
  await pool.write(0, PLACES);
  await host.lookAfter(HOUR_MS);

  const hanging = Promise.withResolvers<KeeperReport>();
  host.tend = () => hanging.promise;
  const stuck = host.lookAfter(HOUR_MS);
  await Promise.race([stuck, new Promise((next) => setTimeout(next))]);
  pool.metadataShare = 0.95;
  await host.lookAfter(3000);
  assert.match(host.events.join(), /^shop has lost 2 snapshots for lack of room/);
  assert.ok(!pool.has(good ?? 0), "even the last good state goes before the service stops");
  assert.match(host.listWarnings(), /lost 2 snapshots .* pentad disk grow shop \+2G/);

  pool.metadataShare = 0;
  hanging.resolve(await pool.keeper.thin());
  await stuck;
  host.tend = () => pool.keeper.tend();
  pool.poolBytes *= 2;
  await host.lookAfter(3000);
  assert.equal(host.listWarnings(), "");
});

Deno.test("a failure counts once it has happened again, and ends with the next success", async () => {
  const host = new Host();
  host.tend = () => Promise.reject(new Error("No answer"));
  await host.lookAfter(0);
  assert.equal(host.listWarnings(), "");

  for (let look = 0; look < 20; look++) await host.lookAfter(3000);
  assert.equal(host.verbs.length, 5);
  assert.deepEqual(host.events, ["the snapshots of shop have failed: No answer"]);
  assert.equal(host.published?.fault, "No answer");

  host.tend = () => host.pool.keeper.tend();
  await host.lookAfter(60_000);
  assert.deepEqual([host.listWarnings(), host.published?.fault], ["", null]);
});
