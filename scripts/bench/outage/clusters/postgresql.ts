/** PostgreSQL from Debian's package, for pentad and for Patroni. @module */
import type { Host } from "../host.ts";

export const VERSION = 15;
export const PROGRAMS = `/usr/lib/postgresql/${VERSION}/bin`;
export const DATA = `/var/lib/postgresql/${VERSION}/main`;
export const CONFIGURATION = `/etc/postgresql/${VERSION}/main`;
export const PASSWORD = "example";
/** The line of pg_hba.conf for the client, which cannot give a password. */
export const CLIENT_ACCESS = "host postgres client samenet trust";
export const CLIENT_SCHEMA = "CREATE ROLE client SUPERUSER LOGIN; CREATE TABLE written (n bigint)";

/** Does what the installation of the package does, and lets the client in. */
export async function installServer(host: Host): Promise<void> {
  await host.shell(`pg_createcluster ${VERSION} main --port 5432 -- --no-sync
    echo '${CLIENT_ACCESS}' >>${CONFIGURATION}/pg_hba.conf
    pg_conftool ${VERSION} main set listen_addresses '*'
    systemctl daemon-reload; systemctl enable --now postgresql`);
}

/** Runs statements on a host's server; returns a line for each row. */
export function sql(host: Host, statements: string): Promise<string> {
  const psql = [`${PROGRAMS}/psql`, "-XAtq", "-v", "ON_ERROR_STOP=1"];
  return host.run(...asPostgres(...psql, "-c", statements));
}

/** The words that run a program as the server's user. */
export function asPostgres(...words: readonly string[]): readonly string[] {
  return ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", ...words];
}

/** The numbers that a host's database has stored. */
export async function storedNumbers(host: Host): Promise<ReadonlySet<number>> {
  return new Set((await sql(host, "SELECT n FROM written")).split("\n").map(Number));
}

/** Kills a host's server with all its processes. The cluster's own programs keep running. */
export async function killServer(host: Host): Promise<void> {
  await host.shell(`
    read -r server <${DATA}/postmaster.pid
    children=$(cat /proc/$server/task/$server/children)
    kill -KILL $server
    kill -KILL $children 2>/dev/null || true`);
}
