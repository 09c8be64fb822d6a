/** What the configuration files of a PostgreSQL server refer to, and what is wrong with them. @module */
import { statPath } from "../../../host/linux/fs/off_thread.ts";
import type { Client } from "./client.ts";
import type { Programs } from "./programs.ts";

/** Begins a line that {@link disableErrors} has turned into a comment. */
export const DISABLED = "# disabled by pentad, because it blocked a reload: ";

/** With such a line, a reload changes nothing at all. An invalid value affects only its own setting. */
const BLOCKING_ERRORS = `select coalesce(jsonb_agg(jsonb_build_array(sourcefile, sourceline)), '[]')
  from pg_file_settings where error !~ 'applied|restart' and sourcefile is not null`;

const SETTINGS_QUERY = `with file as materialized (select * from pg_file_settings)
  select jsonb_build_object(
    'values', (select coalesce(jsonb_object_agg(lower(name), setting order by seqno), '{}') from file
      where name is not null and setting is not null),
    'files', array(select distinct sourcefile from file where sourcefile is not null),
    'libraries', (select setting from pg_config where name = 'PKGLIBDIR'),
    'shared', (select setting from pg_config where name = 'SHAREDIR'),
    'badRule', (select current_setting('hba_file') || ' line ' || line_number || ': ' || error
      from pg_hba_file_rules where error !~ 'cannot match' order by line_number limit 1))`;

/** The configuration with which the server would start now. */
export interface Settings {
  readonly values: Readonly<Record<string, string>>;
  readonly files: readonly string[];
  /** The directories of the installation. */
  readonly libraries: string;
  readonly shared: string;
  readonly badRule: string | null;
}

export interface UsedFile {
  readonly path: string;
  readonly usedBy: string;
}

export function readSettings(client: Client): Promise<Settings> {
  return client.query(SETTINGS_QUERY);
}

/** Returns the file that the server loads for the name of a library. */
export function locateLibrary(name: string, { libraries }: Pick<Settings, "libraries">): string {
  const path = name.includes("/") ? name.replace(/^\$libdir/, libraries) : `${libraries}/${name}`;
  return /\.so(\.|$)/.test(path) ? path : `${path}.so`;
}

export function splitList(value = ""): readonly string[] {
  return value.split(",").map((item) => item.trim().replace(/^"(.*)"$/, "$1")).filter(Boolean);
}

export function isOn(value = ""): boolean {
  return /^(on|t|y|1)/i.test(value);
}

/** Returns the files without which the server does not start. */
export function listStartFiles(settings: Settings, data: string): readonly UsedFile[] {
  const { values } = settings;
  const certificates = { ssl_cert_file: "server.crt", ssl_key_file: "server.key", ...values };
  const libraries = splitList(values.shared_preload_libraries)
    .filter((name) => values.dynamic_library_path === undefined || name.includes("/"));
  return [
    ...libraries.map((name) =>
      ["shared_preload_libraries", locateLibrary(name, settings)] as const
    ),
    ...Object.entries(certificates)
      .filter(([name, path]) => isOn(values.ssl) && /^ssl_\w+_file$/.test(name) && path !== ""),
  ].map(([name, path]) => ({
    path: path.startsWith("/") ? path : `${data}/${path}`,
    usedBy: `the setting ${name}`,
  }));
}

/** Throws if the server would not start again, or would not let pentad in then. */
export async function checkSettings(programs: Programs, client: Client): Promise<void> {
  if (await programs.setting("wal_level") === "minimal") {
    throw new Error("A standby needs wal_level = replica");
  }
  if ((await programs.readLockFile()).status !== "ready") return;
  await client.checkLogin();
  const settings = await readSettings(client);
  if (settings.badRule !== null) throw new Error(`There is an error in ${settings.badRule}`);
  for (const { path, usedBy } of listStartFiles(settings, programs.data)) {
    if (await statPath(path) === null) throw new Error(`There is no "${path}" for ${usedBy}`);
  }
}

/**
 * Turns the lines that block a reload into comments. Only a reload releases the commits that wait for a
 * lost follower, so a typing error would otherwise stop all writes.
 */
export async function disableErrors(programs: Programs, client: Client): Promise<void> {
  // The server looks at the names of settings only once the syntax is right.
  for (let pass = 1; pass <= 2; pass++) {
    const errors = await client.query<readonly [string, number][]>(BLOCKING_ERRORS);
    for (const [path, found] of Map.groupBy(errors, ([path]) => path)) {
      const isBad = (at: number) => found.some(([, line]) => line === at + 1);
      await programs.editFile(
        path,
        (text) => text.split("\n").map((line, at) => isBad(at) ? DISABLED + line : line).join("\n"),
      );
    }
  }
}
