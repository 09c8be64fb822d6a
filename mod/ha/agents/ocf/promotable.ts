/**
 * The database servers that pentad runs. Each has a built-in agent with the name and the parameters
 * of the promotable agent that Pacemaker would use.
 *
 * @module
 */
import { INSTANCES_MAX } from "../../../base/cluster/replicated_database.ts";
import type { AgentPlaces } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import type { BuiltInAgent } from "./built_in.ts";
import { MARIADB_AGENT } from "./mariadb.ts";
import { agentPath } from "./ocf.ts";
import { POSTGRESQL_AGENT, POSTGRESQL_METADATA } from "./postgresql.ts";
import { REDIS_AGENT } from "./redis.ts";

/**
 * The database servers whose replication pentad supports, each with its agent, package and maximum
 * number of nodes. MariaDB is limited to two nodes: it confirms a transaction as soon as any one
 * follower has it, so a second follower could lack confirmed transactions.
 */
export const ENGINES = {
  mariadb: {
    ...{ agent: "heartbeat:mariadb", package: "mariadb-server", process: "mariadbd" },
    instancesMax: 2,
    isSynchronous: true,
  },
  postgresql: {
    ...{ agent: "heartbeat:pgsqlms", package: "postgresql", process: "postgres" },
    instancesMax: INSTANCES_MAX,
    isSynchronous: true,
  },
  redis: {
    ...{ agent: "heartbeat:redis", package: "redis-server", process: "(redis|valkey)-server" },
    instancesMax: INSTANCES_MAX,
    isSynchronous: false,
  },
} as const;
export type Engine = keyof typeof ENGINES;

/**
 * Returns the database server that an agent runs; null if it is not one of the supported database
 * agents.
 */
export function engineOf({ provider, type }: Pick<OcfAction, "provider" | "type">): Engine | null {
  const found = Object.entries(ENGINES).find(([, { agent }]) => agent === `${provider}:${type}`);
  return found === undefined ? null : found[0] as Engine;
}

const BUILT_IN_AGENTS: Readonly<Record<Engine, BuiltInAgent>> = {
  mariadb: MARIADB_AGENT,
  postgresql: { metadata: POSTGRESQL_METADATA, script: POSTGRESQL_AGENT },
  redis: REDIS_AGENT,
};

/** Returns null for an agent that has to be installed. */
export function findBuiltInAgent(action: OcfAction): BuiltInAgent | null {
  const engine = engineOf(action);
  return engine === null ? null : BUILT_IN_AGENTS[engine];
}

/** The command that runs one operation of any OCF agent. */
export function agentCommand(
  action: OcfAction,
  places: AgentPlaces,
  operation: string,
): readonly string[] {
  const builtIn = findBuiltInAgent(action);
  return builtIn === null
    ? [agentPath(action, places), operation]
    : ["sh", "-c", builtIn.script, "sh", operation];
}

/** Returns the path of the database server's PID file, determined the same way as in the agent. */
export function pidFile(action: OcfAction, engine: Engine): string {
  const of = (name: string, otherwise: string) => action.parameters[name] ?? otherwise;
  switch (engine) {
    case "mariadb":
      return of("pid", "/var/run/mysqld/mysqld.pid");
    case "postgresql":
      return `${dataFolder(action, engine)}/postmaster.pid`;
    case "redis":
      return `${of("rundir", "/var/run/redis")}/${of("pidfile_name", "redis-server.pid")}`;
  }
}

/**
 * Returns the data directory, which is also the database server's working directory; null if there
 * is none.
 */
export function dataFolder({ parameters }: OcfAction, engine: Engine): string | null {
  const { datadir } = parameters;
  switch (engine) {
    case "mariadb":
      return datadir ?? "/var/lib/mysql";
    case "postgresql":
      return datadir ?? parameters.pgdata ?? "/var/lib/pgsql/data";
    case "redis":
      return null;
  }
}

/** Returns the paths that two servers on one host cannot share. */
export function filesOf(action: OcfAction, engine: Engine): readonly string[] {
  const folder = dataFolder(action, engine);
  const file = pidFile(action, engine);
  if (engine === "redis") return [file, action.parameters.config ?? "/etc/redis/redis.conf"];
  return folder === null ? [file] : [folder, file];
}

/**
 * Kills the server whose process id is in the file `$1`, provided that the process is named `$2`
 * and, unless `$3` is empty, runs in the directory `$3`. These checks are needed because after a
 * reboot the id may belong to another process. The server is suspended first, so that it cannot
 * start another process for a client while its children are killed: a child could still confirm a
 * transaction. An orderly shutdown would take too long once a lease has
 * expired.
 */
const KILL = 'read -r pid _ 2>/dev/null <"$1" || exit 0; ' +
  'is() { read -r name 2>/dev/null <"/proc/$pid/comm" && echo "$name" | grep -Eqx "$1" && ' +
  '{ [ -z "$2" ] || [ "/proc/$pid/cwd" -ef "$2" ]; } && ' +
  '! grep -q "^State:[[:space:]]*Z" "/proc/$pid/status" 2>/dev/null; }; ' +
  'is "$2" "$3" || exit 0; kill -STOP "$pid"; ' +
  'for child in $(cat /proc/"$pid"/task/*/children 2>/dev/null); do kill -KILL "$child"; done; ' +
  'kill -KILL "$pid"; while is "$2" ""; do sleep 0.02; done; exit 0';

/** Returns the command that kills the server of a resource, even if it was started manually. */
export function killCommand(action: OcfAction, engine: Engine): readonly string[] {
  const file = pidFile(action, engine);
  const folder = dataFolder(action, engine) ?? "";
  return ["sh", "-c", KILL, "sh", file, ENGINES[engine].process, folder];
}
