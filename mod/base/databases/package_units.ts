/** The units in which Debian's packages run the database servers. Pure. @module */

/** The drop-in that gives a server the writer's time zone or collation. Any other overrides it. */
export const ENVIRONMENT_DROP_IN = "00-pentad-environment.conf";

/**
 * Returns the package's unit, without `.service`, for a database with these parameters. Returns null
 * unless it shares the package's configuration, as one from `protect` does.
 */
export function findPackageUnit(
  { shared_config: folder = "" }: Readonly<Record<string, string>>,
): string | null {
  const [, version, cluster] = /^\/etc\/postgresql\/([^/]+)\/([^/]+)$/.exec(folder) ?? [];
  if (version !== undefined) return `postgresql@${version}-${cluster}`;
  return folder === "/etc/mysql" ? "mariadb" : folder === "/etc/redis" ? "redis-server" : null;
}

/** Returns the unit in which pentad runs the server of a database. */
export function nameServerUnit(database: string): string {
  return `pentad-database-${database}.service`;
}
