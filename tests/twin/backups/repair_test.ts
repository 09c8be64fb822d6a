/** Services that have failed everywhere, or have no disk, are taken in hand. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { COMMAND_LIMIT_S, finishAll, type Node } from "../bed/bed.ts";
import { PROTECTED, Site, testManual, withBed } from "./site.ts";

const CONTROL = "/var/lib/postgresql/17/main/global/pg_control";

testManual("a service that has failed on both hosts is repaired by hand", repair);

function repair(deb: string): Promise<void> {
  return withBed(deb, ["nginx", "postgresql"], async (bed) => {
    const [web, database] = [new Site(bed, "nginx"), new Site(bed, "postgresql")];
    for (const site of [web, database]) {
      await site.protect();
      await site.write(1);
    }
    await web.run("mv /etc/nginx/nginx.conf /mnt/backup/; kill -KILL $(pidof nginx)");
    for (const node of [database.standby, database.host]) {
      await database.run(`mv ${CONTROL} /root/; kill -KILL $(pidof postgres) || :`, node);
    }
    await finishAll([awaitFailure(web, "systemd:nginx"), awaitFailure(database, "ocf:postgresql")]);
    await unmanage(web, "nginx");
    await web.run("mv /mnt/backup/nginx.conf /etc/nginx/; systemctl start nginx");
    assert.match(await web.run("pentad service manage nginx"), PROTECTED);
    await web.expectRows(1);

    await unmanage(database, "postgresql --no-copy");
    const start = `mv /root/pg_control ${CONTROL}; systemctl start postgresql`;
    await database.run(start);
    await database.write(2);
    // Its administrator prefers the other copy after all.
    await unmanage(database, `postgresql --on ${database.standby} --accept-loss`);
    await database.expectDown(database.standby);
    assert.match(await database.run(`${start}; pentad service manage postgresql`), PROTECTED);
    await database.expectRows(1);
    await handOverLoneUnit(web);
  });
}

async function awaitFailure({ bed }: Site, id: string): Promise<void> {
  await until(`${id} has failed everywhere`, COMMAND_LIMIT_S, async () => {
    const { resources = [] } = await bed.readStatus("nodeA") ?? {};
    return resources.some((each) => each.id === id && each.state === "error");
  });
}

async function unmanage(site: Site, words: string): Promise<void> {
  const said = await site.run(`pentad service unmanage ${words}`);
  site.host = /is yours on (node[AB])/.exec(said)?.[1] as Node;
}

async function handOverLoneUnit(site: Site): Promise<void> {
  await site.runOnBoth(
    "printf '[Service]\\nExecStart=sleep 9999\\n' > /etc/systemd/system/idle.service",
  );
  await site.run("systemctl start idle; pentad protect idle --yes; pentad service unmanage idle");
  assert.match(await site.run("systemctl restart idle; pentad service manage idle"), PROTECTED);
  await site.run("systemctl is-active idle");
}
