/** A snapshot of Redis is restored. During the next work, its host is lost. */
import assert from "node:assert/strict";
import { PROTECTED, readBlocks, Site, testManual, withBed } from "./site.ts";

const [GO_ON] = readBlocks("Hands on");
const RESTORE = `pentad service unmanage redis
systemctl stop redis-server
mv /var/lib/redis/appendonlydir /root/
install -o redis -g redis -m 640 /mnt/backup/redis.rdb /var/lib/redis/appendonly.aof
systemctl start redis-server
pentad service manage redis`;

testManual(
  "Redis is protected again with a restored backup, or with the standby's copy",
  (deb) =>
    withBed(deb, ["redis"], async (bed) => {
      const site = new Site(bed, "redis");
      await site.protect();
      await site.write(1);
      await site.run("REDISCLI_AUTH=secret redis-cli --rdb /mnt/backup/redis.rdb");
      await site.write(2);
      assert.match(await site.run(RESTORE), PROTECTED);
      await site.expectRows(1);
      await site.write(3);

      await site.run("pentad service unmanage redis");
      await site.write(4);
      await site.loseUnmanagedHost();
      site.host = site.standby;
      await site.expectRefusal("pentad service manage redis", /--on nodeB --accept-loss/);
      await site.run(GO_ON);
      await site.run("systemctl start redis-server");
      await site.expectRefusal("pentad service manage redis", /nodeA is away[^]*NOT protected/);
      await site.expectRows(1, 3);
      await site.bootStandby();
      await site.run("ls /var/lib/redis.before-pentad.*/appendonlydir", site.standby);
      await site.loseHost();
      await site.expectRows(1, 3);
    }),
);
