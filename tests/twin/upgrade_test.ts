/** Services that version 0.3.0 has protected gain this version's behavior from its package alone. */
import assert from "node:assert/strict";
import { FOURTH_RELEASE } from "../../mod/base/build/build.ts";
import { prints } from "./actions/action.ts";
import type { Scene } from "./lifecycle/procedure.ts";
import { testStory } from "./stories/story.ts";

const UPLOADS = "/home/shop/uploads";

/** The service's user owns the directory above this one, and so can put links beside it. */
async function addUploads({ chosen }: Scene): Promise<void> {
  await chosen.doToBoth("the uploads", async (side) => {
    await side.everywhere("install -d -o www-data /home/shop; echo only copy > /root/ledger");
    await side.follow(`install -d -o www-data ${UPLOADS}; echo photo > ${UPLOADS}/first
      pentad protect nginx --data ${UPLOADS} --yes`);
  });
  await chosen.addProbes("uploads", [prints(`cat /root/ledger ${UPLOADS}/first`)]);
}

async function placeLink({ chosen }: Scene): Promise<void> {
  await chosen.pair.shell(
    `runuser -u www-data -- ln -s /root/ledger ${UPLOADS}.from-pentad.stamp.next`,
  );
}

/** Under the old version, the follower has deleted the bookings by its own clock. */
async function compareCopies({ bed, chosen, active }: Scene): Promise<void> {
  const remedy = await bed.expectWarning(active, /different time zones/);
  assert.match(remedy, /pentad database compare mariadb/);
  assert.equal(await chosen.pair.admin("select @@global.binlog_format"), "ROW");

  const { code, out, err } = await bed.run(active, "pentad database compare mariadb");
  assert.equal(code, 1, out + err);
  assert.match(out + err, /bookings/);
  await chosen.remedy(({ subject }) => subject.test(remedy));
}

function awaitMountOptions({ bed, active }: Scene): Promise<void> {
  return bed.expectTrue(active, "findmnt -no OPTIONS /var/www | grep errors=remount-ro");
}

testStory("a pair of 0.3.0 upgrades under writes, gains the fixes, and survives a power cut", {
  release: FOURTH_RELEASE,
  services: ["mariadb", "nginx"],
  procedures: {
    "uploads": { isPerService: true, run: addUploads },
    "compare": { isPerService: true, isSeamless: true, run: compareCopies },
    "mount-options": { isPerService: true, isSeamless: true, run: awaitMountOptions },
    "link": { isPerService: true, isSeamless: true, run: placeLink },
  },
  steps: [
    "job",
    "protect",
    "uploads@nginx",
    "mariadb/local-time",
    "upgrade",
    "mount-options@nginx",
    "mariadb/stop-and-start",
    "compare@mariadb",
    "power-cut",
    "update",
    "link@nginx",
    "unprotect",
  ],
});
