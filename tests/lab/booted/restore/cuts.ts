/** The host with the disk loses power at the decisive moments of a restore, and the other one goes on. @module */
import assert from "node:assert/strict";
import { shellBlocks } from "../../../support/manual.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { typeLine } from "../reader.ts";
import { log } from "../servers/steps.ts";
import { ROOTFS } from "./office.ts";
import type { Scene } from "./scene.ts";

const DISK = ROOTFS.replace("/rootfs", "");
const PATHS = ["/etc/postfix", "/etc/motd"];
/** Lists the paths, with all that a restore must bring back. */
const DESCRIBE = `find ${PATHS.join(" ")} -printf '%p %y %m %U %G %s %T@ %l\\n' | sort`;

/** At each of these moments, a test on the host begins to succeed. */
const CUTS = [
  ["the clone is being prepared", [], "grep -q 'pentad.drbd[0-9]*.view.* rw,' /proc/mounts"],
  ["the return is committed", [], "grep -q 'unmounting the disk' /etc/pve/ha/operations/$ID"],
  ["the files are being copied", PATHS, `ls ${DISK}/.restore/*/files/rootfs`],
  ["the files change places", PATHS, `grep -q '"replaced":[0-9]' ${DISK}/.restore/*/record.json`],
] as const;

export async function playCuts(scene: Scene): Promise<void> {
  const { site, office, clerks } = scene;
  await site.heal();
  const { id, takenAt } = await scene.awaitHourlySnapshot();
  const wanted = await office.run(DESCRIBE);

  for (const [moment, paths, test] of CUTS) {
    await office.run("rm -r /etc/motd /etc/postfix/master.cf; touch /etc/postfix/stray; sync");
    const before = await scene.listSnapshots();
    const { result } = await restoreWithCut(scene, { to: String(id), paths }, test);

    await office.expectServing("server");
    assert.equal(await office.run(DESCRIBE), wanted, "the files are those of the snapshot");
    if (paths.length === 0) log(await clerks.expectStateOf(takenAt));
    assert.ok(before.every((each) => each.id !== result.undo.snapshot), "the undo is new");
    log(`ok: a power cut while ${moment}`);
    await site.heal();
  }

  clerks.forgetSince(takenAt);
  assert.equal(await site.run(await scene.findHolder(), `ls -A ${DISK} | grep restore || :`), "");
}

/** Types the manual's commands at a terminal, and compares the time of a restore with that of a move. */
export async function playManual(scene: Scene): Promise<void> {
  const { site, office } = scene;
  const type = async (line = "") => {
    const began = performance.now();
    await typeLine(site.lab, `${scene.node}# ${line.trim()}`);
    return Math.round((performance.now() - began) / 1000);
  };
  await site.heal();
  await type("pentad snapshot office --name before-upgrade");
  const wanted = await office.run(DESCRIBE);

  await office.run("rm -r /etc/postfix");
  await type(shellBlocks("snapshots.md", "Restore single files")[0]);
  assert.equal(await office.run(DESCRIBE), wanted);

  await office.run("rm /etc/motd");
  const restoreS = await type(shellBlocks("snapshots.md", "Restore a snapshot")[0]);
  assert.equal(await office.run(DESCRIBE), wanted);
  log(`the restore has taken ${restoreS} s, and a move ${await type("pentad move office")} s`);
  await type("pentad snapshot remove office before-upgrade");
}

async function restoreWithCut(
  scene: Scene,
  { to, paths }: { readonly to: string; readonly paths: readonly string[] },
  test: string,
) {
  const { site } = scene;
  const holder = await scene.findHolder();
  const other = site.nodes[holder === "nodeA" ? "nodeB" : "nodeA"];
  const [route, input] = paths.length === 0
    ? ["restore", { to }]
    : ["restore-paths", { to, paths }];
  const { id } = await other.ask("POST", `/v1/services/office/${route}`, input, BEGIN_SECONDS);

  await site.run(holder, `ID=${id}; until ${test} > /dev/null 2>&1; do sleep 0.05; done`);
  await site.cutPower(holder);
  const read = () => other.ask("GET", `/v1/operations/${id}`);
  const { status, progress } = await read();
  assert.equal(status, "running", "the cut has interrupted it");
  log(`${holder} has lost power at "${progress}"`);

  await site.until("the restore ends", async () => (await read()).status !== "running");
  const ended = await read();
  assert.equal(ended.status, "done", ended.problem?.why);
  return ended;
}
