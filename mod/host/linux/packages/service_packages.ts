/**
 * Finds the packages that dpkg must install beside a service. One too many costs a restart in place
 * of a move, and one too few leaves its files or tables outdated, so a hint is enough.
 *
 * @module
 */
import type { PackageQuery, ServicePackages } from "../../../base/updates/service_packages.ts";
import { readText } from "../footprint/files.ts";
import { findOwnPackages } from "../footprint/own_packages.ts";
import { type Package, Packages } from "../footprint/packages.ts";
import { showUnits } from "../footprint/units.ts";
import { DPKG_INFO, listShippingPackages } from "./packaged_files.ts";
import { findSkippedUpdates } from "./skipped_updates.ts";

/** For each engine, the names of its clients and drivers, in a script or among dependencies. */
const CLIENTS: Readonly<Record<string, RegExp>> = {
  postgresql: /\b(psql|pgsql|psycopg\d?|postgresql-client|dbd-pg|ruby-pg|dbconfig-common)\b/,
  mariadb: /\b(mariadb|(py)?mysql(db)?|dbconfig-common)\b/,
  redis: /\bredis\b/,
};

/** Answers each query, in order. On a host without dpkg, no service has packages. */
export async function listServicePackages(
  queries: readonly PackageQuery[],
): Promise<ServicePackages[]> {
  const packages = new Packages();
  const installed = [...(await packages.listInstalled())?.values() ?? []];
  const scripts = installed.length === 0 ? new Map<string, string>() : readMaintainerScripts();

  const answers: ServicePackages[] = [];
  for (const query of queries) {
    const { engine, directories } = query;
    const shipping = await listShippingPackages(directories, packages);
    const naming = installed.filter(({ name }) =>
      directories.some((path) => scripts.get(name)?.includes(path))
    );
    const touching = [...shipping, ...naming].map(({ name }) => name);
    const skips = query.isHere ? await findSkippedUpdates(query, packages) : [];
    const skipped = skips.map(({ name }) => name);
    if (engine === null) {
      const own = [...new Set([...await listProgramPackages(query, packages), ...touching])];
      answers.push({ own, server: [], skipped });
      continue;
    }

    const clients = installed.filter(({ name, depends }) =>
      scripts.has(name) && CLIENTS[engine]?.test(`${depends.join(" ")} ${scripts.get(name)}`)
    ).map(({ name }) => name);
    const server = [...listServerPackages(query, installed), ...shipping.map(({ name }) => name)];
    const own = [...new Set([...clients, ...touching])].filter((name) => !server.includes(name));
    answers.push({ own, server, skipped });
  }
  return answers;
}

/** Returns the scripts that an upgrade runs, without their comments, by package. */
function readMaintainerScripts(): Map<string, string> {
  const scripts = new Map<string, string>();
  for (const entry of Deno.readDirSync(DPKG_INFO)) {
    const name = /^([^:]+)(?::.+)?\.(?:pre|post)inst$/.exec(entry.name)?.[1];
    if (name === undefined || name === "pentad") continue;
    const text = readText(`${DPKG_INFO}/${entry.name}`).replace(/^[ \t]*#.*/gm, "");
    scripts.set(name, `${scripts.get(name) ?? ""}\n${text}`);
  }
  return scripts;
}

/** A packaged unit's interpreter does not count, but it is all that is known of any other unit. */
async function listProgramPackages(query: PackageQuery, packages: Packages): Promise<string[]> {
  const found: string[] = [];
  for (const unit of await showUnits(query.units)) {
    const { names, programs } = await findOwnPackages([unit], packages);
    found.push(...names?.length ? names : programs);
  }
  return found;
}

/** Returns the packages that are built from the server's source, or from that of its common files. */
function listServerPackages(
  { packages, engine }: PackageQuery,
  installed: readonly Package[],
): string[] {
  const seeds = [...packages, `${engine === "mariadb" ? "mysql" : engine}-common`];
  const sources = installed.filter(({ name }) => seeds.includes(name)).map(({ source }) => source);
  return installed.filter(({ source }) => sources.includes(source)).map(({ name }) => name);
}
