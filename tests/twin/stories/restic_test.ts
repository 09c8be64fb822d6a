/**
 * `pentad backup` on a pair, with Debian 13's restic and a real SFTP server. The commands of the manual
 * run word for word, but for the names. After `--`, the command line may name the steps to run.
 */
import assert from "node:assert/strict";
import type { ServiceBackupStatus } from "../../../mod/base/backups/status.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped } from "../../support/skip.ts";
import {
  BACKUP_HOST,
  LOOP_DEVICES,
  nameRepository,
  openBackupServer,
  SCRIPTS,
} from "../bed/backup_server.ts";
import { Bed, COMMAND_LIMIT_S, findMissing, finishAll, type Node, NODES } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { readRecipe } from "./story.ts";

const NAME = "a service is backed up and tried, through failures, a move and a power cut";
const REPOSITORY = nameRepository("shop");
const RESTIC = `RESTIC_PASSWORD_FILE=/given/password restic -r ${REPOSITORY}`;

const INSTALL =
  `printf '%s\\n' [Service] 'ExecStart=/bin/sleep infinity' > /etc/systemd/system/shop.service
printf '%s\\n' '#!/bin/sh' '{ echo $PENTAD_CODES; cat; } >> /given/notified' > /usr/local/bin/page
chmod +x /usr/local/bin/page; systemctl daemon-reload`;

const PROTECT = `mkdir -p /srv/shop/mail; cd /srv/shop; echo first > mail/order; ln mail/order link
chown 1234:5678 link; head -c 2M /dev/urandom > pack; cd /; systemctl start shop
pentad protect shop --data /srv/shop --size 128M --yes
pentad notify set pager script command=/usr/local/bin/page`;

/** Returns a block of the manual, for this bed. */
function quote(index: number): string {
  return readRecipe("Back a service up", index).replaceAll("office", "shop")
    .replace("sftp:backup@nas:/pentad", REPOSITORY).replace("/etc/postfix", "/srv/shop/mail");
}

async function readState(bed: Bed, node: Node): Promise<ServiceBackupStatus | undefined> {
  return (await bed.readStatus(node))?.service_backups?.[0];
}

async function show(bed: Bed, node: Node, script: string): Promise<string> {
  const said = await bed.shell(node, script);
  console.log(`${node}# ${script}\n${said}`);
  return said;
}

/** Runs a command that must fail with this code, in four parts. */
async function expectError(bed: Bed, line: string, code: string): Promise<string> {
  const { err } = await bed.run("nodeA", line);
  console.log(`nodeA# ${line}\n${err}`);
  assert.match(err, new RegExp(`^error: .+\\n  why +.+\\n  fix +.+\\n  code +${code}$`, "m"));
  return err;
}

/** The other host warns too, and the service has never stopped. */
async function expectFailure(bed: Bed, word: "run" | "trial", code: string): Promise<void> {
  await expectError(bed, `pentad backup ${word} shop`, code);
  const status = await bed.run("nodeB", "pentad status");
  console.log(status.out.match(/^! .*/gm)?.join("\n"));
  assert.deepEqual([status.code, status.out.includes(`! ${code}  `)], [3, true], status.out);
  await bed.shell("nodeA", "systemctl show -P MainPID shop | cmp - /given/pid");
}

/** Starts a backup that cannot end until its limit is lifted. Returns the time of its start. */
async function startSlowBackup(bed: Bed, node: Node): Promise<number> {
  const startedAt = Date.now();
  await bed.shell(
    node,
    `head -c 12M /dev/urandom > /srv/shop/large; pentad backup set shop --bandwidth 10K
    systemd-run --collect pentad backup run shop`,
  );
  await bed.expectTrue(node, "pgrep -f '^restic.* backup --json'");
  await bed.expectTrue(BACKUP_HOST, "ls /srv/nas/shop/locks | grep .");
  await bed.shell(node, "pentad backup set shop --bandwidth off");
  return startedAt;
}

async function expectMadeUp(bed: Bed, node: Node, since: number): Promise<void> {
  await until(`${node} makes up for the backup`, COMMAND_LIMIT_S, async () => {
    const state = await readState(bed, node);
    return state?.node === node && Date.parse(state.backup.succeeded_at ?? "") > since;
  });
  assert.deepEqual((await readState(bed, node))?.failures, []);
  await bed.shell(node, `${RESTIC} dump latest /srv/shop/large | cmp - /srv/shop/large`);
  await bed.expectTrue(BACKUP_HOST, "! ls /srv/nas/shop/locks | grep .");
}

const STEPS: Readonly<Record<string, (bed: Bed) => Promise<void>>> = {
  async "set"(bed) {
    await expectError(bed, "pentad backup set shop --repository /srv/usb", "backup.one-host");
    await bed.shell("nodeA", "test ! -e /srv/usb; if ls -A /srv | grep probe; then exit 1; fi");
    const { code, out, err } = await bed.run("nodeA", quote(0));
    console.log(err);
    assert.match(`${code} ${out}`, /^0 [\da-f-]{47}$/);
    Deno.writeTextFileSync(`${bed.rack.given}/password`, `${out}\n`);
    assert.equal((await bed.run("nodeA", quote(0))).out, "", "the password is shown once");
  },

  async "manual"(bed) {
    assert.match(await show(bed, "nodeB", quote(1)), /^[\da-f]{8}\t/m);
    assert.match(await show(bed, "nodeA", quote(2)), /^keeps +30 daily.*\n.*10 MiB\/s/m);
    assert.match(await show(bed, "nodeA", quote(3)), /has passed its trial/);
    await show(bed, "nodeB", `export RESTIC_PASSWORD_FILE=/given/password\n${quote(4)}`);
    const restored = await bed.shell(
      "nodeB",
      "stat -c '%u:%g %s' /root/restored/srv/shop/mail/order",
    );
    assert.equal(restored, "1234:5678 6");

    const shown = await show(
      bed,
      "nodeB",
      "script -qec 'pentad status; pentad status shop' /dev/null",
    );
    assert.match(shown, /shop +\d+ minutes? ago +\d+ minutes? ago +sftp:/);
    const metrics = await show(bed, "nodeB", "pentad metrics | grep ^pentad_service_backup");
    assert.match(metrics, /trial_last_success_timestamp_seconds\{service="shop"\} 1\d{9}/);
  },

  async "secrets"(bed) {
    const seen = await bed.shell(
      "nodeA",
      `mkdir /root/seen; cd /root/seen; pentad export > file; pentad config export tree
      pentad bundle; tar -xf *.tar*; journalctl > journal; pentad events > events
      pentad operation list --json > operations; pentad status --json > status || :
      grep -rlF -f /given/password -e 'OPENSSH PRIVATE KEY' . || echo none`,
    );
    assert.match(seen, /none$/);
  },

  async "full"(bed) {
    await bed.shell("nodeA", "head -c 4M /dev/urandom > /srv/shop/large");
    await bed.shell(BACKUP_HOST, SCRIPTS.fill);
    await expectFailure(bed, "run", "backup.full");
    await bed.shell(BACKUP_HOST, SCRIPTS.makeRoom);
    await bed.shell("nodeA", "pentad backup run shop");
  },

  async "unreachable"(bed) {
    await bed.shell(BACKUP_HOST, SCRIPTS.stop);
    await expectFailure(bed, "run", "backup.unreachable");
    await bed.shell(BACKUP_HOST, `${SCRIPTS.start}; systemctl kill --signal=STOP ssh`);
    await expectFailure(bed, "run", "backup.unreachable");
    await bed.shell(BACKUP_HOST, "systemctl kill --signal=CONT ssh");
  },

  async "wrong-password"(bed) {
    await bed.shell(
      "nodeA",
      `echo new > /given/new; ${RESTIC} key passwd --new-password-file /given/new`,
    );
    await expectFailure(bed, "run", "backup.wrong-password");
    // A warning must last a minute, and waits two more if one of an earlier step has just been sent.
    await until("the pager is told", COMMAND_LIMIT_S, async () => {
      return (await bed.run("nodeA", "grep -q backup.wrong-password /given/notified")).code === 0;
    });
    await show(bed, "nodeA", "cat /given/notified; mv /given/new /given/password");
    await bed.shell("nodeB", "pentad backup set shop --password-file /given/password");
    await bed.shell("nodeA", "pentad backup run shop");
  },

  async "damaged"(bed) {
    const flip = `for pack in $(find /srv/nas/shop/data -size +1M); do
      perl -e 'open F, "+<", shift; seek F, 5000, 0; read F, $_, 1; seek F, 5000, 0; print F ~$_' $pack
    done`;
    await bed.shell(BACKUP_HOST, flip);
    await expectFailure(bed, "trial", "backup.damaged");
    await bed.shell(BACKUP_HOST, flip);
    await bed.shell("nodeA", "pentad backup trial shop");
    await bed.expectQuiet("nodeB");
  },

  async "move"(bed) {
    const since = await startSlowBackup(bed, "nodeA");
    await bed.expectTrue("nodeB", "pentad operation list --json | grep -q 'backup run'");
    await show(
      bed,
      "nodeB",
      "timeout 4 script -qec 'pentad backup run shop' /dev/null | cat -v || :",
    );
    await bed.shell("nodeA", "pentad move shop nodeB; if pgrep restic; then exit 1; fi");
    await expectMadeUp(bed, "nodeB", since);
  },

  async "power-cut"(bed) {
    await bed.shell("nodeA", "pentad move shop nodeB");
    const since = await startSlowBackup(bed, "nodeB");
    await bed.cutPower("nodeB");
    await expectMadeUp(bed, "nodeA", since);
    await show(bed, "nodeA", "pentad backup list shop; pentad snapshot list shop");
  },

  async "unset"(bed) {
    await bed.shell("nodeA", `pentad backup unset shop; ${RESTIC} check`);
    await expectError(bed, "pentad backup run shop", "backup.not-set");
  },
};

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async (test) => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const bed = await Bed.make({ hasMapper: true, prepareBoot: () => LOOP_DEVICES });
  try {
    await bed.open(await buildPackage(folder), []);
    await openBackupServer(bed);
    await finishAll(NODES.map((node) => bed.shell(node, INSTALL)));
    await bed.shell("nodeA", `${PROTECT}; systemctl show -P MainPID shop > /given/pid`);

    const isChosen = (name: string) =>
      Deno.args.length === 0 || ["set", ...Deno.args].includes(name);
    for (const [name, step] of Object.entries(STEPS).filter(([name]) => isChosen(name))) {
      if (await test.step(name, () => step(bed))) continue;
      console.log(await bed.collectEvidence(60));
      if (name === "set") break;
    }
  } finally {
    await bed.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
