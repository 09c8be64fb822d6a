/** PostgreSQL, from Debian's package. @module */
import type { ServiceFacts } from "./service.ts";

export const PG_CONFIG = "/etc/postgresql/17/main";
export const PG_DATA = "/var/lib/postgresql/17/main";
const SHOP = "postgresql://app:secret@127.0.0.1/shop";
const CONFFILE = `${PG_CONFIG}/conf.d/vendor.conf`;

export const POSTGRESQL: ServiceFacts = {
  units: ["postgresql", "postgresql@17-main"],
  program: "postgres",
  resources: ["ocf:postgresql", "ocf:postgresql"],
  protectOptions: "",
  seed: `pg_conftool set listen_addresses '*'
    echo 'host all all samenet scram-sha-256' >> ${PG_CONFIG}/pg_hba.conf
    systemctl start postgresql
    runuser -u postgres -- psql -q -v ON_ERROR_STOP=1 -c "create user app password 'secret'" \\
      -c "create user boss superuser password 'secret'" -c 'create database shop owner app' \\
      -c '\\c shop' -c 'alter default privileges grant all on tables to app' \\
      -c 'create table ledger (n bigint primary key)' -c 'create table conversions (n int primary key)'`,
  isDurable: true,
  write: (row) => `insert into ledger values (${row})`,
  list: "select n from ledger",
  probes: ["select to_char(to_timestamp(0), 'TMDay HH24:MI'), 1.5::money, 'a' < 'B'"],
  job: {
    scheduler: "timer",
    command: `pg_dump -at ledger ${SHOP} > /mnt/backup/postgresql.sql`,
    list: "cat /mnt/backup/postgresql.sql",
  },
  backUp: "chown postgres .; runuser -u postgres -- pg_basebackup -D . -Ft -X fetch -c fast",
  restore: `unpack() { find $2 -mindepth 1 -delete; tar -xf $1.tar -C $2; chown -R postgres: $2; }
    unpack base ${PG_DATA}
    while read -r id place; do unpack $id $place; done < ${PG_DATA}/tablespace_map`,
  nextVersion: {
    edits: {
      "postgresql-17": `stamp usr/lib/postgresql/17/bin/postgres
        echo "vendor.release = $release" | conffile ${CONFFILE}
        convert "psql ${SHOP} -c 'insert into conversions select count(*) from conversions'"`,
    },
    probes: ["show vendor.release", "select count(*) from conversions"],
    conffile: CONFFILE,
  },
};
