/** Compares the settings of the running MariaDB with those that its next start would have. @module */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { HELP_OPTIONS } from "../../../base/shell/mariadb.ts";
import type { Millis } from "../../../base/time.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import { lastLineOf, runScript, scriptCommand } from "../script.ts";
import { type Client, findOption } from "./client.ts";

const HELP_MS: Millis = 30_000;
const BYTES_MAX = 1024 ** 2;

/** The options that name a file without which the server does not start. */
export const FILE_OPTIONS = [
  "ssl_ca",
  "ssl_cert",
  "ssl_key",
  "init_file",
  "file_key_management_filename",
];

const FIND_UNREADABLE = `user=$1; shift
for file; do
  setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups test -r "$file" || { echo "$file"; exit; }
done`;

const CHANGED = `select lower(variable_name) as name, global_value as value, default_value as preset
  from information_schema.system_variables where global_value_origin = 'SQL' order by 1`;

/** Variables that pentad manages, that hold a position, or whose assignment is a command. */
const IGNORED =
  /^(rpl_semi_sync_|binlog_format$|slave_exec_mode$|gtid_\w+_(pos|state)$|key_cache_division_limit$|innodb_(monitor_|ft_aux_table$))|_(now|abort)$/;

/** The values that the writer has whatever its configuration says. */
const PINNED: ReadonlyMap<string, string> = new Map([
  ["read_only", "OFF"],
  ["gtid_strict_mode", "ON"],
  ["innodb_flush_log_at_trx_commit", "1"],
  ["sync_binlog", "1"],
  ["sync_master_info", "1"],
  ["sync_relay_log", "1"],
]);

/** The variables whose options have other names. */
const OPTION_NAMES: ReadonlyMap<string, string> = new Map([
  ["time_zone", "default_time_zone"],
  ["tx_isolation", "transaction_isolation"],
  ["tx_read_only", "transaction_read_only"],
  ["storage_engine", "default_storage_engine"],
]);

export class Settings {
  readonly #client: Client;
  /** The last configuration that was valid. */
  #configured: { readonly options: string; readonly values: ReadonlyMap<string, string> } | null =
    null;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Throws if the server would not start with its configuration. */
  async check(): Promise<void> {
    const { user } = this.#client.parameters;
    await this.#evaluate();
    const options = await this.#client.serverOptions();
    const paths = FILE_OPTIONS.map((name) => findOption(options, name) ?? "")
      .filter((path) => path.startsWith("/"));
    const unreadable = await runScript(FIND_UNREADABLE, [user, ...paths], HELP_MS);
    if (unreadable !== "") throw new Error(`The user ${user} cannot read "${unreadable}"`);
  }

  /** Returns what SET GLOBAL has changed on the writer. Values may be secret, and are left out. */
  async inspect(): Promise<readonly Requirement[]> {
    const configured = await this.#readConfigured();
    if (configured === undefined) return [];
    const { config } = this.#client.parameters;
    return (await this.#client.runApart(CHANGED)).flatMap((row) => {
      const name = row.get("name") ?? "";
      const option = OPTION_NAMES.get(name) ?? name;
      const pinned = PINNED.get(name);
      const next = pinned ?? configured.get(option) ?? row.get("preset");
      if (IGNORED.test(name) || normalizeValue(next) === normalizeValue(row.get("value"))) {
        return [];
      }
      return {
        kind: "unreplicated",
        key: `setting:${name}`,
        what: `a move would undo SET GLOBAL ${name}`,
        remedy: pinned === undefined
          ? `give ${option} the same value in ${config} or a file that it includes, or set it back`
          : `run SET GLOBAL ${name} = ${pinned}`,
      };
    });
  }

  async #readConfigured(): Promise<ReadonlyMap<string, string> | undefined> {
    const known = this.#configured;
    const options = await this.#client.serverOptions().catch(() => null);
    if (options === null || options === known?.options) return known?.values;
    const values = await this.#evaluate().catch(() => null);
    if (values !== null) this.#configured = { options, values };
    return this.#configured?.values;
  }

  /** The server's help ends with the value of each option, and fails as a start would. */
  async #evaluate(): Promise<ReadonlyMap<string, string>> {
    const { binary, config, datadir, user, options } = this.#client.parameters;
    // The server may be stopped.
    const more = await this.#client.rows(`set statement lock_wait_timeout = 0 for ${HELP_OPTIONS}`)
      .catch(() => []);
    const command = [
      binary,
      `--defaults-file=${config}`,
      `--datadir=${datadir}`,
      `--user=${user}`,
      ...options,
      ...more.map((row) => row.get("word") ?? ""),
    ];
    const { code, out, err } = await resultOf(
      scriptCommand('exec "$@" --help --verbose', command),
      { limitMs: HELP_MS, bytesMax: BYTES_MAX },
    );
    if (code !== 0) {
      throw new Error(/(?<=\[ERROR\] |^error: ).{1,200}/m.exec(err)?.[0] ?? lastLineOf(err));
    }
    const lines = [...out.slice(out.search(/^-+ -+$/m)).matchAll(/^([a-z][\w-]*) +(.*)$/gm)];
    return new Map(
      lines.flatMap(([, name = "", value = ""]) =>
        value === "(No default value)" ? [] : [[name.replaceAll("-", "_"), value] as const]
      ),
    );
  }
}

function normalizeValue(value = ""): string {
  if (/^\d[\d.e+-]*$/.test(value) && !Number.isNaN(Number(value))) return String(Number(value));
  return value.toUpperCase().replace(/^TRUE$/, "ON").replace(/^FALSE$/, "OFF");
}
