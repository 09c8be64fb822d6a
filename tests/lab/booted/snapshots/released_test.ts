/**
 * Version 0.4.0 protects a unit, which then gains its snapshots under writes, on real DRBD and dm-thin.
 * The commands of docs/snapshots.md follow, and a service that rewrites all its files again and again.
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../../mod/base/build/build.ts";
import { EXIT } from "../../../../mod/base/problem/problem.ts";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { releaseMissing } from "../../../daemon/built.ts";
import { shellBlocks } from "../../../support/manual.ts";
import { isSkipped } from "../../../support/skip.ts";
import { buildPackage, buildReleasedPackage } from "../../../twin/packages.ts";
import { BootedSite, NODE_NAMES } from "../site.ts";
import { INSTALL_OFFICE, Office } from "./office.ts";

const NAME = "a service of 0.4.0 gains snapshots under writes, and keeps its last good one";
const FILES = "/srv/office/files";
/** Overwrites each of the files, which nearly fill the disk. */
const REWRITE = `for file in ${FILES}/*; do
  dd if=/dev/urandom of=$file bs=1M count=10 conv=notrunc,fsync status=none
done`;

const STEPS = [
  protectWithRelease,
  upgrade,
  convert,
  takeAndRemove,
  rewriteRepeatedly,
  handOver,
  survivePowerCut,
  refuseName,
  loseDeviceMapper,
  protectAgain,
];

function findBlock(heading: string, at = 0): string {
  return shellBlocks("snapshots.md", heading)[at] ?? assert.fail(`${heading} has no such block`);
}

async function protectWithRelease({ site }: Office): Promise<void> {
  await site.protect([]);
  await site.run(
    "nodeA",
    `mkdir -p ${FILES}; systemctl start office
    pentad protect office --data /srv/office --size 128M --yes
    for number in $(seq 9); do head -c 10M /dev/urandom > ${FILES}/$number; done; sync`,
  );
}

async function upgrade(office: Office): Promise<void> {
  const { site } = office;
  await site.run("nodeA", "cp $(command -v pentad) /root/released");
  await site.run("nodeB", "dpkg --force-unsafe-io -i /root/new.deb");
  await site.heal();
  await office.expectRefusal("nodeB", "protect office --snapshots --yes", /nodeA runs an older/);

  await site.run("nodeA", "dpkg --force-unsafe-io -i /root/new.deb");
  await site.heal();
  assert.match(await site.run("nodeA", "pentad status"), /run pentad protect office --snapshots/);
  await office.expectRefusal("nodeB", "snapshot office", /pentad protect office --snapshots/);
}

async function convert(office: Office): Promise<void> {
  const { site } = office;
  const [sum, starts] = [await office.sumFiles(), await office.countStarts()];
  console.log(await site.run("nodeB", `exec 2>&1; ${findBlock("Give a service snapshots later")}`));

  assert.equal(await office.countStarts(), starts + 1);
  assert.equal(await office.sumFiles(), sum);
  await office.expectWrites();
  await site.until("the first snapshot is listed", async () => (await office.list()).count > 0);
  await site.heal();
  assert.doesNotMatch(await site.run("nodeA", "pentad status"), /no snapshots/);
  await office.expectRefusal("nodeA", "check upgrade /root/released", /disks with snapshots/);
  await site.run("nodeA", "pentad export > /root/all.yaml; pentad apply /root/all.yaml --dry-run");
}

async function takeAndRemove(office: Office): Promise<void> {
  const printed = await office.site.run("nodeB", findBlock("Take and list snapshots"));
  console.log(printed);
  assert.match(printed, /before-upgrade\s+requested/);
  await office.expectRefusal("nodeB", "snapshot office --name before-upgrade", /another name/);

  await office.site.run("nodeA", findBlock("Take and list snapshots", 1));
  await office.expectRefusal("nodeB", "snapshot remove office before-upgrade", /no-such-snapshot/);
  await office.site.run("nodeB", findBlock("How many are kept"));
  assert.equal((await office.list()).keep_daily, 30);
}

async function survivePowerCut(office: Office): Promise<void> {
  const { site } = office;
  const { id } = JSON.parse(await site.run("nodeA", "pentad snapshot office --json"));
  await office.expectWrites();
  await site.cutPower("nodeB");
  await office.moveTo("nodeA");
  await office.expectWrites();

  await site.run("nodeA", "pentad snapshot office");
  await site.heal();
  assert.ok((await office.list()).snapshots.some((each) => each.id === id));
}

async function rewriteRepeatedly(office: Office): Promise<void> {
  const { site, host } = office;
  await site.run(host, "pentad snapshot set office --hourly 0 --daily 0");
  const { id: good } = JSON.parse(await site.run(host, "pentad snapshot office --json"));
  await site.run(host, REWRITE);
  await site.run(host, "pentad snapshot set office --every 10s --hourly 2 --daily 0");
  await office.awaitSnapshots(2);
  await site.run(host, `${REWRITE}; pentad snapshot office; ${REWRITE}`);
  await site.run(host, "pentad snapshot set office --every 1d");

  await office.expectWrites();
  console.log(await site.run("nodeA", "pentad snapshot list office 2>&1"));
  assert.ok((await office.list()).snapshots.find(({ id }) => id === good)?.pinned);
  const { code, out } = await site.host("nodeA").run("pentad status");
  console.log(out);
  assert.equal(code, EXIT.degraded);
  assert.match(out, new RegExp(`lack of room.* since snapshot ${good}, which is kept`));
  assert.match(
    await site.run(host, "pentad events"),
    /office has lost \d+ snapshots? for lack/,
  );

  await site.run(host, `pentad snapshot remove office ${good}; pentad status`);
}

async function refuseName(office: Office): Promise<void> {
  const { site, host } = office;
  await site.run(host, `pentad snapshot office --name first; ${REWRITE}`);
  await office.expectRefusal("nodeA", "snapshot office --name second", /disk grow office \+1G/);

  console.log(await site.run("nodeA", `exec 2>&1; ${findBlock("Room")}`));
  await site.run("nodeA", "pentad snapshot office --name second");
  await site.run("nodeA", `pentad protect office --size 256M --yes || [ $? = ${EXIT.degraded} ]`);
  await site.run(host, "head -c 100M /dev/zero > /srv/office/more; rm /srv/office/more");
  await site.heal();
}

async function handOver(office: Office): Promise<void> {
  const { site, host } = office;
  const kept = "/var/backups/pentad/office/before-unmanage.*";
  const sum = await office.sumFiles();
  console.log(await site.run("nodeA", "pentad service unmanage office 2>&1"));
  await site.run(
    host,
    `rm ${FILES}/1; touch $(echo ${kept})/new && exit 1; cp ${kept}${FILES}/1 ${FILES}`,
  );
  assert.equal(await office.sumFiles(), sum);

  await site.run(host, `pentad service manage office || [ $? = ${EXIT.degraded} ]`);
  await site.heal();
  await site.run(host, "pentad move office nodeB");
  await office.moveTo("nodeB");
  await office.awaitTrue("nodeB", `test -s ${kept}${FILES}/1`);
  await site.run("nodeB", `pentad snapshot remove office $(basename ${kept}); ! ls -d ${kept}`);
}

async function loseDeviceMapper(office: Office): Promise<void> {
  const { site } = office;
  await site.run("nodeB", "mv /usr/sbin/dmsetup /root");
  await office.awaitTrue("nodeA", "pentad status | grep 'has snapshots, but.*dmsetup.*nodeB'");
  await site.run("nodeB", "mv /root/dmsetup /usr/sbin");
  await site.heal();
}

async function protectAgain(office: Office): Promise<void> {
  const { site } = office;
  const sum = await office.sumFiles();
  assert.match(await site.run("nodeA", "pentad unprotect office --yes 2>&1"), /snapshots go/);
  assert.equal(await office.sumFiles(), sum);

  const tidy = "rm -rf /var/lib/pentad-disks/office.img /srv/office.before-pentad";
  for (const node of NODE_NAMES) await site.run(node, tidy);
  const protect = "pentad protect office --data /srv/office";
  const tight = await site.host("nodeA").run(`${protect} --size 2G --dry-run 2>&1`);
  assert.match(tight.out, /no snapshots, because .* has less room; .* office --snapshots/);
  console.log(await site.run("nodeA", `${protect} --size 160M --yes 2>&1`));
  await site.run("nodeB", "pentad snapshot office --name again");
  await office.expectWrites();
}

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, labMissing() ?? releaseMissing(FIFTH_RELEASE)),
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-snapshots-" });
    const deb = await buildReleasedPackage(folder, FIFTH_RELEASE);
    const files = { "new.deb": await buildPackage(folder) };
    const script = `cp /mnt/new.deb /root\n${INSTALL_OFFICE}`;
    const scripts = { nodeA: script, nodeB: script };
    const site = await BootedSite.makeBare({ deb, files, scripts }, 0);
    try {
      const office = new Office(site);
      for (const step of STEPS) {
        await step(office);
        console.log(`${step.name} (${(performance.now() / 1000).toFixed(0)} s)`);
      }
    } catch (error) {
      for (const node of Object.values(site.nodes)) console.log(await node.events());
      throw error;
    } finally {
      site.hangUp();
      await site.lab.close();
      Deno.removeSync(folder, { recursive: true });
    }
  },
});
