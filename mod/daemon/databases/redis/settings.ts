/** Watches the settings and accounts of the local server of Redis, and applies them. @module */
import { readSmallText, statPath, writeDurably } from "../../../host/linux/fs/off_thread.ts";
import {
  beginChanges,
  type Changes,
  formatUpdates,
  isAccount,
  isLocal,
  listChanged,
  listDifferences,
  trackChanges,
} from "./changes.ts";
import {
  collectSettings,
  normalizeName,
  parseAccounts,
  type RedisConfig,
  type Settings,
} from "./config.ts";
import { type Command, isError, RedisError, textsOf } from "./connection.ts";
import type { Session } from "./session.ts";
import type { Fields } from "./state.ts";

const CHANGES_BYTES_MAX = 4 * 1024 ** 2;

export interface SettingsView {
  readonly config: RedisConfig;
  readonly live: Settings;
  readonly changes: Changes;
  /** True if all nodes have the writer's files. */
  readonly isShared: boolean;
}

export class SettingsWatch {
  /** The result of the last {@link observe}. */
  view: SettingsView | null = null;
  /** What the files said when this daemon started the server, until that has been observed. */
  loaded: Settings | null = null;
  readonly #session: Session;
  /** Keeps the changes while the daemon restarts. */
  readonly #file: string;
  readonly #isShared: boolean;
  #stored = "";

  constructor(
    session: Session,
    { file, isShared }: { readonly file: string; readonly isShared: boolean },
  ) {
    this.#session = session;
    this.#file = file;
    this.#isShared = isShared;
  }

  async observe(info: Fields, config: RedisConfig): Promise<SettingsView> {
    const live = await readSettings(this.#session);
    const observation = { run: info.get("run_id") ?? "", live, written: config.settings };
    const known = this.view?.changes ?? await this.#readChanges();
    const before = known?.run === observation.run
      ? known
      : beginChanges(observation, this.loaded ?? await guessLoaded(info, config));
    this.loaded = null;
    const changes = trackChanges(before, observation);
    const view = this.view = { config, live, changes, isShared: this.#isShared };
    const text = JSON.stringify(changes);
    if (text !== this.#stored) {
      await writeDurably(this.#file, text).then(() => this.#stored = text, () => {});
    }
    return view;
  }

  /**
   * Applies the edits of the files; returns false if that takes a restart, which costs a follower a
   * full copy. Certificates are among the files, and may have changed too.
   */
  async applyEdits(view: SettingsView): Promise<boolean> {
    const { live, changes, config: { settings: wanted } } = view;
    const names = listChanged(changes, "file");
    const canSet = (name: string) => isAccount(name) || (wanted.has(name) && !isLocal(name));
    if (!names.every(canSet) || live.get("tls-cert-file")) return false;
    const failed = await sendUpdates(
      this.#session,
      formatUpdates(names, { wanted, present: live }),
    );
    if (failed.length > 0) return false;
    const rest = Object.entries(changes.sources).filter(([name]) => !names.includes(name));
    this.view = { ...view, changes: { ...changes, sources: Object.fromEntries(rest) } };
    return true;
  }

  async #readChanges(): Promise<Changes | null> {
    try {
      const stored = JSON.parse(await readSmallText(this.#file, CHANGES_BYTES_MAX) ?? "");
      return stored.version === 1 ? stored : null;
    } catch {
      return null;
    }
  }
}

/** If a file is younger than the server, any line that differs from the server may be an edit. */
async function guessLoaded(info: Fields, { files, settings }: RedisConfig): Promise<Settings> {
  const startedAt = Date.now() - 1000 * (Number(info.get("uptime_in_seconds")) - 1);
  const stats = await Promise.all(files.map(statPath));
  return stats.some((stat) => (stat?.ctime?.getTime() ?? 0) > startedAt) ? new Map() : settings;
}

async function readSettings(session: Session): Promise<Settings> {
  const [values, accounts] = await session.ask([["config", "get", "*"], ["acl", "list"]]);
  const lines = isError(accounts, "ERR unknown command") ? [] : textsOf(accounts);
  const settings = collectSettings(parseAccounts(lines.join("\n")));
  if (!Array.isArray(values)) throw new Error(`CONFIG GET fails: ${textsOf(values)}`);
  for (let at = 0; at < values.length; at += 2) {
    settings.set(normalizeName(values[at]), values[at + 1] ?? "");
  }
  return settings;
}

/** Returns the names that the server has refused. */
async function sendUpdates(
  session: Session,
  updates: ReadonlyMap<string, Command>,
): Promise<string[]> {
  const replies = await session.ask([...updates.values()]);
  return [...updates.keys()].filter((_, at) => replies[at] instanceof RedisError);
}

/** Gives a follower the writer's settings and accounts; returns the changes that it still lacks. */
export async function carrySettings(writer: SettingsView, follower: Session): Promise<string[]> {
  const present = await readSettings(follower);
  const names = listDifferences(writer, present);
  // Without pentad's account, the follower's daemon needs the password to stay as its file has it.
  const lacking = names.length > 0 && await follower.useOwnAccount()
    ? await sendUpdates(follower, formatUpdates(names, { wanted: writer.live, present }))
    : names;
  return lacking.filter((name) => writer.changes.sources[name] === "command");
}
