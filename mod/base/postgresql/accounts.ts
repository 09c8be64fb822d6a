/** pentad's accounts in a PostgreSQL server: what `protect` and the daemon agree on. Pure. @module */

/** A role, and the file in the server's configuration directory that holds its password. */
export interface Account {
  readonly role: string;
  readonly passfile: string;
}

export const REPLICATION_ACCOUNT: Account = {
  role: "pentad_replication",
  passfile: "pentad.pgpass",
};
/** A superuser that logs in only through the socket. */
export const DAEMON_ACCOUNT: Account = { role: "pentad_daemon", passfile: "pentad-daemon.pgpass" };

/** Ends each line that pentad adds to pg_hba.conf. */
export const RULE_MARK = "# added by pentad";
export const REPLICATION_RULE =
  `host replication,postgres ${REPLICATION_ACCOUNT.role} all scram-sha-256 ${RULE_MARK}`;

/** What pg_rewind calls, and with it everything that a follower asks the writer. */
export const REWIND_FUNCTIONS = [
  "pg_ls_dir(text, boolean, boolean)",
  "pg_stat_file(text, boolean)",
  "pg_read_binary_file(text)",
  "pg_read_binary_file(text, bigint, bigint, boolean)",
];
export const REPLICATION_GRANTS =
  `grant connect on database postgres to ${REPLICATION_ACCOUNT.role};
grant execute on function ${REWIND_FUNCTIONS.join(", ")} to ${REPLICATION_ACCOUNT.role}`;
