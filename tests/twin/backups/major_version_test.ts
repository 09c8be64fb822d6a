/** The manual's recipe for a new major version of PostgreSQL. */
import assert from "node:assert/strict";
import { must } from "../../../scripts/lab/shell.ts";
import { FACTS } from "../services.ts";
import { provideFormerPostgreSql } from "./former_postgresql.ts";
import { PROTECTED, readBlocks, Site, testManual, withBed } from "./site.ts";

const [INSTALL, UPGRADE, DROP] = readBlocks("A new major version of PostgreSQL");
const GO_BACK = `pg_dropcluster --stop 17 main; dpkg --purge postgresql postgresql-17
dpkg -i /given/former/*.deb; systemctl stop postgresql@15-main`;

testManual("PostgreSQL goes from one major version to the next", async (deb) => {
  const former = await provideFormerPostgreSql();
  await withBed(deb, [], async (bed) => {
    const site = new Site(bed, "postgresql");
    await must("cp", "-r", former, `${bed.rack.given}/former`);
    await site.runOnBoth(GO_BACK);
    await site.run(FACTS.postgresql.seed.replace("/17/", "/15/"));
    await site.protect();
    await site.write(1);
    await site.runOnBoth(INSTALL);
    assert.match(await site.run(UPGRADE), PROTECTED);
    await site.runOnBoth("test -e /var/lib/postgresql/15/main/PG_VERSION");
    await site.runOnBoth(DROP);
    await site.write(2);
    await site.loseHost();
    assert.match(await site.ask("show server_version"), /^17\./);
    await site.expectRows(1, 2);
    await site.bootStandby();
    await interruptWork(site);
  });
});

/** The host loses power while the server is in a recovery that its administrator has begun. */
async function interruptWork(site: Site): Promise<void> {
  const signal = "/var/lib/postgresql/17/main/recovery.signal";
  await site.run(`pentad service unmanage postgresql; touch ${signal}`);
  await site.expectRefusal("pentad service manage postgresql", /recovery has not finished/);
  await site.write(3);
  await site.loseUnmanagedHost();
  await site.bootUnmanagedHost();
  await site.run(`rm ${signal}; pg_ctlcluster 17 main start`);
  assert.match(await site.run("pentad service manage postgresql"), PROTECTED);
  await site.expectRows(1, 2, 3);
}
