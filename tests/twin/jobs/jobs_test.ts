/** Real cron, real timers and certbot's package follow nginx and PostgreSQL. */
import assert from "node:assert/strict";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing, finishAll, NODES } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { FACTS } from "../services/all.ts";

const NAME = "jobs follow their service through a move and a power cut";
const MINUTE = String.raw`$(date +\%R) $(hostname) $(grep -c pentad-job /proc/self/cgroup)`;
const SHOP = `MAILTO=""\n* * * * * root cd /var/www && echo "${MINUTE}" >> /given/minutes`;
const EXPORT = `#!/bin/sh
cd /var/www; trap "mountpoint /var/www >> /given/export; exit 1" TERM
hostname >> /given/export
while [ -e /given/slow ]; do sleep 1; done`;
const INSTALL = String.raw`apt-get install -qy --no-install-recommends cron certbot
echo '${SHOP}' > /etc/cron.d/shop
echo '${EXPORT}' | install /dev/stdin /etc/cron.daily/export
cd /etc/systemd/system
printf '[Timer]\nOnCalendar=2100-01-01\n' > dump.timer
printf '[Service]\nType=oneshot\nUser=postgres\nExecStart=/usr/local/bin/dump
ExecStartPost=+/bin/sh -c "hostname >> /given/dumps"\n' > dump.service
systemctl daemon-reload
systemctl start cron certbot.timer dpkg-db-backup.timer logrotate.timer; sync -f /`;
const DUMP = String.raw`printf '#!/bin/sh\nexec psql shop -c "insert into dumps values (1)"\n' |
  install /dev/stdin /usr/local/bin/dump`;

function readLines(bed: Bed, name: string): string[] {
  return Deno.readTextFileSync(`${bed.rack.given}/${name}`).trim().split("\n");
}

async function protect(bed: Bed): Promise<void> {
  const { rack } = bed;
  await finishAll(NODES.map((node) => rack.must(node, INSTALL)));
  await rack.must(
    "nodeA",
    `${DUMP}; systemctl start dump.timer; pentad protect postgresql --job dump.timer --yes`,
  );
  const plan = await rack.must(
    "nodeA",
    `pentad protect nginx ${FACTS.nginx.protectOptions} --config /etc/letsencrypt --yes 2>&1`,
  );
  assert.deepEqual([...new Set(plan.match(/(?<=the job )\S+/g))], [
    "/etc/cron.d/shop",
    "/etc/cron.daily/export",
    "certbot.timer",
  ]);
  await bed.expectWarning("nodeB", /certbot.timer calls certbot/);
  const readPid = () => rack.must("nodeA", "cat /run/nginx.pid");
  const pid = await readPid();
  for (const block of shellBlocks("jobs.md", "Adding a job")) {
    console.log(await rack.must("nodeA", block));
  }
  await rack.must(
    "nodeB",
    "pentad protect nginx --job /etc/cron.daily/export --yes; pentad job run certbot",
  );
  assert.equal(await readPid(), pid);
  assert.match(
    await rack.must(
      "nodeA",
      "pentad export | tee /root/all.yaml; pentad apply --dry-run /root/all.yaml",
    ),
    /dump.timer/,
  );
}

async function failAndMend(bed: Bed): Promise<void> {
  const { rack } = bed;
  const { err } = await rack.run("nodeB", "pentad job run dump");
  assert.ok(err.includes('"dumps" does not exist') && err.includes("ha.job-failed"), err);
  await bed.expectWarning("nodeB", /dump.timer of postgresql has failed on nodeA.*"dumps"/);
  assert.match(
    await bed.expectWarning("nodeA", /nodeB is not ready/),
    /rsync -saRL nodeA:.usr.local.bin.dump/,
  );
  // What a package's update does.
  await rack.must(
    "nodeB",
    `${DUMP}; echo '${SHOP}' > /etc/cron.d/shop
    systemctl reenable certbot.timer; systemctl restart certbot.timer; ! systemctl is-active certbot.timer`,
  );
  await rack.must(
    "nodeA",
    "runuser -u postgres -- psql shop -c 'create table dumps (n int)'; pentad job run dump",
  );
  await bed.expectQuiet("nodeA");
  await rack.must("nodeB", "grep -q pentad /etc/cron.d/shop; : > /given/minutes");
}

async function beginExport(bed: Bed, node: string): Promise<void> {
  await bed.rack.must(
    node,
    ": > /given/slow; : > /given/export; systemd-run pentad job run export",
  );
  await bed.expectTrue(node, "test -s /given/export");
}

async function restartAndMove(bed: Bed): Promise<void> {
  const { rack } = bed;
  await beginExport(bed, "nodeA");
  await rack.must("nodeA", "systemctl restart pentad");
  await bed.expectTrue("nodeA", "pentad job run certbot");
  assert.match(await rack.must("nodeA", "pentad job list"), /^export\s.*running/m);
  await rack.must(
    "nodeA",
    "pentad ha relocate group:nginx nodeB; pentad ha switchover ocf:postgresql",
  );
  await bed.expectAllOn("nodeB");
  await bed.expectWarning("nodeB", /export of nginx was cut off on nodeA/);
  assert.deepEqual(readLines(bed, "export"), ["nodeA", "/var/www is a mountpoint"]);
  await rack.must("nodeA", "rm /given/slow; pentad job run export");
  await bed.expectQuiet("nodeB");
  await bed.expectTrue("nodeB", "grep nodeB /given/minutes");
}

async function cutPower(bed: Bed): Promise<void> {
  const { rack } = bed;
  await beginExport(bed, "nodeB");
  const edit =
    `sed -i 's|2100-01-01|*:*:0/5|' /etc/systemd/system/dump.timer; systemctl daemon-reload`;
  await finishAll(NODES.map((node) => rack.must(node, edit)));
  await bed.expectTrue("nodeB", "grep nodeB /given/dumps");
  await bed.cutPower("nodeB");
  await rack.must("nodeA", ": > /given/dumps");
  await bed.expectAllOn("nodeA");
  await bed.expectWarning("nodeA", /export of nginx was cut off on nodeB/);
  await bed.expectTrue("nodeA", "grep nodeA /given/dumps; tail -n 1 /given/minutes | grep nodeA");
  assert.deepEqual(readLines(bed, "export"), ["nodeB"]);
  console.log(await rack.must("nodeA", "pentad job list; cat /given/minutes"));
  assert.deepEqual(
    readLines(bed, "minutes").filter((line) => line.endsWith(" 0")),
    [],
    "cron has run it",
  );
  assert.doesNotMatch(await rack.must("nodeA", "pentad config history"), /starts a run/);
  assert.match(await rack.must("nodeA", "pentad config history ha/jobs/shop"), /starts a run/);
}

/** The standby is away meanwhile. */
async function giveBack(bed: Bed): Promise<void> {
  const { rack } = bed;
  for (const block of shellBlocks("jobs.md", "Removing a job")) await rack.must("nodeA", block);
  await rack.must("nodeA", "pentad unprotect nginx --yes");
  await bed.boot("nodeB");
  for (const node of NODES) {
    await bed.expectTrue(
      node,
      `echo '${SHOP}' | cmp - /etc/cron.d/shop; test -x /etc/cron.daily/export
      systemctl is-active certbot.timer`,
    );
  }
  await bed.expectTrue("nodeA", "grep 'nodeA 0' /given/minutes");
}

/** Only the keeper is left to end the run. */
async function hangDaemon(bed: Bed): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeA", "sed -i 's/psql.*/sleep 1000/' /usr/local/bin/dump");
  await bed.expectTrue("nodeA", "pgrep -u postgres -x sleep");
  await rack.must("nodeA", "systemctl kill --kill-whom=main --signal=STOP pentad");
  await bed.expectTrue(
    "nodeA",
    "grep 'undone: job:dump' /run/pentad/keeper.log; journalctl -u dump.service | grep code=killed",
  );
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const bed = await Bed.make();
  try {
    await bed.open(await buildPackage(folder), ["postgresql", "nginx"]);
    for (const scene of [protect, failAndMend, restartAndMove, cutPower, giveBack, hangDaemon]) {
      await scene(bed);
      console.log(`${(performance.now() / 1000).toFixed(0)} s: ${scene.name}`);
    }
  } catch (error) {
    console.log(await bed.collectEvidence());
    throw error;
  } finally {
    await bed.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
