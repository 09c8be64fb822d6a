/** The manual's recipes for restic. */
import assert from "node:assert/strict";
import { must } from "../../../scripts/lab/shell.ts";
import { PROTECTED, readBlocks, Site, testManual, withBed } from "./site.ts";

const [INSTALL, SCHEDULE, RESTORE, REBUILD] = readBlocks("Files with restic");

testManual("deleted files come back from restic, also onto two new hosts", async (deb, folder) => {
  await withBed(deb, ["nginx"], async (bed) => {
    const site = new Site(bed, "nginx");
    await site.protect();
    for (const row of [1, 2]) await site.write(row);
    await site.runOnBoth(INSTALL);
    await site.run(SCHEDULE);
    const { code, out, err } = await bed.rack.run(site.standby, "pentad service paths nginx");
    assert.deepEqual([code, out, err.includes("ha.no-paths")], [1, "", true]);
    await site.write(3);
    await site.run("rm /var/www/html/ledger/[12]");
    const said = await site.run(RESTORE);
    assert.match(said, PROTECTED);
    await site.run(`test -e ${/from before in (\S+),/.exec(said)?.[1]}/var/www/html/ledger/3`);
    await site.loseHost();
    await site.expectRows(1, 2);
    await site.bootStandby();
    await interruptWork(site);
    await must("cp", "-a", `${bed.rack.given}/backup`, folder);
  });
  await withBed(deb, [], async (bed) => {
    const site = new Site(bed, "nginx");
    await must("cp", "-a", `${folder}/backup`, bed.rack.given);
    await site.runOnBoth(INSTALL);
    assert.match(await site.run(REBUILD), PROTECTED);
    await site.loseHost();
    await site.expectRows(1, 2);
  });
});

/** The host of an unmanaged service reboots, and is then lost. */
async function interruptWork(site: Site): Promise<void> {
  await site.run("pentad service unmanage nginx --no-copy", site.standby);
  await site.expectRows(1, 2);
  assert.match(await site.run("pentad status || :"), /NOT protected: it is unmanaged/);
  for (
    const command of [
      `node drain ${site.host}`,
      "ha start systemd:nginx",
      "job run restic",
      "update --yes",
    ]
  ) {
    await site.expectRefusal(`pentad ${command}`, /pentad service manage/);
  }
  assert.ok(await site.bed.shutDown(site.host), "the shutdown ends");
  await site.bootUnmanagedHost();
  await site.expectRefusal("pentad service manage nginx", /systemctl start nginx/);
  await site.loseUnmanagedHost();
  site.host = site.standby;
  await site.run(`pentad service unmanage nginx --on ${site.host} --accept-loss`);
  await site.expectDown(site.host);
  await site.bed.boot(site.standby);
  assert.match(await site.run("systemctl start nginx; pentad service manage nginx"), PROTECTED);
  await site.expectRows(1, 2);
}
