/** The manual's recipes for backups run word for word, on the pair and on one server. */
import assert from "node:assert/strict";
import { everywhere, inOrder, shell, type Work } from "../actions/action.ts";
import { finishAll, NODES } from "../bed/bed.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import { PG_DATA } from "../services/postgresql.ts";
import { readRecipe, testStory } from "./story.ts";

const RESTIC = "Files with restic";
const PGBACKREST = "PostgreSQL with pgBackRest";
const PSQL = "runuser -u postgres -- psql -XAtq shop -c";
/** Leaves the record as a claim does whose promotion has failed: the next one skips a timeline. */
const SKIP_TIMELINE = `pentad config get ha/databases/postgresql |
  python3 -c 'import json, sys; r = json.load(sys.stdin); r["epoch"] += 1; print(json.dumps(r))' > /run/record
  pentad config set ha/databases/postgresql < /run/record`;

function follow(heading: string, index: number): Work {
  return (side) => side.follow(readRecipe(heading, index));
}

async function scheduleRestic({ bed, chosen, standby }: Scene): Promise<void> {
  await chosen.doToBoth("the installation", everywhere(readRecipe(RESTIC, 0)));
  // restic reports a file that vanishes while it reads, as nginx's temporary ones do.
  await chosen.stopWriting();
  await chosen.backUp(follow(RESTIC, 1));

  const { code, out, err } = await bed.run(standby, "pentad service paths nginx");
  assert.deepEqual([code, out, err.includes("ha.no-paths")], [1, "", true]);
}

async function restoreRestic({ chosen }: Scene): Promise<void> {
  const { acknowledged } = chosen.ledger;
  await chosen.restore(async (side) => {
    await side.shell(`rm /var/www/html/ledger/${acknowledged[0]}`);
    const said = await side.follow(readRecipe(RESTIC, 2));
    if (side.name === "plain") return;
    const kept = /from before in (\S+),/.exec(said)?.[1];
    await side.shell(`test -e ${kept}/var/www/html/ledger/${acknowledged.at(-1)}`);
  });
}

async function schedulePgBackRest({ chosen }: Scene): Promise<void> {
  await chosen.doToBoth(
    "the recipe",
    inOrder(everywhere(readRecipe(PGBACKREST, 0)), follow(PGBACKREST, 1)),
  );
  await chosen.expectQuiet();
  await chosen.pair.shell(SKIP_TIMELINE);
}

async function restoreToTime({ bed, chosen, active, standby }: Scene): Promise<void> {
  await chosen.backUp(shell(`${PSQL} 'select now()' > /mnt/backup/time`));
  await chosen.restore(async (side) => {
    const time = await side.inspect(`${PSQL} 'drop table ledger'; cat /mnt/backup/time`);
    await side.follow(readRecipe(PGBACKREST, 2).replace(/(?<=--target=')[^']+/, time));
  });
  // The backup names a synchronous follower, which must not hold up a write.
  await chosen.expectServing("before manage");
  await bed.shell(standby, "if pidof postgres; then exit 1; fi");

  await chosen.plain.follow(readRecipe(PGBACKREST, 3));
  const said = await bed.inTurn(() => bed.shell(active, readRecipe(PGBACKREST, 3)));
  await bed.shell(standby, `test -e ${/old copy in (\S+),/.exec(said)?.[1]}/PG_VERSION`);
  await chosen.pair.onEachHost(
    `if grep -E 'recovery_target|restore_command' ${PG_DATA}/*.conf; then exit 1; fi`,
  );

  // A recovery looks no further than the first history that is missing.
  const listed = await bed.shell(
    active,
    "cd /mnt/backup/pgbackrest/archive/main/17-1; wc -c *.history",
  );
  const timelines = listed.match(/\w{8}(?=\.history)/g)?.map((name) => parseInt(name, 16)) ?? [];
  const [first = 0] = timelines;
  assert.deepEqual(timelines, timelines.map((_, at) => first + at));
  assert.match(listed, /^ *0 /m, "a timeline was skipped");
}

async function findOldCopy({ bed, standby }: Scene): Promise<void> {
  await bed.shell(standby, "ls /var/lib/mysql.before-pentad.*/shop/ledger.ibd");
}

/** Both hosts are lost, and only nginx comes back. */
async function rebuild({ bed, twins, chosen }: Scene): Promise<void> {
  for (const twin of twins) {
    await twin.stopWriting();
    twin.isBroken = twin !== chosen;
  }
  for (const node of NODES) await bed.cutPower(node);
  await finishAll(NODES.map((node) => bed.renew(node)));
  await bed.shell("nodeA", "blkdiscard --force --zeroout /dev/drbd200; rm -r /given/drbd/nginx");
  await bed.formCluster();
  await chosen.plain.shell("rm -r /var/www/html/ledger");

  chosen.pair.home = "nodeA";
  chosen.pair.isUnmanaged = true;
  await chosen.restore(follow(RESTIC, 3));
  chosen.pair.isUnmanaged = false;
}

testStory("backups come back after takeovers, also onto two new hosts", {
  services: ["postgresql", "mariadb", "redis", "nginx"],
  // A repository on a file server needs the same owner on both hosts.
  bed: { differences: ["zone", "locale"] },
  procedures: {
    "schedule-restic": { run: scheduleRestic },
    "schedule-pgbackrest": { isPerService: true, run: schedulePgBackRest },
    "restore-restic": { isPerService: true, run: restoreRestic },
    "restore-to-time": { isPerService: true, run: restoreToTime },
    "find-old-copy": { isPerService: true, run: findOldCopy },
    "rebuild": { run: rebuild },
  },
  steps: [
    "protect",
    "schedule-pgbackrest@postgresql",
    "schedule-restic@nginx",
    "power-cut",
    // A former follower's data has a position of replication, which the backup brings back.
    "back-up@mariadb",
    "back-up@redis",
    "power-cut",
    "restore-restic@nginx",
    "restore-to-time@postgresql",
    "roll-back@mariadb",
    "find-old-copy@mariadb",
    "roll-back@redis",
    "power-cut",
    "rebuild@nginx",
    "move",
  ],
});
