/**
 * Gives a follower the writer's plugins, because MariaDB does not replicate INSTALL SONAME. A
 * library that is missing prevents nothing here; the inspection reports it.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { Client } from "./client.ts";
import { type Fields, quoteText } from "./connection.ts";
import { parsePlugins } from "./marker.ts";

const RETRY_MS: Millis = 10_000;
const NOT_LOADED = /(?<=Plugin ')\w+(?=' is not loaded)|(?<=Unknown storage engine ')\w+/;

export class Plugins {
  readonly #client: Client;
  #tried = { names: "", at: -Infinity };

  constructor(client: Client) {
    this.#client = client;
  }

  /** Begins to install those in the marker. It removes none: one may be meant for the writer next. */
  follow(self: Fields): void {
    const { missing } = comparePlugins(self);
    const attempt = { names: missing.join(), at: performance.now() };
    if (attempt.names === this.#tried.names && attempt.at - this.#tried.at < RETRY_MS) return;
    this.#tried = attempt;
    this.#install(missing);
  }

  /** Leaves the next writer with exactly the plugins of the last. */
  async inherit(self: Fields): Promise<void> {
    const { missing, surplus } = comparePlugins(self);
    await this.#install(missing);
    for (const name of surplus) await this.#try(`uninstall plugin \`${name}\``);
  }

  /** Installs a plugin that the writer has used before its marker could name it. */
  async installForReplay(self: Fields): Promise<void> {
    const [name] = NOT_LOADED.exec(self.get("Last_SQL_Error") ?? "") ?? [];
    if (name === undefined) return;
    const rows = await this.#try(
      `select plugin_library as library from information_schema.all_plugins where plugin_name = '${name}'`,
    );
    await this.#install(rows.map((row) => [name, row.get("library") ?? ""]));
  }

  async #install(plugins: readonly (readonly [string, string])[]): Promise<void> {
    for (const [name, library] of plugins) {
      await this.#try(`install plugin \`${name}\` soname ${quoteText(library)}`);
    }
  }

  #try(statement: string): Promise<readonly Fields[]> {
    return this.#client.runApart(statement).catch(() => []);
  }
}

function comparePlugins(self: Fields): { missing: [string, string][]; surplus: string[] } {
  const wanted = parsePlugins(self.get("marker_events"));
  const own = parsePlugins(self.get("local_state"));
  if (wanted === null || own === null) return { missing: [], surplus: [] };
  return {
    missing: [...wanted].filter(([name]) => !own.has(name)),
    surplus: [...own.keys()].filter((name) => !wanted.has(name)),
  };
}
