/** The manual's recipe for pgBackRest. */
import assert from "node:assert/strict";
import { PROTECTED, readBlocks, Site, testManual, withBed } from "./site.ts";

const [INSTALL, SCHEDULE, RESTORE, MANAGE] = readBlocks("PostgreSQL with pgBackRest");
const PSQL = "runuser -u postgres -- psql -XAtq shop -c";
/** Leaves the record as a claim does whose promotion has failed: the next one skips a timeline. */
const SKIP_TIMELINE = `pentad config get ha/databases/postgresql |
  python3 -c 'import json, sys; r = json.load(sys.stdin); r["epoch"] += 1; print(json.dumps(r))' > /run/record
  pentad config set ha/databases/postgresql < /run/record`;

testManual(
  "a dropped table comes back from an archive that spans two takeovers",
  (deb) =>
    withBed(deb, ["postgresql"], async (bed) => {
      const site = new Site(bed, "postgresql");
      await site.protect();
      await site.runOnBoth(INSTALL);
      await site.run(SCHEDULE);
      await site.expectProtected();
      await site.run(SKIP_TIMELINE);
      for (const row of [1, 2]) {
        await site.write(row);
        await site.loseHost();
        await site.bootStandby();
      }
      await site.write(3);
      const time = (await site.run(`${PSQL} "select date_trunc('second', now()) + '1 s'"`)).trim();
      await site.run(`${PSQL} "select pg_sleep_until('${time}')" -c 'drop table ledger'`);
      await site.run(RESTORE?.replace(/(?<=--target=')[^']+/, time));
      await site.expectRows(1, 2, 3);
      // The backup names a synchronous follower, which must not hold this up.
      await site.write(4);
      await site.expectDown(site.standby);
      const said = await site.run(MANAGE);
      assert.match(said, PROTECTED);
      await site.run(`test -e ${/old copy in (\S+),/.exec(said)?.[1]}/PG_VERSION`, site.standby);
      await site.runOnBoth(
        "if grep -E 'recovery_target|restore_command' ~postgres/17/main/*.conf; then exit 1; fi",
      );
      await expectAllTimelines(site);
      await site.write(5);
      await site.loseHost();
      await site.expectRows(1, 2, 3, 4, 5);
    }),
);

/** A recovery looks no further than the first history that is missing. */
async function expectAllTimelines(site: Site): Promise<void> {
  const listed = await site.run("cd /mnt/backup/pgbackrest/archive/main/17-1; wc -c *.history");
  const timelines = listed.match(/\w{8}(?=\.history)/g)?.map((name) => parseInt(name, 16)) ?? [];
  const [first = 0] = timelines;
  assert.deepEqual(timelines, timelines.map((_, at) => first + at));
  assert.match(listed, /^ *0 /m, "a timeline was skipped");
}
