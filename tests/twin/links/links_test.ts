/**
 * A service lives in its user's home, and that user places links before and during `protect`, a move,
 * a job and `unprotect`. What lies outside the service stays as it is, on both hosts.
 * `tests/host/fs/user_links_test.ts` tries every path at every step.
 */
import assert from "node:assert/strict";
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing, finishAll, NODES } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";

const NAME = "root follows no link of a service's user, from protect to unprotect";
const AS_USER = "cd /home/wiki; runuser -u wiki --";
/** The data and the cron file are named through links of root's. */
const PROTECT =
  "pentad protect wiki --data /srv/wiki --config /home/wiki/conf --job /etc/cron.d/wiki --size 256M --yes";

/** The service keeps exchanging a directory of its data with a link. */
const SERVICE = `#!/bin/sh
while sleep 1; do
  (cd /home/wiki/data && mv -T pages swap; mv -T link pages; mv -T swap link)
done`;
const INSTALL = String.raw`useradd -r -m -u 701 -g users wiki
install -d -m 700 /srv/outside
echo SECRET | tee /srv/outside/ledger > /srv/outside/page
echo '${SERVICE}' | install /dev/stdin /usr/local/bin/wiki
printf '%s\n' [Service] User=wiki ExecStart=/usr/local/bin/wiki [Install] WantedBy=multi-user.target \
  > /etc/systemd/system/wiki.service
ln -s /home/wiki/data /srv/wiki
echo '0 0 1 1 * wiki hostname >> /home/wiki/data/runs' > /etc/wiki.cron
mkdir -p /etc/cron.d; ln -s /etc/wiki.cron /etc/cron.d/wiki
${AS_USER} sh -ec 'mkdir -p conf data/pages; echo mine > data/pages/page
  for each in data/link conf/old.conf data.from-pentad data.set-aside conf.set-aside; do
    ln -s /srv/outside $each
  done
  for each in stamp stamp.next stamp.list; do ln -s /srv/outside/ledger data.from-pentad.$each; done'`;
/** Every link leads into /srv/outside, and a change to a file moves its ctime. */
const PICTURE = String.raw`find /srv -printf '%p %y %m %U %s %C@\n' | sort
grep ' /srv' /proc/mounts || :; grep -rsl SECRET /home/wiki /var/lib/pentad-services || :`;

/** Runs `body` while a link of the user's has taken the place of a name in its home. */
async function withLink(bed: Bed, host: string, name: string, body: () => Promise<unknown>) {
  await bed.shell(host, `${AS_USER} sh -c 'mv ${name} ${name}.real; ln -sT /srv/outside ${name}'`);
  await body();
  await bed.shell(
    host,
    `cd /home/wiki; rm ${name}; [ ! -e ${name}.real ] || mv ${name}.real ${name}`,
  );
}

async function expectRefusal(bed: Bed, host: string, command: string): Promise<void> {
  const { code, out } = await bed.run(host, `${command} 2>&1`);
  assert.equal(code, 1, out);
  assert.match(out, /ha.untrusted-link/);
  await bed.shell(host, "systemctl is-active wiki");
}

async function protect(bed: Bed): Promise<void> {
  await withLink(bed, "nodeA", "conf", () => expectRefusal(bed, "nodeA", PROTECT));
  await bed.shell("nodeA", `${PROTECT}; pentad protect wiki --yes`);
  await bed.expectQuiet("nodeA");
}

async function move(bed: Bed): Promise<void> {
  await withLink(bed, "nodeB", "conf", async () => {
    await bed.expectWarning("nodeA", /wiki\/conf is a symbolic link/);
    await bed.run("nodeA", "pentad ha relocate group:wiki nodeB --wait 60");
    await bed.expectTrue("nodeB", "pentad events | grep 'is a symbolic link.*ha.untrusted-link'");
    await bed.expectAllOn("nodeA");
  });
  await bed.shell("nodeA", "pentad ha relocate group:wiki nodeB --wait 120");
  await bed.expectAllOn("nodeB");
}

async function runJob(bed: Bed): Promise<void> {
  await bed.shell("nodeB", "pentad job run wiki; grep nodeB /srv/wiki/runs");

  // Now the cron file leads through the user's home.
  await bed.shell(
    "nodeB",
    `${AS_USER} ln -s /srv/outside/ledger cron; ln -sf $PWD/cron /etc/cron.d/wiki`,
  );
  await bed.expectWarning("nodeB", /wiki\/cron\b/);
  assert.notEqual((await bed.run("nodeB", "pentad job run wiki")).code, 0);
  await bed.shell("nodeB", "ln -sf /etc/wiki.cron /etc/cron.d/wiki");
}

async function unprotect(bed: Bed): Promise<void> {
  const command = "pentad unprotect wiki --yes";
  await withLink(bed, "nodeB", "data.pentad-copy", () => expectRefusal(bed, "nodeB", command));
  await bed.shell("nodeB", `${command}; systemctl is-active wiki; systemctl stop wiki`);
  assert.equal(
    (await bed.shell("nodeB", "cd /srv/wiki; grep -rh . . | sort")).trim(),
    "mine\nnodeB",
  );
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const bed = await Bed.make();
  const takePictures = () => Promise.all(NODES.map((node) => bed.rack.must(node, PICTURE)));
  try {
    await bed.open(await buildPackage(folder), []);
    await finishAll(NODES.map((node) => bed.shell(node, INSTALL)));
    await bed.shell("nodeA", "systemctl enable --now wiki");

    const before = await takePictures();
    for (const scene of [protect, move, runJob, unprotect]) {
      await scene(bed);
      assert.deepEqual(await takePictures(), before, scene.name);
    }
  } catch (error) {
    console.log(await bed.collectEvidence(60));
    throw error;
  } finally {
    await bed.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
