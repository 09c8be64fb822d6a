/** Real cron, real timers and certbot's package follow nginx and PostgreSQL. */
import assert from "node:assert/strict";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing, finishAll, NODES } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { FACTS } from "../services/all.ts";
import { CRON_SOURCES, INSTALL_CRON_FILES, READ_OBSERVATIONS } from "./cron_files.ts";
import { checkTally, startTally } from "./first_protect.ts";
import { CHECK_PACKAGED_RUNS, updatePackagedJobs } from "./packaged_jobs.ts";

const NAME = "jobs follow their service through a move and a power cut";
const MINUTE = String.raw`$(date +\%R) $(hostname) $(grep -c pentad-job /proc/self/cgroup)`;
const SHOP = `MAILTO=""\n* * * * * root cd /var/www && echo "${MINUTE}" >> /given/minutes`;
/** systemd also signals processes that appear during a stop, so the cleanup ignores SIGTERM. */
const EXPORT = `#!/bin/sh
clean_up() { trap "" TERM; mountpoint /var/www >> /given/export; exit 1; }
cd /var/www; trap clean_up TERM
hostname >> /given/export
while [ -e /given/slow ]; do sleep 1; done; echo whole >> /given/export`;
const INSTALL = String.raw`apt-get install -qy --no-install-recommends cron certbot needrestart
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
  const options = `${FACTS.nginx.protectOptions} ${await startTally(bed)}`;
  const plan = await rack.must(
    "nodeA",
    `pentad protect nginx ${options} --config /etc/letsencrypt --yes 2>&1`,
  );
  await checkTally(bed);
  assert.deepEqual([...new Set(plan.match(/(?<=the job )\S+/g))], [
    "tally.timer",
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

/** These jobs run while the next scene does. */
async function addCronFiles(bed: Bed): Promise<void> {
  const { rack } = bed;
  await rack.must("plain", "apt-get install -qy --no-install-recommends cron");
  await finishAll(
    [...NODES, "plain"].map((host) =>
      rack.must(host, `systemctl stop cron\n${INSTALL_CRON_FILES}`)
    ),
  );
  await rack.must("plain", "systemctl start cron");

  // The first script is held first, so it cannot miss a minute that the second one has.
  await rack.must("nodeA", `pentad protect nginx --job ${CRON_SOURCES.join(" --job ")} --yes`);
  for (const node of NODES) {
    await bed.expectTrue(node, "test ! -x /etc/cron.hourly/20-upload; systemctl start cron");
  }
}

async function compareWithCron(bed: Bed): Promise<void> {
  const { rack } = bed;
  for (const host of ["plain", "nodeA"]) await bed.expectTrue(host, READ_OBSERVATIONS);
  const expected = await rack.must("plain", READ_OBSERVATIONS);
  assert.match(expected, /loaded-by-user.*Max processes +300/s);
  assert.equal(await rack.must("nodeA", READ_OBSERVATIONS), expected);
  // On the standby, cron starts `true` in place of the shell, and that loads the library too.
  assert.equal(await rack.must("nodeB", "ls -A -I loaded-by-user /var/tmp/seen"), "");
}

async function failAndMend(bed: Bed): Promise<void> {
  const { rack } = bed;
  const { err } = await rack.run("nodeB", "pentad job run dump");
  assert.ok(err.includes('"dumps" does not exist') && err.includes("ha.job-failed"), err);
  await bed.expectWarning("nodeB", /dump.timer of postgresql has failed on nodeA.*"dumps"/);
  assert.match(
    await bed.expectWarning("nodeA", /nodeB is not ready/),
    /pentad service fetch nodeA .usr.local.bin.dump/,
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

  // A dependency starts the timer's service only beside the data.
  await rack.must("nodeA", ": > /given/dumps");
  for (const node of NODES) {
    await rack.must(node, "systemd-run --wait -p Requires=dump.service -p After=dump.service true");
  }
  assert.deepEqual(readLines(bed, "dumps"), ["nodeA"]);
  await bed.expectQuiet("nodeA");
  await rack.must("nodeB", "grep -q pentad /etc/cron.d/shop; : > /given/minutes");
}

async function beginExport(bed: Bed, node: string): Promise<void> {
  // While the previous request is open, the same one would only follow it.
  await bed.expectTrue(node, "! pgrep -f '[p]entad job run export'");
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
  const restarts = await rack.must(
    "nodeA",
    `libc=$(readlink -f /usr/lib/*/libc.so.6); cp -p $libc $libc.new; mv $libc.new $libc; sync -f /
    needrestart -l -r l 2>&1`,
  );
  assert.match(restarts, /being deferred:.*pentad-job-export/s);

  for (const command of ["node drain nodeA --wait 5", "unprotect nginx --dry-run"]) {
    const { code, err } = await rack.run("nodeB", `pentad ${command}`);
    assert.ok(code !== 0 && err.includes("the job export is running"), err);
  }
  const said = await rack.must("nodeA", "pentad ha relocate group:nginx nodeB 2>&1");
  assert.match(said, /the job export is running/);
  await rack.must("nodeA", "pentad ha switchover ocf:postgresql --wait 300");
  await rack.must("nodeA", "systemctl is-active nginx; rm /given/slow");
  await bed.expectAllOn("nodeB");
  assert.deepEqual(readLines(bed, "export"), ["nodeA", "whole"]);

  await beginExport(bed, "nodeB");
  await rack.must("nodeB", "systemctl restart 'pentad-job-export-*'");
  await bed.expectWarning("nodeB", /export of nginx was cut off on nodeB/);
  assert.deepEqual(readLines(bed, "export"), ["nodeB", "/var/www is a mountpoint"]);

  // A stop does not wait, but ends the run before the data goes.
  await beginExport(bed, "nodeB");
  await rack.must("nodeB", "pentad ha stop group:nginx --wait 300");
  assert.deepEqual(readLines(bed, "export"), ["nodeB", "/var/www is a mountpoint"]);
  await rack.must("nodeB", "rm /given/slow; pentad ha start group:nginx --wait 300");
  await rack.must("nodeB", "pentad ha relocate group:nginx nodeB --wait 300");
  for (const job of ["export", "shop", "stock", "erp", "10-dump", "20-upload"]) {
    await rack.must("nodeB", `pentad job run ${job}`);
  }
  await bed.expectQuiet("nodeB");
  await bed.expectTrue("nodeB", "grep nodeB /given/minutes");
  await rack.must("nodeB", CHECK_PACKAGED_RUNS);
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

/** The standby is off meanwhile, and had the service when it went. */
async function giveBack(bed: Bed): Promise<void> {
  const { rack } = bed;
  for (const block of shellBlocks("jobs.md", "Removing a job")) await rack.must("nodeA", block);
  await rack.must("nodeA", "pentad unprotect nginx --yes");
  await bed.boot("nodeB");
  await bed.expectTrue(
    "nodeA",
    `echo '${SHOP}' | cmp - /etc/cron.d/shop; test -x /etc/cron.daily/export
    systemctl is-active certbot.timer; test ! -e /etc/systemd/system/certbot.service.d`,
  );
  await bed.expectTrue("nodeB", "! grep -E 'shop|export|certbot' /var/lib/pentad/jobs.json");
  await rack.must(
    "nodeB",
    `grep pentad /etc/cron.d/shop; test ! -x /etc/cron.daily/export
    systemctl start certbot.timer; ! systemctl is-active certbot.timer`,
  );
  await bed.expectTrue("nodeA", "grep 'nodeA 0' /given/minutes");
  await bed.expectTrue("nodeA", "grep -x '2 0' /var/tmp/stock");
}

/** Only the keeper is left to end the run. */
async function hangDaemon(bed: Bed): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeA", "sed -i 's/psql.*/sleep 1000/' /usr/local/bin/dump");
  await bed.expectTrue("nodeA", "pgrep -u postgres -x sleep");
  // Without the pulse, the keeper does not have the daemon restarted in time.
  await rack.must("nodeA", "ln -sf /dev/null /run/pentad/daemon.pulse");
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
    for (
      const scene of [
        protect,
        addCronFiles,
        updatePackagedJobs,
        failAndMend,
        compareWithCron,
        restartAndMove,
        cutPower,
        giveBack,
        hangDaemon,
      ]
    ) {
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
