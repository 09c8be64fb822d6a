/** A physical backup of MariaDB is restored on another host than it came from. */
import assert from "node:assert/strict";
import { PROTECTED, Site, testManual, withBed } from "./site.ts";

const BACKUP = "mariadb-backup --target-dir=/mnt/backup/mariadb 2> /run/backup.log";
const RESTORE = `pentad service unmanage mariadb
systemctl stop mariadb
find /var/lib/mysql -mindepth 1 -delete
${BACKUP} --copy-back --datadir=/var/lib/mysql
chown -R mysql: /var/lib/mysql
systemctl start mariadb
pentad service manage mariadb`;

testManual(
  "MariaDB is protected again with a restored backup",
  (deb) =>
    withBed(deb, ["mariadb"], async (bed) => {
      const site = new Site(bed, "mariadb");
      await site.protect();
      await site.write(1);
      // A former follower's data has a position of replication, which the backup brings back.
      await site.run("pentad ha switchover ocf:mariadb --wait 120");
      await site.expectProtected();
      await site.run(`${BACKUP} --backup --user=root; ${BACKUP} --prepare`);
      await site.write(2);
      await site.run("pentad ha switchover ocf:mariadb --wait 120");
      await site.expectProtected();
      assert.match(await site.run(RESTORE), PROTECTED);
      await site.run("ls /var/lib/mysql.before-pentad.*/shop/ledger.ibd", site.standby);
      await site.write(3);
      await site.loseHost();
      await site.expectRows(1, 3);
      await site.bootStandby();
    }),
);
