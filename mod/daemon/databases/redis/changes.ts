/**
 * Decides which of the writer's settings and accounts its followers get. Redis replicates neither.
 *
 * The later change wins: a command applies to all servers at once, whereas an edit of a file reaches
 * the followers first, and must not be overwritten with what the writer still has. Pure.
 *
 * @module
 */
import { encodeText } from "../../../base/codec/bytes.ts";
import { crc32 } from "../../../base/codec/checksum.ts";
import { REDIS_ACCOUNTS } from "../../../ha/mod.ts";
import type { Settings } from "./config.ts";
import type { Command } from "./connection.ts";

/** pentad sets these on each server, whatever the files say. */
const MANAGED = new RegExp(
  "^(replicaof|master(auth|user)|min-replicas-.*|daemonize|supervised|pidfile|unixsocket|" +
    `user (${Object.values(REDIS_ACCOUNTS).join("|")}))$`,
);
/** These may name something of one host, or would make a follower's data less safe. */
const LOCAL = /^(bind.*|port|tls-.*|replica-announce.*|dir|dbfilename|append.*|replica-read-only)$/;

/** Where each setting of one run of a server was changed last. */
export interface Changes {
  readonly version: 1;
  readonly run: string;
  readonly sources: Readonly<Record<string, "command" | "file">>;
  /** Checksums of the values as they were last seen. */
  readonly live: Readonly<Record<string, number>>;
  readonly written: Readonly<Record<string, number>>;
}

export interface Observation {
  readonly run: string;
  readonly live: Settings;
  readonly written: Settings;
}

/** `loaded` is what the files said when the server started, as far as that is known. */
export function beginChanges({ run, live }: Observation, loaded: Settings): Changes {
  const known = [...live].filter(([name]) =>
    !isAccount(name) || name === "user default" || loaded.has(name)
  );
  return {
    version: 1,
    run,
    sources: {},
    live: sumValues(new Map(known)),
    written: sumValues(loaded),
  };
}

export function trackChanges(before: Changes, observation: Observation): Changes {
  const [live, written] = [sumValues(observation.live), sumValues(observation.written)];
  const sources = { ...before.sources };
  for (const name of Object.keys({ ...before.live, ...before.written, ...live, ...written })) {
    if (live[name] !== before.live[name]) sources[name] = "command";
    else if (written[name] === before.written[name]) continue;
    else if (written[name] !== live[name]) sources[name] = "file";
    else if (sources[name] === "file") delete sources[name];
  }
  return { ...before, sources, live, written };
}

function sumValues(settings: Settings): Record<string, number> {
  const own = [...settings].filter(([name]) => !MANAGED.test(name));
  return Object.fromEntries(own.map(([name, value]) => [name, crc32(encodeText(value))]));
}

export function isAccount(name: string): boolean {
  return name.startsWith("user ");
}

export function isLocal(name: string): boolean {
  return LOCAL.test(name);
}

export function listChanged({ sources }: Changes, source: "command" | "file"): string[] {
  return Object.keys(sources).filter((name) => sources[name] === source).sort();
}

/**
 * Returns the names whose values a follower should take from the writer. Servers that do not share
 * their files may differ on purpose, so only what a command has changed counts there.
 */
export function listDifferences(
  writer: { readonly live: Settings; readonly changes: Changes; readonly isShared: boolean },
  follower: Settings,
): string[] {
  const { live, changes: { sources }, isShared } = writer;
  return [...new Set([...live.keys(), ...follower.keys()])].filter((name) => {
    if (live.get(name) === follower.get(name) || MANAGED.test(name) || isLocal(name)) return false;
    if (!isAccount(name) && !(live.has(name) && follower.has(name))) return false;
    return sources[name] === "command" || (isShared && sources[name] !== "file");
  }).sort();
}

/** Returns, by name, the commands that give a server with the `present` values the `wanted` ones. */
export function formatUpdates(
  names: readonly string[],
  { wanted, present }: { readonly wanted: Settings; readonly present: Settings },
): Map<string, Command> {
  const format = (name: string, value: string | undefined): Command => {
    if (!isAccount(name)) return ["config", "set", name, value ?? ""];
    const user = name.slice(name.indexOf(" ") + 1);
    return value === undefined
      ? ["acl", "deluser", user]
      : ["acl", "setuser", user, "reset", ...value.split(" ")];
  };
  // `requirepass` replaces the passwords of the default account, whose rules therefore come after it.
  const updates = new Map(names.toSorted().map((name) => [name, format(name, wanted.get(name))]));
  if (updates.has("requirepass") && !updates.has("user default") && present.has("user default")) {
    updates.set("user default", format("user default", present.get("user default")));
  }
  return updates;
}
