/** Finds what a running PostgreSQL server needs, or holds, besides its replicated data. @module */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Millis } from "../../../base/time.ts";
import { offThread, readSmallText, statPath } from "../../../host/linux/fs/off_thread.ts";
import { readHostZone } from "../unit/environment.ts";
import type { Archive } from "./archive.ts";
import { ARCHIVE_FOLDERS, tryArchive } from "./archive_access.ts";
import type { Client } from "./client.ts";
import type { Programs } from "./programs.ts";
import {
  DISABLED,
  isOn,
  listStartFiles,
  locateLibrary,
  readSettings,
  type Settings,
  splitList,
  type UsedFile,
} from "./settings.ts";

/** Each database takes a connection, so with more of them, they take turns. */
const DATABASES_PER_ROUND = 16;
const DATABASE_MS: Millis = 10_000;
/** Objects with a lower number were made by initdb. */
const FIRST_USER_OID = 16384;

const SERVER_QUERY = `select jsonb_build_object(
  'changes', txid_current_snapshot()::text,
  'databases', array(select datname from pg_database where datallowconn and datconnlimit <> -2),
  'locales', array(select distinct on (name) jsonb_build_array(name, used_by) from (
    select unnest(array[datcollate, datctype])::text, 'the database ' || datname from pg_database
    union select setting, 'the setting ' || name from pg_settings where name ~ '^lc_'
  ) as used(name, used_by) order by name, used_by),
  'tablespaces', array(select jsonb_build_array(pg_tablespace_location(oid), spcname)
    from pg_tablespace order by spcname),
  'slots', array(select slot_name from pg_replication_slots as slot
    where not temporary and not (pg_is_in_recovery() and (active or to_jsonb(slot) @> '{"synced": true}'))
    order by 1),
  'limits', array(select jsonb_build_array(name, setting) from pg_settings
    where name ~ '^max_' and unit is null and source = 'command line'),
  'zone', (select setting from pg_file_settings where lower(name) = 'timezone' order by seqno desc limit 1),
  'keptSegments', pg_size_bytes(coalesce(current_setting('wal_keep_size', true), '1GB')) /
    pg_size_bytes(current_setting('wal_segment_size')))`;

const ACTUAL_COLLATION = "pg_database_collation_actual_version";
const OTHER_COLLATIONS = `select to_jsonb(array(select datname from pg_database
  where not datistemplate and datcollversion <> ${ACTUAL_COLLATION}(oid) order by 1))`;

/** Further unlogged tables of a database share one finding. */
const UNLOGGED_MAX = 10;

const DATABASE_QUERY = `select jsonb_build_object(
  'unlogged', array(select oid::regclass::text from pg_class
    where relpersistence = 'u' and (relkind = 'r' or relkind = 'S' and not exists (
      select from pg_depend where classid = 'pg_class'::regclass and objid = pg_class.oid
        and deptype in ('a', 'i'))) order by 1 limit ${UNLOGGED_MAX + 1}),
  'hasUnloggedGist', exists (select from pg_class join pg_am on pg_am.oid = relam
    where relpersistence = 'u' and amname = 'gist'),
  'extensions', array(select extname from pg_extension where oid >= ${FIRST_USER_OID} order by 1),
  'libraries', array(select distinct probin from pg_proc
    where oid >= ${FIRST_USER_OID} and probin <> '' order by 1 limit 100),
  'dictionaries', array(select jsonb_build_array(dictname, dictinitoption) from pg_ts_dict
    where oid >= ${FIRST_USER_OID} and dictinitoption <> '' order by 1 limit 100),
  'locales', array(select jsonb_build_array(collcollate, 'the collation ' || collname) from pg_collation
    where collprovider = 'c' and oid in (
      select refobjid from pg_depend where refclassid = 'pg_collation'::regclass) order by 1 limit 100))`;

/** The options of text search dictionaries that name a file, with its ending. */
const DICTIONARY_FILES = new Map([
  ["dictfile", ["dict", "ths"]],
  ["afffile", ["affix"]],
  ["stopwords", ["stop"]],
  ["synonyms", ["syn"]],
  ["rules", ["rules"]],
]);

type Pairs = readonly (readonly [string, string])[];

interface ServerFacts {
  /** Differs once a transaction has written anything. */
  readonly changes: string;
  readonly databases: readonly string[];
  readonly locales: Pairs;
  readonly tablespaces: Pairs;
  readonly slots: readonly string[];
  readonly limits: Pairs;
  readonly keptSegments: number;
  readonly zone: string | null;
}

interface DatabaseFacts {
  readonly unlogged: readonly string[];
  readonly hasUnloggedGist: boolean;
  readonly extensions: readonly string[];
  readonly libraries: readonly string[];
  readonly dictionaries: Pairs;
  readonly locales: Pairs;
}

export class Inspection {
  readonly #programs: Programs;
  readonly #client: Client;
  readonly #archive: Archive;
  /** What each database had at its last turn; the one that has waited longest comes first. */
  readonly #databases = new Map<string, { changes: string; found: readonly Requirement[] }>();

  constructor(programs: Programs, client: Client, archive: Archive) {
    this.#programs = programs;
    this.#client = client;
    this.#archive = archive;
  }

  async inspectFollower(): Promise<readonly Requirement[]> {
    this.#databases.clear();
    const { slots } = await this.#client.query<ServerFacts>(SERVER_QUERY);
    const stayed = slots.map((slot): Requirement => ({
      kind: "advice",
      key: `slot:${slot}`,
      what: `the replication slot ${slot} has stayed behind on the follower`,
      remedy:
        `create it on the writer, and run SELECT pg_drop_replication_slot('${slot}') on the follower`,
    }));

    const { values } = await readSettings(this.#client);
    const command = isArchiving(values) ? values.archive_command ?? "" : "";
    return [...stayed, ...await tryArchive(command, (words) => this.#programs.runAsOwner(words))];
  }

  /** Reports the databases whose text this host's C library or ICU may sort in another order. */
  async inspectCollations(node: string): Promise<readonly Requirement[]> {
    // The query fails before version 15, and for a missing locale, which has a finding of its own.
    const [canTell] = await this.#client.sql([
      `select to_regproc('${ACTUAL_COLLATION}') is not null`,
    ]);
    if (canTell !== "t") return [];
    const [name] = await this.#client.query<readonly string[]>(OTHER_COLLATIONS).catch(() => []);
    return name === undefined ? [] : [{
      kind: "advice",
      key: `collation:${node}`,
      what: `${node} has other collation rules than the database ${name} was indexed with`,
      remedy: "give both hosts the same release of their system; if this remains, run REINDEX " +
        "DATABASE and ALTER DATABASE … REFRESH COLLATION VERSION",
    }];
  }

  async inspectWriter(): Promise<readonly Requirement[]> {
    const facts = await this.#client.query<ServerFacts>(SERVER_QUERY);
    const settings = await readSettings(this.#client);
    await this.#visitDatabases(facts, settings);
    const tablespaces = facts.tablespaces
      .map(([path, name]) => ({ path, usedBy: `the tablespace ${name}` }));
    return [
      ...facts.slots.map(describeSlot),
      ...facts.zone === "localtime" ? [describeHostZone(await readHostZone())] : [],
      ...facts.databases.toSorted().flatMap((name) => this.#databases.get(name)?.found ?? []),
      ...await this.#requireFiles([
        ...tablespaces,
        { path: `/usr/share/zoneinfo/${facts.zone}`, usedBy: "the setting timezone" },
        ...listSettingFiles(settings, this.#programs.data),
      ]),
      ...requireLocales(facts.locales),
      ...await this.#archive.inspect(facts.keptSegments),
      ...await this.#findLocalArchive(settings),
      ...await findDisabledLines(settings),
      ...facts.limits.filter(([name]) => !this.#programs.parameter("start_opts").includes(name))
        .flatMap(([name, kept]) => describeLimit(name, kept, settings)),
    ];
  }

  async #visitDatabases({ databases, changes }: ServerFacts, settings: Settings): Promise<void> {
    const known = this.#databases;
    for (const name of known.keys()) if (!databases.includes(name)) known.delete(name);
    const due = [...databases.filter((name) => !known.has(name)), ...known.keys()]
      .filter((name) => known.get(name)?.changes !== changes);
    for (const name of due.slice(0, DATABASES_PER_ROUND)) {
      // A database that is locked, or being dropped, keeps its last result.
      const facts = await this.#client.queryDatabase<DatabaseFacts>(
        name,
        DATABASE_QUERY,
        DATABASE_MS,
      )
        .catch(() => null);
      const found = facts === null ? known.get(name)?.found ?? [] : [
        ...describeUnlogged(name, facts),
        ...await this.#requireFiles(listDatabaseFiles(name, facts, settings)),
        ...requireLocales(facts.locales),
      ];
      known.delete(name);
      known.set(name, { changes: facts === null ? "" : changes, found });
    }
  }

  /** Leaves out what this host lacks too, and what travels with the configuration. */
  async #requireFiles(files: readonly UsedFile[]): Promise<readonly Requirement[]> {
    const config = `${this.#programs.parameter("pgdata")}/`;
    const found: Requirement[] = [];
    for (const { path, usedBy } of files) {
      const real = path.startsWith("/") && await offThread(path, Deno.realPath).catch(() => null);
      if (!real || (this.#programs.sharesConfig && real.startsWith(config))) continue;
      found.push({ kind: "file", path, usedBy });
    }
    return found;
  }

  async #findLocalArchive({ values }: Settings): Promise<readonly Requirement[]> {
    const command = isOn(values.archive_mode) ? values.archive_command ?? "" : "";
    const folder = /[\s>"'](\/[\w./-]+)\/%f[\w.]*["']?\s*$/.exec(command)?.[1];
    if (folder === undefined || /\bssh\b/.test(command)) return [];
    const [archive, ...local] = await Promise.all([folder, "/", this.#programs.data].map(statPath));
    return !archive || local.every((each) => each?.dev !== archive.dev) ? [] : [{
      kind: "advice",
      key: "archive-local",
      what:
        `the WAL archive "${folder}" is on this host's own disk, so a move splits it between the hosts`,
      remedy: "let archive_command write to a place that both hosts share",
    }];
  }
}

function isArchiving({ archive_mode: mode }: Settings["values"]): boolean {
  return isOn(mode) || mode === "always";
}

function listSettingFiles(settings: Settings, data: string): readonly UsedFile[] {
  const { values, files } = settings;
  const locate = (list?: string) => splitList(list).map((name) => locateLibrary(name, settings));
  const paths = {
    session_preload_libraries: locate(values.session_preload_libraries),
    archive_library: isArchiving(values) ? locate(values.archive_library) : [],
    archive_command: isArchiving(values) ? findCommandPaths(values.archive_command) : [],
    log_directory: isOn(values.logging_collector) ? [values.log_directory ?? ""] : [],
    krb_server_keyfile: [values.krb_server_keyfile?.replace(/^FILE:/, "") ?? ""],
    include: files.filter((path) => !/\/postgresql(\.auto)?\.conf$/.test(path)).toSorted(),
  };
  return [
    ...listStartFiles(settings, data),
    ...Object.entries(paths)
      .flatMap(([name, all]) => all.map((path) => ({ path, usedBy: `the setting ${name}` }))),
  ];
}

/** Returns where the programs of a shell command may be, and the directories that it writes to. */
function findCommandPaths(command = ""): readonly string[] {
  const programs = command.match(/(?<=(^|[;&|])\s*)[\w./-]+/g) ?? [];
  const folders = command.match(ARCHIVE_FOLDERS) ?? [];
  const locate = (name: string) =>
    name.includes("/") ? [name] : [`/usr/bin/${name}`, `/usr/local/bin/${name}`];
  return [...new Set([...programs.flatMap(locate), ...folders])];
}

function listDatabaseFiles(
  database: string,
  { extensions, libraries, dictionaries }: DatabaseFacts,
  settings: Settings,
): readonly UsedFile[] {
  return [
    ...extensions.map((name) => ({
      path: `${settings.shared}/extension/${name}.control`,
      usedBy: `the extension ${name}`,
    })),
    ...libraries.map((name) => ({
      path: locateLibrary(name, settings),
      usedBy: `a function in the database ${database}`,
    })),
    ...dictionaries.flatMap(([name, options]) =>
      [...options.matchAll(/(\w+) = '(\w+)'/g)].flatMap(([, option = "", file]) =>
        (DICTIONARY_FILES.get(option) ?? []).map((ending) => ({
          path: `${settings.shared}/tsearch_data/${file}.${ending}`,
          usedBy: `the dictionary ${name}`,
        }))
      )
    ),
  ];
}

function requireLocales(locales: Pairs): readonly Requirement[] {
  return locales.filter(([name]) => !/^(C|C\.utf-?8|POSIX|)$/i.test(name))
    .map(([name, usedBy]) => ({ kind: "locale", name, usedBy }));
}

function describeUnlogged(
  database: string,
  { unlogged: tables, hasUnloggedGist }: DatabaseFacts,
): readonly Requirement[] {
  const event = hasUnloggedGist ? "a move or a restart" : "a move";
  return tables.map((table, at) => ({
    kind: "unreplicated",
    key: `unlogged:${database}.${at < UNLOGGED_MAX ? table : "*"}`,
    what:
      `${event} empties the unlogged table ${table}${at < UNLOGGED_MAX ? "" : " and any others"} ` +
      `in the database ${database}`,
    remedy: `run ALTER TABLE ${table} SET LOGGED`,
  }));
}

function describeHostZone(zone: string): Requirement {
  return {
    kind: "unreplicated",
    key: "time-zone",
    what: "with timezone = 'localtime', a move gives the database the other host's time zone",
    remedy: `run ALTER SYSTEM SET timezone = '${zone}', and reload the server`,
  };
}

function describeSlot(slot: string): Requirement {
  return {
    kind: "unreplicated",
    key: `slot:${slot}`,
    what: `the replication slot ${slot} exists only on the writer, so its consumer stops at a move`,
    remedy: `if it is unused, run SELECT pg_drop_replication_slot('${slot}')`,
  };
}

function describeLimit(name: string, kept: string, { values }: Settings): readonly Requirement[] {
  return !(Number(values[name]) < Number(kept)) ? [] : [{
    kind: "advice",
    key: `limit:${name}`,
    what: `${name} stays at ${kept}, because a standby refuses a lower value`,
    remedy: `set it to ${kept}, or unprotect the database and protect it again`,
  }];
}

async function findDisabledLines({ files }: Settings): Promise<readonly Requirement[]> {
  const found: Requirement[] = [];
  for (const path of files.toSorted()) {
    if (!(await readSmallText(path).catch(() => null))?.includes(DISABLED)) continue;
    found.push({
      kind: "advice",
      key: `disabled:${path}`,
      what: `pentad has disabled a faulty line in "${path}"`,
      remedy: "correct that line, or delete it",
    });
  }
  return found;
}
