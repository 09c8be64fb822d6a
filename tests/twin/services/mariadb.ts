/** MariaDB, from Debian's packages. @module */
import type { ServiceFacts } from "./service.ts";

const SHOP = "-u app -psecret shop";

export const MARIADB: ServiceFacts = {
  units: ["mariadb", "mariadb"],
  program: "mariadbd",
  resources: ["ocf:mariadb", "ocf:mariadb"],
  protectOptions: "",
  seed: `sed -i '/^bind-address/s/127.0.0.1/0.0.0.0/' /etc/mysql/mariadb.conf.d/50-server.cnf
    systemctl start mariadb
    mariadb -e "create database shop; create table shop.ledger (n bigint primary key);
      create table shop.conversions (n int primary key);
      grant all on shop.* to app identified by 'secret'"`,
  isDurable: true,
  write: (row) => `insert into ledger values (${row})`,
  list: "select n from ledger",
  probes: ["select from_unixtime(86400), from_unixtime(15724800), dayname('2020-01-01')"],
  job: {
    scheduler: "cron",
    command: `mariadb-dump --compact --single-transaction ${SHOP} ledger > /mnt/backup/mariadb.sql`,
    list: "cat /mnt/backup/mariadb.sql",
  },
  backUp: `mariadb-backup --backup --user=root --target-dir=$PWD
    mariadb-backup --prepare --target-dir=$PWD`,
  restore: `find /var/lib/mysql -mindepth 1 -delete
    mariadb-backup --copy-back --target-dir=$PWD --datadir=/var/lib/mysql
    chown -R mysql: /var/lib/mysql`,
  nextVersion: {
    edits: {
      "mariadb-common":
        `printf '[mariadbd]\\nmax_error_count = %s\\n' $release >> etc/mysql/mariadb.cnf
        convert "mariadb ${SHOP} -e 'insert into conversions select count(*) from conversions'"`,
      "mariadb-server-core": "stamp usr/sbin/mariadbd",
      // It depends on the server's exact version.
      "mariadb-plugin-provider-lz4": ":",
    },
    probes: ["select @@max_error_count", "select count(*) from conversions"],
    conffile: "/etc/mysql/mariadb.cnf",
  },
};
