/** What administrators do to PostgreSQL. `manual` names sections of the manual of version 17. @module */
import { PG_CONFIG } from "../services/all.ts";
import {
  admin,
  APT,
  configure,
  everywhere,
  exhaustConnections,
  inOrder,
  isRefused,
  linger,
  listPackageRows,
  makeCertificate,
  onEachHost,
  prints,
  reload,
  restart,
  type Row,
  sees,
  shell,
} from "./action.ts";

const BOSS = { user: "boss" };
const AS_POSTGRES = "runuser -u postgres --";
const HBA = `${PG_CONFIG}/pg_hba.conf`;
const LOCALE = "localedef -i sv_SE -f ISO-8859-1 sv_SE";
const TABLESPACE = "install -d -o postgres -m 700 /srv/fast";

function fill(table: string): string {
  return `create table ${table} as select generate_series(1, 1000) n;`;
}

export const POSTGRESQL: Readonly<Record<string, Row>> = {
  ...listPackageRows("postgresql", "postgresql-17"),
  "read-only-role": {
    manual: "Database Roles: Predefined Roles",
    isEarly: true,
    run: admin("create user analyst password 'secret' in role pg_read_all_data"),
    probes: [
      sees("select current_user", { user: "analyst" }),
      isRefused("delete from ledger where n < 0", { user: "analyst" }),
    ],
  },
  "rotate-password": {
    manual: "SQL Commands: ALTER ROLE",
    run: admin("create user clerk password 'secret'; alter user clerk password 'it''s new'"),
    probes: [
      sees("select 1", { user: "clerk", password: "it's new" }),
      isRefused("select 1", { user: "clerk" }),
    ],
  },
  "superuser-password": {
    manual: "Client Authentication: Password Authentication",
    run: async (side) => {
      await side.admin("alter user postgres password 'keep out'");
      side.password = "keep out";
      await side.shell(
        `sed -Ei '/^local\\s+all\\s+(postgres|all)\\s/s/peer/scram-sha-256/' ${HBA}`,
      );
      await reload(side);
    },
    probes: [
      sees("select current_user", { user: "postgres", password: "keep out" }),
      prints(`PGPASSWORD= ${AS_POSTGRES} psql -wc '' || echo refused`),
    ],
    obstacle: {
      subject: /local all postgres peer/,
      remedy: inOrder(shell(`sed -i '1i local all postgres peer' ${HBA}`), reload),
    },
  },
  "reject-rule": {
    manual: "Client Authentication: The pg_hba.conf File",
    run: inOrder(
      admin("create user intern password 'secret'"),
      shell(`sed -i '1i host all intern all reject' ${HBA}`),
      reload,
    ),
    probes: [isRefused("select 1", { user: "intern" })],
  },
  "managed-rules": {
    manual: "The pg_hba.conf File: Example pg_hba.conf Entries",
    run: inOrder(
      // Configuration management writes the whole file, and knows only the administrator's lines.
      shell(`rules=$(grep -E '^(local|host)\\s+all\\s+(all|postgres|intern)\\s' ${HBA})
        printf '%s\\n' "$rules" 'local replication all peer' > ${HBA}`),
      reload,
    ),
    probes: [isRefused("select 1", { password: "wrong" })],
  },
  "reload-with-typo": {
    manual: "Setting Parameters: Parameter Interaction via the Configuration File",
    run: inOrder(
      configure("typo", "random_page_cots = 1.5"),
      admin("select pg_reload_conf()"),
      linger,
      shell(`sed -i s/cots/cost/ ${PG_CONFIG}/conf.d/typo.conf`),
      admin("select pg_reload_conf()"),
    ),
    probes: [sees("show random_page_cost")],
  },
  "restore-roles": {
    manual: "SQL Dump: Using pg_dumpall",
    run: shell(`${AS_POSTGRES} pg_dumpall --roles-only --clean > /var/tmp/roles.sql
      ${AS_POSTGRES} psql -qf /var/tmp/roles.sql`),
    probes: [sees("select current_user", BOSS)],
  },
  "asynchronous-commit": {
    manual: "Reliability and the Write-Ahead Log: Asynchronous Commit",
    run: admin(
      "create user tracker password 'secret'; alter user tracker set synchronous_commit = off",
    ),
    probes: [sees("show synchronous_commit", { user: "tracker" })],
    caveat: {
      subject: /synchronous_commit/,
      isKept: true,
      remedy: admin("alter user tracker reset synchronous_commit"),
    },
  },
  "revoke-connect": {
    manual: "Data Definition: Privileges",
    isEarly: true,
    run: admin("revoke connect on database postgres, template1 from public"),
    probes: [isRefused("select 1", { database: "postgres" })],
  },
  "alter-system": {
    manual: "Setting Parameters: Parameter Interaction via SQL",
    isEarly: true,
    run: admin("alter system set work_mem = '12MB'; select pg_reload_conf()"),
    probes: [sees("show work_mem")],
  },
  "reset-all": {
    manual: "SQL Commands: ALTER SYSTEM",
    run: admin("alter system reset all; select pg_reload_conf()"),
    probes: [sees("show work_mem")],
  },
  "local-formats": {
    manual: "Client Connection Defaults: Locale and Formatting",
    isEarly: true,
    run: inOrder(configure("formats", "timezone = 'Asia/Kolkata'\ndatestyle = 'German'"), reload),
    probes: [sees("show timezone")],
  },
  "timeouts": {
    manual: "Client Connection Defaults: Statement Behavior",
    run: inOrder(
      configure("timeouts", "statement_timeout = 2min\nidle_in_transaction_session_timeout = 30s"),
      admin("alter database postgres set idle_session_timeout = '3s'"),
      reload,
    ),
    probes: [sees("show statement_timeout")],
  },
  "raise-connections": {
    manual: "Connections and Authentication: Connection Settings",
    impact: "restarts",
    run: inOrder(configure("connections", "max_connections = 110"), restart),
    probes: [sees("show max_connections")],
  },
  "lower-workers": {
    manual: "Resource Consumption: Asynchronous Behavior",
    impact: "restarts",
    run: inOrder(configure("workers", "max_worker_processes = 6"), restart),
    probes: [sees("show max_worker_processes")],
    caveat: {
      subject: /max_worker_processes/,
      remedy: inOrder(shell(`rm ${PG_CONFIG}/conf.d/workers.conf`), restart),
    },
  },
  "preload-library": {
    manual: "Additional Supplied Modules: pg_stat_statements",
    impact: "restarts",
    run: inOrder(
      configure("preload", "shared_preload_libraries = 'pg_stat_statements'"),
      restart,
      admin("create extension pg_stat_statements"),
    ),
    probes: [sees("select count(*) >= 0 from pg_stat_statements")],
  },
  "prepared-transaction": {
    manual: "SQL Commands: PREPARE TRANSACTION",
    impact: "restarts",
    run: inOrder(
      configure("prepared", "max_prepared_transactions = 5"),
      restart,
      admin(`begin; ${fill("payments")} prepare transaction 'pay';`),
      restart,
      admin("commit prepared 'pay'"),
    ),
    probes: [sees("select sum(n) from payments")],
  },
  "logging-collector": {
    manual: "Error Reporting and Logging: Where to Log",
    impact: "restarts",
    isEarly: true,
    run: inOrder(configure("log", "logging_collector = on\nlog_destination = csvlog"), restart),
    probes: [sees("select pg_current_logfile('csvlog') is not null", BOSS)],
  },
  "own-certificate": {
    manual: "Secure TCP/IP Connections with SSL: Creating Certificates",
    run: inOrder(
      shell(makeCertificate(`${PG_CONFIG}/shop`, "postgres")),
      configure(
        "tls",
        `ssl_cert_file = '${PG_CONFIG}/shop.crt'\nssl_key_file = '${PG_CONFIG}/shop.key'`,
      ),
      reload,
    ),
    probes: [sees("show ssl_cert_file", { ...BOSS, tls: true })],
  },
  "vacuum-full": {
    manual: "Routine Vacuuming: Recovering Disk Space; Routine Reindexing",
    run: admin(
      `${fill("bloated")} delete from bloated where n > 10; vacuum full analyze bloated, ledger;
      reindex table concurrently ledger`,
    ),
    probes: [sees("select sum(n), pg_relation_size('bloated') from bloated")],
  },
  "partitions": {
    manual: "Table Partitioning: Partition Maintenance",
    isEarly: true,
    run: admin(`create table sales (n int) partition by range (n);
      create table sales_old partition of sales for values from (0) to (50);
      create table sales_new partition of sales for values from (50) to (101);
      insert into sales select generate_series(1, 100);
      alter table sales detach partition sales_old concurrently`),
    probes: [sees("select sum(n) from sales")],
  },
  "dump-and-restore": {
    manual: "Backup and Restore: SQL Dump",
    run: inOrder(
      admin(fill("invoices")),
      shell(`${AS_POSTGRES} createdb staging
        ${AS_POSTGRES} pg_dump -Fc -t invoices shop | ${AS_POSTGRES} pg_restore -d staging`),
    ),
    probes: [sees("select sum(n) from invoices", { database: "staging" })],
  },
  "clone-database": {
    manual: "Managing Databases: Template Databases",
    run: inOrder(
      admin(`create database model;\n\\c model\n${fill("items")}`),
      linger,
      admin(
        "create database draft template model; alter database draft rename to tenant; drop database model",
      ),
    ),
    probes: [sees("select sum(n) from items", { ...BOSS, database: "tenant" })],
  },
  "base-backup": {
    manual: "Continuous Archiving: Making a Base Backup",
    run: shell(`${AS_POSTGRES} pg_basebackup -D /var/tmp/base -Ft -c fast; rm -r /var/tmp/base`),
    probes: [sees("select count(*) from pg_stat_progress_basebackup", BOSS)],
  },
  "terminate-sessions": {
    manual: "System Administration Functions: Server Signaling Functions",
    impact: "interrupts",
    run: admin(`select pg_terminate_backend(pid) from pg_stat_activity
      where pid <> pg_backend_pid() and usename is not null`),
    probes: [sees("select pg_is_in_recovery()")],
  },
  "read-only-window": {
    manual: "Client Connection Defaults: default_transaction_read_only",
    impact: "interrupts",
    run: inOrder(
      admin("alter system set default_transaction_read_only = on; select pg_reload_conf()"),
      linger,
      admin("alter system reset default_transaction_read_only; select pg_reload_conf()"),
    ),
    probes: [sees("show default_transaction_read_only")],
  },
  "connections-exhausted": {
    manual: "Connection Settings: superuser_reserved_connections",
    run: exhaustConnections(115, "select pg_sleep(12)", BOSS),
    probes: [sees("show superuser_reserved_connections")],
  },
  "rotate-logs": {
    manual: "Routine Database Maintenance Tasks: Log File Maintenance",
    run: onEachHost("logrotate -s /dev/null -f /etc/logrotate.d/postgresql-common"),
    probes: [prints("pg_lsclusters -h | cut -d ' ' -f 1-4")],
  },
  "unlogged-table": {
    manual: "SQL Commands: CREATE TABLE, UNLOGGED",
    isEarly: true,
    run: admin("create unlogged table carts as select generate_series(1, 1000) n"),
    probes: [sees("select count(*) from carts")],
    caveat: {
      subject: /carts/,
      remedy: admin("alter table carts set logged; truncate carts; insert into carts values (1)"),
    },
  },
  "packaged-extension": {
    manual: "SQL Commands: CREATE EXTENSION",
    run: inOrder(shell(`${APT} postgresql-17-pgvector`), admin("create extension vector")),
    probes: [sees("select '[3,4]'::vector <-> '[0,0]'")],
    caveat: { subject: /vector/, remedy: everywhere(`${APT} postgresql-17-pgvector`) },
  },
  "new-collation": {
    manual: "Localization: Locale Support",
    impact: "restarts",
    run: inOrder(
      shell(LOCALE),
      restart,
      admin("create database swedish template template0 encoding 'LATIN1' locale 'sv_SE'"),
    ),
    probes: [sees("select 'a' < 'B'", { database: "swedish" })],
    caveat: { subject: /sv_SE/, remedy: inOrder(everywhere(LOCALE), restart) },
  },
  "search-dictionary": {
    manual: "Full Text Search: Synonym Dictionary",
    run: inOrder(
      shell("echo 'sofa couch' > /usr/share/postgresql/17/tsearch_data/furniture.syn"),
      admin("create text search dictionary furniture (template = synonym, synonyms = furniture)"),
    ),
    probes: [sees("select ts_lexize('furniture', 'sofa')")],
    caveat: {
      subject: /furniture/,
      remedy: everywhere("echo 'sofa couch' > /usr/share/postgresql/17/tsearch_data/furniture.syn"),
    },
  },
  "tablespace": {
    manual: "Managing Databases: Tablespaces",
    run: inOrder(
      shell(TABLESPACE),
      admin(
        `create tablespace fast location '/srv/fast'; ${
          fill("hot")
        } alter table hot set tablespace fast`,
      ),
    ),
    probes: [sees("select sum(n) from hot")],
    caveat: { subject: /\/srv\/fast/, isUrgent: true, remedy: everywhere(TABLESPACE) },
    obstacle: {
      subject: /tablespace \/srv\/fast is not empty/,
      remedy: onEachHost("pidof postgres || mv /srv/fast/* $(mktemp -dp /srv)"),
    },
  },
  "logical-slot": {
    manual: "Logical Decoding: Logical Decoding Examples",
    impact: "restarts",
    run: inOrder(
      configure("logical", "wal_level = logical"),
      restart,
      admin("select pg_create_logical_replication_slot('change_feed', 'pgoutput')"),
    ),
    probes: [sees("select count(*) from pg_replication_slots where slot_name = 'change_feed'")],
    caveat: {
      subject: /change_feed/,
      remedy: onEachHost(`${AS_POSTGRES} psql -wc "select pg_drop_replication_slot(slot_name)
        from pg_replication_slots where slot_name = 'change_feed'"`),
    },
  },
};
