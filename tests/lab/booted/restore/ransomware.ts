/** The server's root encrypts all its files, and each host in turn returns it to the last hour. @module */
import assert from "node:assert/strict";
import { EXIT } from "../../../../mod/base/problem/exit.ts";
import type { Snapshot } from "../../../../mod/base/snapshots/catalog.ts";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { typeLine } from "../reader.ts";
import { installNewMachine } from "../recovery/hosts.ts";
import { command, log } from "../servers/steps.ts";
import { RANSOMWARE, ROOTFS } from "./office.ts";
import type { Scene } from "./scene.ts";

/** Sums those files of the encrypted server that neither its shutdown nor a failed boot changes. */
const SUM = `cd ${ROOTFS}
find etc usr/sbin var/lib/mysql var/lib/postgresql var/mail -type f -print0 | sort -z | xargs -0 cat | cksum`;
const LIST_DEVICES = "stat -Lc %Hr:%Lr /dev/mapper/pentad.* /dev/drbd[0-9]*";
/** Takes the numbers of the host's devices, and prints each way to a snapshot that the server has. */
const LOOK_FOR_SNAPSHOTS =
  `find / /dev -xdev -type b; grep pentad.drbd /proc/mounts | grep -v live || :
ls -d /dev/mapper /run/pentad /var/lib/pentad-services /../source 2> /dev/null || :
for each; do ! mknod /root/node b \${each%:*} \${each#*:} 2> /dev/null || echo $each; done`;

/** What the attack has left, and what there was before. */
interface Attack {
  readonly hourly: Snapshot;
  /** The time of day at which it began, as an administrator types it. */
  readonly time: string;
  readonly sum: string;
}

export async function playRansomware(scene: Scene): Promise<void> {
  const { site } = scene;
  const attack = await encrypt(scene);
  await undoReturn(scene, attack, await returnToLastHour(scene, attack));
  log("ok: the server has returned to the last hour, and that is undone");

  const victim = await scene.findHolder();
  await site.cutPower(victim);
  const heir = await scene.findHolder();
  log(`${victim} has lost power, and ${heir} has taken over`);
  await undoReturn(scene, attack, await returnToLastHour(scene, attack));
  const undo = await returnToLastHour(scene, attack);
  log(`ok: the same after a takeover`);

  await installNewMachine(site, victim);
  await typeLine(site.lab, `${heir}# pentad deploy ${victim} --replace`);
  await site.heal();
  await site.cutPower(heir);
  log(`${heir} has lost power, and the new ${await scene.findHolder()} has taken over`);
  await undoReturn(scene, attack, undo);
  await returnToLastHour(scene, attack);
  log("ok: the same on a replaced host");
  scene.clerks.forgetSince(attack.hourly.takenAt);
}

async function encrypt(scene: Scene): Promise<Attack> {
  const { site, office } = scene;
  const hourly = await scene.awaitHourlySnapshot();
  const holder = await scene.findHolder();

  const devices = (await site.run(holder, LIST_DEVICES)).trim().split("\n");
  const ways = await office.run(`set -- ${devices.join(" ")}; ${LOOK_FOR_SNAPSHOTS}`);
  assert.equal(ways, "", "the server's root finds no way to a snapshot");
  log(
    `ok: the server's root reaches none of the ${devices.length} devices that hold its snapshots`,
  );

  const time = new Date().toISOString().slice(11, 19);
  const count = await office.run(`exec perl -e ${shellWord(RANSOMWARE)}`);
  log(`from ${time} on, the server's root has encrypted its ${count} files`);
  assert.doesNotMatch(await site.run(holder, `cat ${ROOTFS}/etc/passwd`), /root:/);
  await command(site, holder, "pentad snapshot list office");
  return { hourly, time, sum: await site.run(holder, SUM) };
}

/** Returns the command that undoes it. */
async function returnToLastHour(scene: Scene, { hourly, time }: Attack): Promise<string> {
  const said = await command(scene.site, scene.node, `pentad restore office --to ${time} --yes`);
  assert.match(said, new RegExp(`^office returns to snapshot ${hourly.id} of `, "m"));
  log(await scene.clerks.expectStateOf(hourly.takenAt));
  return /^To undo that, run: (.*)/m.exec(said)?.[1] ?? assert.fail("no command undoes it");
}

/** The encrypted server cannot boot, which the command must say. */
async function undoReturn(scene: Scene, { sum }: Attack, undo: string): Promise<void> {
  const { site } = scene;
  const said = await command(site, scene.node, `${undo} --yes || echo "exit $?"`);
  assert.match(said, new RegExp(`does not start.*ha.restore-incomplete.*exit ${EXIT.failed}`, "s"));

  // pentad keeps trying it on both hosts, so the disk may be on its way.
  let found: string | null = null;
  await site.until("the files can be read", async () => {
    const { code, out, err } = await site.host(await scene.findHolder()).run(`set -e; ${SUM}`);
    found = code === 0 && err === "" ? out.trim() : null;
    return found !== null;
  });
  assert.equal(found, sum, "the server has its encrypted files again");
}
