/** What administrators do to MariaDB. `manual` names pages of MariaDB Server's documentation. @module */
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
  restart,
  type Row,
  sees,
  shell,
} from "./action.ts";

function fill(table: string, options = ""): string {
  return `create table ${table} (n int primary key) ${options};
    insert into ${table} select seq from seq_1_to_1000;`;
}

/** A table in another storage engine than InnoDB. */
function useEngine(table: string, engine: string): Row {
  return {
    manual: `Storage Engines: ${engine}`,
    isEarly: engine !== "MEMORY",
    run: admin(fill(table, `engine = ${engine}`)),
    probes: [sees(`select sum(n) from ${table}`)],
    caveat: {
      subject: new RegExp(table),
      isKept: engine !== "MEMORY",
      isVolatile: engine === "MEMORY",
      remedy: admin(`drop table ${table}; ${fill(table)}`),
    },
  };
}

export const MARIADB: Readonly<Record<string, Row>> = {
  ...listPackageRows("mariadb", "mariadb-server-core mariadb-server"),
  "myisam-table": useEngine("guestbook", "MyISAM"),
  "aria-table": useEngine("postcodes", "Aria"),
  "memory-table": useEngine("visitors", "MEMORY"),
  "root-password": {
    manual: "ALTER USER: Authentication Options",
    run: async (side) => {
      await side.admin("alter user root@localhost identified by 'keep out'");
      side.password = "keep out";
    },
    probes: [
      prints("mariadb -BNe 'select current_user'; MYSQL_PWD= mariadb -e 'do 1' || echo refused"),
    ],
  },
  "role": {
    manual: "Roles Overview",
    isEarly: true,
    run: admin(`create role reader; grant select on shop.* to reader;
      grant reader to analyst identified by 'secret'; set default role reader for analyst`),
    probes: [
      sees("select current_role", { user: "analyst" }),
      isRefused("delete from ledger where n < 0", { user: "analyst" }),
    ],
  },
  "lock-account": {
    manual: "Account Locking",
    run: admin(
      "grant all on shop.* to leaver identified by 'secret'; alter user leaver account lock",
    ),
    probes: [isRefused("select 1", { user: "leaver" })],
  },
  "grant-all": {
    manual: "GRANT: Global Privileges",
    run: admin("grant all on *.* to deployer identified by 'secret'"),
    probes: [sees("select current_user", { user: "deployer" })],
    caveat: {
      subject: /deployer/,
      isKept: true,
      remedy: admin("revoke read_only admin on *.* from deployer"),
    },
  },
  "secure-installation": {
    manual: "mariadb-secure-installation",
    run: admin(
      `delete from mysql.global_priv where user = '' or user = 'root' and host <> 'localhost';
      drop database if exists test; flush privileges`,
    ),
    probes: [isRefused("use test")],
  },
  "set-global": {
    manual: "Server System Variables: Setting Server System Variables",
    run: admin("set global group_concat_max_len = 4096"),
    probes: [sees("select @@group_concat_max_len")],
    caveat: {
      subject: /group_concat_max_len/i,
      isVolatile: true,
      remedy: inOrder(
        configure("concat", "group_concat_max_len = 4096"),
        admin("set global group_concat_max_len = 4096"),
      ),
    },
  },
  "option-file": {
    manual: "Configuring MariaDB with Option Files",
    impact: "restarts",
    isEarly: true,
    run: inOrder(
      configure("sizes", "max_allowed_packet = 64M\ninnodb_log_file_size = 48M"),
      restart,
    ),
    probes: [sees("select @@max_allowed_packet, @@innodb_log_file_size")],
  },
  "sql-mode": {
    manual: "SQL_MODE",
    impact: "restarts",
    isEarly: true,
    run: inOrder(
      configure("mode", "sql_mode = ANSI_QUOTES,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY"),
      restart,
    ),
    probes: [sees("select @@sql_mode")],
  },
  "session-limits": {
    manual: "Aborting Statements that Exceed a Certain Time to Execute; wait_timeout",
    run: inOrder(
      configure("limits", "max_statement_time = 100\nwait_timeout = 300"),
      admin("set global max_statement_time = 100, global wait_timeout = 300"),
    ),
    probes: [sees("select @@max_statement_time, @@wait_timeout")],
  },
  "password-policy": {
    manual: "Simple Password Check Plugin",
    impact: "restarts",
    isEarly: true,
    run: inOrder(
      configure(
        "policy",
        `plugin_load_add = simple_password_check
        simple_password_check_digits = 0
        simple_password_check_letters_same_case = 0
        simple_password_check_other_characters = 0
        simple_password_check_minimal_length = 6`,
      ),
      restart,
    ),
    probes: [isRefused("set password = password('abc')")],
  },
  "xa-transaction": {
    manual: "XA Transactions",
    impact: "restarts",
    run: inOrder(
      admin(`${fill("payments")} xa start 'pay'; delete from payments where n > 3;
        xa end 'pay'; xa prepare 'pay'`),
      restart,
      admin("xa commit 'pay'"),
    ),
    probes: [sees("select sum(n) from payments")],
  },
  "temporary-table": {
    manual: "CREATE TABLE: CREATE TEMPORARY TABLE",
    run: admin(`create temporary table draft select seq n, uuid() id from seq_1_to_100;
      create table report select * from draft`),
    probes: [sees("select count(distinct id) from report")],
  },
  "skip-name-resolve": {
    manual: "Server System Variables: skip_name_resolve",
    impact: "restarts",
    run: inOrder(configure("names", "skip-name-resolve"), restart),
    probes: [sees("select @@skip_name_resolve")],
  },
  "own-certificate": {
    manual: "Securing Connections for Client and Server",
    impact: "restarts",
    run: inOrder(
      shell(makeCertificate("/etc/mysql/shop", "mysql")),
      configure("tls", "ssl_cert = /etc/mysql/shop.crt\nssl_key = /etc/mysql/shop.key"),
      restart,
    ),
    probes: [sees("select @@ssl_cert", { tls: true })],
  },
  "slow-log": {
    manual: "Slow Query Log Overview; Writing Logs Into Tables",
    run: inOrder(
      configure("slow", "slow_query_log = 1\nlog_output = TABLE"),
      admin("set global slow_query_log = 1, global log_output = 'TABLE'"),
    ),
    probes: [sees("select @@slow_query_log, @@log_output")],
  },
  "scheduled-event": {
    manual: "Event Scheduler: Events Overview",
    impact: "restarts",
    run: inOrder(
      configure("events", "event_scheduler = ON"),
      restart,
      admin(
        `create table pulse (n int primary key, seen timestamp);
        create event beat on schedule every 2 second do replace into pulse values (1, now())`,
      ),
    ),
    probes: [sees("select count(*) from pulse where seen > now() - interval 6 second")],
  },
  "stored-function": {
    manual: "CREATE FUNCTION",
    run: async (side) => {
      const { isOk, text } = await side.ask(
        "create function gross(net int) returns int return net * 2",
      );
      if (!isOk) throw new Error(text);
    },
    probes: [sees("select gross(21)")],
  },
  "trigger": {
    manual: "Trigger Overview",
    run: async (side) => {
      const { isOk, text } = await side.ask([
        "create table prices (n int primary key)",
        "create trigger markup before insert on prices for each row set new.n = new.n + 1",
        "insert into prices values (1)",
      ]);
      if (!isOk) throw new Error(text);
    },
    probes: [sees("select n from prices")],
  },
  "install-plugin": {
    manual: "INSTALL SONAME",
    isEarly: true,
    run: admin("install soname 'locales'"),
    probes: [sees("select count(*) from information_schema.locales")],
    caveat: {
      subject: /locales/i,
      isKept: true,
      remedy: inOrder(configure("plugins", "plugin_load_add = locales"), restart),
    },
  },
  "compression-provider": {
    manual: "Compression Plugins",
    impact: "restarts",
    run: inOrder(everywhere(`${APT} mariadb-plugin-provider-lz4`), restart),
    probes: [sees("show status like 'Innodb_have_lz4'")],
  },
  "time-zones": {
    manual: "mariadb-tzinfo-to-sql",
    isEarly: true,
    run: shell("mariadb-tzinfo-to-sql /usr/share/zoneinfo/Asia/Tokyo Asia/Tokyo | mariadb mysql"),
    probes: [sees("select convert_tz('2020-01-01', '+00:00', 'Asia/Tokyo')")],
  },
  "local-time": {
    manual: "Date & Time Functions: NOW",
    run: shell(`mariadb shop -e "create table bookings (n int primary key, ends datetime);
      insert into bookings select seq, '$(mariadb -BNe 'select now() + interval 2 hour')' from seq_1_to_100;
      delete from bookings where ends < now()"`),
    probes: [sees("select count(*) from bookings")],
  },
  "alter-table": {
    manual: "InnoDB Online DDL Overview",
    run: admin(`${fill("orders")} alter table orders add total int default 7, add index (total);
      alter table ledger force`),
    probes: [sees("select sum(total) from orders")],
  },
  "load-data": {
    manual: "LOAD DATA INFILE",
    run: inOrder(
      shell("seq 20000 > /var/tmp/stock.txt"),
      admin(
        "create table stock (n int); load data local infile '/var/tmp/stock.txt' into table stock",
      ),
    ),
    probes: [sees("select sum(n) from stock")],
    caveat: {
      subject: /stock has no index/,
      isKept: true,
      remedy: admin("alter table stock add row_id bigint auto_increment primary key invisible"),
    },
  },
  "optimize-all": {
    manual: "mariadb-check",
    run: shell("mariadb-check --optimize --all-databases"),
    probes: [sees("check table ledger")],
  },
  "upgrade-tables": {
    manual: "mariadb-upgrade",
    run: shell("mariadb-upgrade --force"),
    probes: [sees("select current_user")],
  },
  "dump-and-restore": {
    manual: "mariadb-dump: Restoring",
    impact: "offline",
    run: inOrder(
      admin(fill("invoices")),
      shell("mariadb-dump --all-databases --events --routines > /var/tmp/all.sql"),
      admin("delete from invoices"),
      shell("mariadb < /var/tmp/all.sql; mariadb -e 'flush privileges'"),
    ),
    probes: [sees("select sum(n) from invoices")],
  },
  "physical-backup": {
    manual: "Full Backup and Restore with mariadb-backup",
    run: shell(
      "mariadb-backup --backup --user=root --target-dir=/var/tmp/full; rm -r /var/tmp/full",
    ),
    probes: [sees("check table ledger")],
  },
  "snapshot-lock": {
    manual: "FLUSH: FLUSH TABLES WITH READ LOCK",
    run: admin("flush tables with read lock; do sleep(12); unlock tables"),
    probes: [sees("select @@read_only")],
  },
  "read-only-window": {
    manual: "Server System Variables: read_only",
    impact: "interrupts",
    run: async (side) => {
      await side.admin("set global read_only = 1");
      await linger(side);
      const { isOk } = await side.ask("insert into ledger values (-1)");
      await side.admin("set global read_only = 0");
      if (isOk) throw new Error("A client wrote although the administrator had set read_only");
    },
    probes: [sees("select @@read_only")],
  },
  "kill-sessions": {
    manual: "KILL",
    impact: "interrupts",
    run: shell(`for id in $(mariadb -BNe "select id from information_schema.processlist
      where command <> 'Daemon'"); do mariadb-admin kill $id || :; done`),
    probes: [sees("select @@read_only")],
  },
  "connections-exhausted": {
    manual: "Handling Too Many Connections",
    run: exhaustConnections(160, "select sleep(12)"),
    probes: [sees("select @@max_connections")],
  },
  "purge-logs": {
    manual: "PURGE BINARY LOGS; Rotating Logs on Unix and Linux",
    run: inOrder(
      admin("flush logs; purge binary logs before now() + interval 1 day"),
      onEachHost("logrotate -s /dev/null -f /etc/logrotate.d/mariadb"),
    ),
    probes: [sees("select @@read_only")],
  },
};
