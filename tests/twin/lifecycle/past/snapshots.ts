/** Snapshots, the returns to them, and their troubles. Each step first takes what it needs. @module */
import assert from "node:assert/strict";
import type { SnapshotList } from "../../../../mod/base/snapshots/status.ts";
import { judgeFailure } from "../../oracle.ts";
import type { Twin } from "../../twin.ts";
import type { Scene } from "../procedure.ts";
import { apply, type Change, editSite, keepState, PAGES, planReturn, SITE } from "./past.ts";

/** This belongs to the host, and only root may change it. */
const OUTSIDE = "/srv/outside";
/** The disk has 256 MiB, and its pool a little more than twice that. */
const REWRITE = "dd if=/dev/zero of=/var/www/bulk bs=1M count=160 conv=notrunc,fsync status=none";
const REWRITES = 4;
const THINNED = /nginx has lost \d+ snapshots? for lack of room/;

async function listNames({ service, pair }: Twin): Promise<(string | null)[]> {
  const list: SnapshotList = JSON.parse(
    await pair.inspect(`pentad snapshot list ${service} --json`),
  );
  return list.snapshots.map(({ name }) => name);
}

export async function planSnapshot(twin: Twin): Promise<Change> {
  const name = `twin-${crypto.randomUUID().slice(0, 8)}`;
  await editSite(twin);
  return {
    command: `pentad snapshot ${twin.service} --name ${name}`,
    isDone: async () => (await listNames(twin)).includes(name),
    async mirror(rows) {
      const former = twin.past.snapshot;
      twin.past.snapshot = { ...await keepState(twin, rows), name };
      // Named snapshots would use up the room.
      if (former) await twin.command(`pentad snapshot remove ${twin.service} ${former.name}`);
    },
  };
}

/** Plans a restore from the last snapshot. `change` first makes the present state a different one. */
export async function planRestore(
  twin: Twin,
  path?: string,
  change = () => editSite(twin),
): Promise<Change> {
  if (twin.past.snapshot === undefined) await apply(twin, await planSnapshot(twin));
  const target = twin.past.snapshot ?? assert.fail("There is no snapshot");
  await change();

  const command = `pentad restore ${twin.service} --to ${target.name} ${path ?? ""} --yes`;
  return await planReturn(twin, { command, target, path });
}

export async function planUndo(twin: Twin): Promise<Change> {
  if (twin.past.undo === undefined) await apply(twin, await planRestore(twin));
  await editSite(twin);
  return await (twin.past.undo ?? assert.fail("The restore has not said how to undo it"))();
}

/** The service's user replaces a directory by a link that leads out of the disk. */
export async function restoreOverLink(
  { bed, observer, chosen: twin, active }: Scene,
): Promise<void> {
  const readOutside = () => bed.shell(active, `find ${OUTSIDE} -printf '%p %u %C@\\n'`);
  await bed.shell(active, `mkdir -p ${OUTSIDE}; echo host > ${OUTSIDE}/index`);
  const outside = await readOutside();
  const placeLink = async () => {
    await editSite(twin);
    await twin.doToBoth(
      "a link",
      (side) =>
        side.shell(
          `cd ${SITE}; runuser -u www-data -- sh -c 'mv pages old; ln -s ${OUTSIDE} pages'`,
        ),
    );
  };

  const behind = await planRestore(twin, `${PAGES}/index`, placeLink);
  const ending = await bed.inTurn(() => bed.run(active, behind.command));
  await observer.report(judgeFailure(twin.service, ending, /symbolic link/));
  await twin.expectSame();

  await bed.inTurn(async () => apply(twin, await planRestore(twin, PAGES, placeLink)));
  if (await readOutside() !== outside) await twin.fail(`a restore has changed ${OUTSIDE}`);
  // The status would rightly warn of the link that an undo brings back.
  twin.past.undo = undefined;
}

/** A file is rewritten after each snapshot, until they cannot all be kept. The named one must stay. */
export async function fillPool({ bed, chosen: twin, active }: Scene): Promise<void> {
  const { service } = twin;
  if (twin.past.snapshot === undefined) await apply(twin, await planSnapshot(twin));
  twin.past.undo = undefined;

  for (let count = 0; count < REWRITES; count++) {
    await twin.command(`pentad snapshot ${service}`);
    await twin.doToBoth("a rewrite", (side) => side.shell(REWRITE));
  }
  await twin.doToBoth("the cleanup", (side) => side.shell("rm /var/www/bulk"));

  twin.excuseWarning(THINNED);
  await bed.expectWarning(active, THINNED);
  if (!(await listNames(twin)).includes(twin.past.snapshot?.name ?? "")) {
    await twin.fail("a named snapshot has gone for lack of room");
  }
}
