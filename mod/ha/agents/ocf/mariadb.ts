/**
 * The built-in agent of MariaDB, and the server's command line. The agent has the name and the
 * parameters of `ocf:heartbeat:mariadb`, which need not be installed. The daemon starts and stops
 * the server (`mod/daemon/databases/mariadb/`), so the agent only promotes it.
 *
 * @module
 */
import { encodeText } from "../../../base/codec/bytes.ts";
import { crc32 } from "../../../base/codec/checksum.ts";
import { MARIADB_LOGIN } from "../../../base/shell/mariadb.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { OcfAction } from "../action.ts";
import { type BuiltInAgent, formatMetadata } from "./built_in.ts";

const DEFAULTS = {
  // `mysqld_safe` would restart even a server that was killed to stop it from writing.
  binary: "/usr/sbin/mariadbd",
  client_binary: "mariadb",
  config: "/etc/mysql/my.cnf",
  datadir: "/var/lib/mysql",
  user: "mysql",
  log: "/var/log/mysql/error.log",
  pid: "/var/run/mysqld/mysqld.pid",
  socket: "/var/run/mysqld/mysqld.sock",
  test_user: "root",
  test_passwd: "",
};

/** The last four are accepted, and have no effect. */
const MORE_PARAMETERS = [
  "additional_parameters",
  "replication_user",
  "replication_passwd",
  "replication_port",
  "credentials_file",
  "shared_config",
  "group",
  "node_list",
  "test_table",
  "enable_creation",
];

/** `options` are the words of `additional_parameters`. */
export type MariaDbParameters = Readonly<typeof DEFAULTS & { options: readonly string[] }>;

export function readMariaDbParameters(
  { parameters }: Pick<OcfAction, "parameters">,
): MariaDbParameters {
  const { additional_parameters: more = "" } = parameters;
  return { ...DEFAULTS, ...parameters, options: splitWords(more) ?? [more] };
}

function expandParameter(name: keyof typeof DEFAULTS): string {
  return `\${OCF_RESKEY_${name}:-${DEFAULTS[name]}}`;
}

/** The claim has detached the server from its writer, and has made sure that the login works. */
export const MARIADB_AGENT: BuiltInAgent = {
  metadata: formatMetadata("mariadb", [...Object.keys(DEFAULTS), ...MORE_PARAMETERS], 30),
  script: `[ "$1" = promote ] || exit 3
client=${expandParameter("client_binary")}
socket=${expandParameter("socket")}
pid_file=${expandParameter("pid")}
${MARIADB_LOGIN}
answer=$(sql_as agent -e 'stop slave; set global read_only = off' 2>&1) && exit
echo "ocf-exit-reason:$(echo "$answer" | tail -n 1)"; exit 1`,
};

/**
 * Name of the relay log, the file in a follower's data directory that holds the transactions it has
 * received.
 */
export const RELAY_LOG = "relay-bin";

/**
 * The semi-synchronous replication timeout. It is a year, so that the server never decides on its
 * own to continue without its follower.
 */
export const SEMI_SYNC_TIMEOUT_MS = 31_536_000_000;

/**
 * MariaDB command-line options that ensure that a server accepts no writes until it is promoted,
 * and that a follower writes each transaction to disk before the writer confirms it.
 */
const OPTIONS = [
  ...["--read-only", "--log-slave-updates", "--gtid-strict-mode"],
  ...["--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1", "--sync-relay-log=1"],
  `--relay-log=${RELAY_LOG}`,
  "--sync-master-info=1",
  // A statement that runs again can give another result.
  "--binlog-format=ROW",
  "--skip-slave-start",
  // Events would write despite --read-only. The daemon starts the scheduler on the writer.
  "--event-scheduler=OFF",
  ...["--rpl-semi-sync-slave-enabled", "--rpl-semi-sync-master-wait-point=AFTER_SYNC"],
  ...[
    "--skip-rpl-semi-sync-master-enabled",
    `--rpl-semi-sync-master-timeout=${SEMI_SYNC_TIMEOUT_MS}`,
  ],
  // A follower that leaves its writer first tries to reach it, by default for five seconds.
  "--rpl-semi-sync-slave-kill-conn-timeout=1",
];

/**
 * Makes a former writer discard the transactions that its follower has not received: they are in
 * its log, but were never acknowledged to a client. This option must not be used on an up-to-date
 * instance, where it would discard acknowledged transactions.
 */
const WITHOUT_UNCONFIRMED = "--init-rpl-role=SLAVE";

/**
 * Returns the ID that distinguishes a server from the other servers of the same database; never 0.
 */
export function serverId(node: string): number {
  return crc32(encodeText(node)) || 1;
}

/** `isOld` is true if another node is the writer and this instance is not current. */
export function formatMariaDbCommand(
  { binary, config, pid, socket, datadir, log, options }: MariaDbParameters,
  { node, isOld }: { readonly node: string; readonly isOld: boolean },
): readonly string[] {
  return [
    binary,
    `--defaults-file=${config}`,
    `--pid-file=${pid}`,
    `--socket=${socket}`,
    `--datadir=${datadir}`,
    `--log-error=${log}`,
    ...options,
    ...OPTIONS,
    `--server-id=${serverId(node)}`,
    `--report-host=${node}`,
    ...(isOld ? [WITHOUT_UNCONFIRMED] : []),
  ];
}
