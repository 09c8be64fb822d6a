/**
 * A server takes some answers from its host: MariaDB's `NOW()` from the time zone, and the order of
 * Redis's `SORT … ALPHA` from the locale. A move must not change them, so the writer's value travels
 * with the shared configuration.
 *
 * A host with another value overrides it in a drop-in of the package's unit, which therefore also
 * holds after `service unmanage` and `unprotect`. The override ends when an administrator changes
 * that host's own value, so such a change on the writer's host has the same effect as on one server.
 *
 * @module
 */
import { ENVIRONMENT_DROP_IN, findPackageUnit } from "../../../base/databases/package_units.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { folderOf } from "../../../host/linux/fs/files.ts";
import {
  makeFolder,
  nullIfAbsent,
  offThread,
  readSmallText,
  removePath,
  writeDurably,
} from "../../../host/linux/fs/off_thread.ts";
import { hasLocale } from "../../../host/linux/footprint/values/locale.ts";
import type { DatabaseAgent } from "../agent.ts";
import { ADMIN_UNITS, canUseUnits, isMasked } from "./server_unit.ts";

const VALUE = /^[\w.,:/<>@+-]{1,100}$/;
const OVERRIDE = /^X-Database=(?<value>.+)\nX-Host=(?<host>.+)$/m;

/** The one environment variable of a server that has to be the same on all of its hosts. */
export class ServerEnvironment {
  readonly #variable: "TZ" | "LC_COLLATE";
  readonly #unit: string;
  readonly #path: string;

  constructor(unit: "mariadb" | "redis-server") {
    this.#variable = unit === "mariadb" ? "TZ" : "LC_COLLATE";
    this.#unit = `${unit}.service`;
    this.#path = `${ADMIN_UNITS}/${this.#unit}.d/${ENVIRONMENT_DROP_IN}`;
  }

  /** Returns the database's value on this host, and brings the override up to date. */
  async refresh(): Promise<string> {
    const host = await this.#readHostValue();
    const override = await this.#readOverride();
    const value = override?.host === host ? override.value ?? host : host;
    if (override !== undefined) await this.adopt(value);
    return value;
  }

  /** Gives the server this value from its next start on. */
  async adopt(value: string): Promise<void> {
    const host = await this.#readHostValue();
    if (value === host) return await removePath(this.#path);
    if (!VALUE.test(value)) throw new Error(`The writer's ${this.#variable} is not valid`);

    const text = [
      "# Written by pentad: the database gives the same answers on each of its hosts.",
      "[Service]",
      `X-Database=${value}`,
      `X-Host=${host}`,
      ...await this.#isUsable(value) ? [`Environment=${this.#variable}=${value}`] : [],
      "",
    ].join("\n");
    if (await readSmallText(this.#path) === text) return;
    await makeFolder(folderOf(this.#path), 0o755);
    await writeDurably(this.#path, text, 0o644);
  }

  /** False while the package's unit may still start a server of this host's own. */
  isManaged(): Promise<boolean> {
    return isMasked(this.#unit);
  }

  /** True if this host's own value is not the database's. */
  async isOverridden(): Promise<boolean> {
    return await this.#readOverride() !== undefined;
  }

  /** Reports a locale that this host would need in order to sort as the database does. */
  async inspect({ parts: { node, id } }: DatabaseAgent): Promise<readonly Requirement[]> {
    const value = (await this.#readOverride())?.value;
    if (value === undefined || await this.#isUsable(value)) return [];
    return [{
      kind: "advice",
      key: `collation:${node}`,
      what: `SORT … ALPHA gives another order on ${node}, which lacks the locale ${value}`,
      remedy: `install the package locales-all on ${node}, and run pentad ha restart ${id}`,
    }];
  }

  async #readOverride(): Promise<Record<string, string> | undefined> {
    return OVERRIDE.exec(await readSmallText(this.#path) ?? "")?.groups;
  }

  #readHostValue(): Promise<string> {
    return this.#variable === "TZ" ? readHostZone() : readHostCollation();
  }

  /** Redis does not start with a locale that its host lacks. */
  async #isUsable(value: string): Promise<boolean> {
    return this.#variable === "TZ" || await hasLocale(value);
  }
}

/** Returns undefined for a server without a unit, and for PostgreSQL, whose settings have both values. */
export function findEnvironment({ parts }: DatabaseAgent): ServerEnvironment | undefined {
  const unit = findPackageUnit(parts.action.parameters);
  const dependsOnHost = unit === "mariadb" || unit === "redis-server";
  return dependsOnHost && canUseUnits() ? new ServerEnvironment(unit) : undefined;
}

/** Returns this host's time zone as a value for TZ. */
export async function readHostZone(): Promise<string> {
  const path = await offThread("/etc/localtime", Deno.realPath).catch(nullIfAbsent);
  if (path === null) return "Etc/UTC";

  // A copy of a zone's file has no name, but it ends with the present rule: tzfile(5).
  const zone = /\/zoneinfo\/(.+)/.exec(path)?.[1] ??
    (await readSmallText(path))?.split("\n").at(-2) ?? "";
  return VALUE.test(zone) && !/^UTC0?$/.test(zone) ? zone : "Etc/UTC";
}

/** Returns the collation that systemd gives its services. */
async function readHostCollation(): Promise<string> {
  const text = await readSmallText("/etc/locale.conf") ??
    await readSmallText("/etc/default/locale");
  const find = (name: string) =>
    [...text?.matchAll(new RegExp(`^\\s*${name}=["']?([\\w.@-]+)`, "gm")) ?? []].at(-1)?.[1];

  const locale = find("LC_COLLATE") ?? find("LANG") ?? "C";
  return /^(C|POSIX)\b/.test(locale) || !await hasLocale(locale) ? "C" : locale;
}
