/** Finds what the writer's MariaDB depends on, or holds, outside of replication. @module */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { NON_TRANSACTIONAL_TABLES, UNRESTRICTED_ACCOUNTS } from "../../../base/shell/mariadb.ts";
import type { Millis } from "../../../base/time.ts";
import { type Client, findOption } from "./client.ts";
import { inspectRowFormat } from "./row_format.ts";
import { FILE_OPTIONS } from "./settings.ts";

/** The server opens the definition of every table to find its engine. */
const TABLES_MS: Millis = 120_000;
const ITEMS_MAX = 30;

const LIBRARIES =
  `select concat(trim(trailing '/' from @@plugin_dir), '/', library) as path, min(name) as name from (
    select plugin_library as library, concat('the plugin ', plugin_name) as name
    from information_schema.plugins where plugin_library is not null
    union all select dl, concat('the function ', name) from mysql.func
  ) as libraries group by library order by 1 limit ${ITEMS_MAX}`;

const FOLDER_OPTIONS = ["tmpdir", "innodb_tmpdir", "secure_file_priv", "ssl_capath"];
/** The server creates these files, but not their directories. */
const LOG_OPTIONS = ["log_bin", "general_log_file", "slow_query_log_file", "log_slow_query_file"];

export async function inspectWriter(client: Client): Promise<readonly Requirement[]> {
  return [
    ...await inspectTables(client),
    ...await inspectRowFormat(client),
    ...await inspectAccounts(client),
    ...await inspectFiles(client),
  ];
}

async function inspectTables(client: Client): Promise<readonly Requirement[]> {
  const rows = await client.runApart(`${NON_TRANSACTIONAL_TABLES} limit ${ITEMS_MAX}`, TABLES_MS);
  // One server loses these rows at a crash too, so they do not count against the verdict.
  const found = rows.filter((row) => row.get("engine") === "MEMORY").map((row): Requirement => ({
    kind: "advice",
    key: `memory:${row.get("name")}`,
    what: `the MEMORY table ${row.get("name")} can lack rows after a move, as after a restart`,
    remedy: "convert it with ALTER TABLE … ENGINE = InnoDB",
  }));
  const other = rows.find((row) => row.get("engine") !== "MEMORY");
  return other === undefined ? found : [...found, {
    kind: "advice",
    key: "non-transactional-tables",
    what: `with tables such as ${other.get("name")} (${
      other.get("engine")
    }), a node needs a new copy after each crash`,
    remedy: "convert them with ALTER TABLE … ENGINE = InnoDB",
  }];
}

async function inspectAccounts(client: Client): Promise<readonly Requirement[]> {
  const { user } = await client.replicationAccount();
  const rows = await client.runApart(`${UNRESTRICTED_ACCOUNTS} limit ${ITEMS_MAX}`);
  return rows.map((row) => row.get("name") ?? "").filter((name) => !name.startsWith(`'${user}'@`))
    .map((name) => ({
      kind: "unreplicated",
      key: `account:${name.replaceAll("'", "")}`,
      what: `${name} can write to the follower, where such rows are lost`,
      remedy: `run REVOKE READ_ONLY ADMIN ON *.* FROM ${name}`,
    }));
}

async function inspectFiles(client: Client): Promise<readonly Requirement[]> {
  // A configuration that cannot be read does not reach the follower.
  const options = await client.serverOptions().catch(() => "");
  const configured = [...FILE_OPTIONS, ...FOLDER_OPTIONS, ...LOG_OPTIONS].flatMap((name) => {
    const value = findOption(options, name) ?? "";
    const paths = name === "tmpdir"
      ? value.split(":")
      : [LOG_OPTIONS.includes(name) ? value.replace(/\/[^/]*$/, "") : value];
    return paths.map((path) => ({ path, usedBy: `the setting ${name}` }));
  });
  const libraries = (await client.runApart(LIBRARIES))
    .map((row) => ({ path: row.get("path") ?? "", usedBy: row.get("name") ?? "" }));
  return [...configured, ...libraries].filter(({ path }) => path.startsWith("/"))
    .map(({ path, usedBy }) => ({ kind: "file", path, usedBy }));
}
