/**
 * Parses the settings file. The format is JSON; comments and trailing commas are accepted. An error
 * message names the line, the expected value, and for an unknown key the most similar known one.
 *
 * This uses Zod Mini, because the daemon keeps the library in memory: the full one takes 2 MiB.
 *
 * @module
 */
import english from "zod/v4/locales/en.js";
import * as z from "zod/mini";
import { isWildcard, parseAddress, SOCKET_PATH_BYTES_MAX } from "./address.ts";
import { LINKS_MAX } from "./cluster/cluster.ts";
import { isNodeName } from "./id.ts";
import { type JsonPath, parseJsonPlaces } from "./text/json_places.ts";
import { nearest } from "./text/nearest.ts";
import { clauseOf, ProblemError } from "./problem/problem.ts";
import {
  type BackupTime,
  DISKS_MAX,
  type Settings,
  SETTINGS_BYTES_MAX,
  TOKEN_CHARACTERS_MIN,
} from "./settings.ts";
import { INITIAL_PROFILES } from "./timing.ts";

/** Maximum length of a path (PATH_MAX in linux/limits.h). */
const PATH_BYTES_MAX = 4096;
const TOKEN_CHARACTERS_MAX = 256;
/** Maximum number of unknown keys of one object that a message names. */
const UNKNOWN_KEYS_MAX = 3;
/**
 * Lowest allowed size limit for the configuration history, in MiB. The history must have room for
 * the largest transaction plus the content that it replaces, which add up to 17 MiB.
 */
const HISTORY_MEGABYTES_MIN = 32;
/** Longest interval between two backups, in hours: one month. */
const BACKUP_HOURS_MAX = 744;

const PATH = textThat(isPlainPath, "must be an absolute path without control characters");
const ADDRESS = z.string().check(
  z.refine((text) => !/^\[fe[89ab]/i.test(text), {
    error: "must not be link-local (fe80::), because its zone (%eth0) differs between hosts",
    abort: true,
  }),
  z.refine((text) => parseAddress(text) !== null, "must be HOST:PORT, or [ADDRESS]:PORT for IPv6"),
);
/** An address that is passed on to peers, so it must not be a wildcard. */
const REACHABLE = ADDRESS.check(z.refine(
  (text) => !isWildcard(parseAddress(text)?.hostname ?? ""),
  'must be an address that peers can reach; a wildcard is allowed only in "bind"',
));

const TOKEN = z.string().check(
  z.regex(/^[\x21-\x7e]*$/, "must be printable ASCII without spaces"),
  z.minLength(TOKEN_CHARACTERS_MIN),
  z.maxLength(TOKEN_CHARACTERS_MAX),
);

const BIND = z.strictObject({
  links: described(linksOf(ADDRESS), "one address for each entry in links, in the same order"),
  peer: described(ADDRESS, 'address to listen on instead of the one in "peer"'),
});

const API = z.strictObject({
  listen: described(
    textThat((text) => parseAddress(text, true) !== null, "must be HOST:PORT"),
    "address to listen on (HOST:PORT)",
  ),
  token: described(TOKEN, "secret that must be sent with each request; it grants full access"),
  read_token: described(
    z.optional(TOKEN),
    "a second secret, for monitoring; it grants read access to status, nodes and events",
  ),
  certificate: described(
    z.optional(PATH),
    "TLS certificate in PEM format, including its issuer chain; it is reloaded after a renewal",
  ),
  key: described(z.optional(PATH), "private key of the certificate, in PEM format"),
}).check(z.refine(
  ({ certificate, key }) => (certificate === undefined) === (key === undefined),
  "must have both a certificate and a key, or neither",
));

const HISTORY = z.strictObject({
  megabytes: described(
    z._default(between(HISTORY_MEGABYTES_MIN, 4096), 256),
    "maximum size of the history in MiB, including previous versions of files",
  ),
  days: described(
    z._default(between(1, 3650), 400),
    "transactions older than this many days are deleted",
  ),
});

const BACKUP_TIME = textThat(
  (text) => backupTime(text) !== null,
  'must be "off", a time of day like "03:15", or an interval like "every 6h"',
);
const BACKUP = z.strictObject({
  when: described(
    z._default(BACKUP_TIME, "03:15"),
    'a time of day in the host\'s time zone, an interval like "every 6h", or "off"',
  ),
  keep: described(
    z._default(between(1, 1000), 7),
    "number of backups to keep; the oldest is deleted",
  ),
});

const GROUP = z.string().check(
  z.regex(/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,31}$/, "must be the name or number of a group"),
);
const DISKS = z.array(PATH).check(
  z.maxLength(DISKS_MAX),
  z.refine(differ, "must not contain duplicate paths"),
);
const MOUNT = z.union([z.literal("off"), PATH], { error: 'must be an absolute path, or "off"' });

/** The schema of the file. Its descriptions are the manual page of the settings. */
export const SETTINGS_FILE = z.strictObject({
  name: described(
    textThat(isNodeName, "must be a DNS label: letters, digits and interior hyphens"),
    "this node's name: a DNS label that is unique in the cluster",
  ),
  state: described(
    z._default(PATH, "/var/lib/pentad"),
    "private directory for the node's identity, keys and database",
  ),
  run: described(
    z._default(PATH, "/run/pentad"),
    "directory for sockets and locks; its contents are lost when the host reboots",
  ),
  links: described(
    linksOf(REACHABLE),
    "UDP addresses (HOST:PORT) at which this node receives heartbeats from the other nodes, " +
      "one per network",
  ),
  peer: described(
    REACHABLE,
    "TCP address (HOST:PORT) at which the other nodes reach this node; if that network fails, they " +
      "use the addresses in links with this port",
  ),
  bind: described(z.optional(BIND), "addresses to listen on, if they differ from links and peer"),
  socket: described(
    z.optional(PATH),
    "path of the local API's socket; default: api.sock in the run directory",
  ),
  api: described(
    z.optional(API),
    "the API over TCP, unencrypted unless there is a certificate; disabled by default",
  ),
  readers: described(
    z.optional(GROUP),
    "local user group whose members have read access to status, nodes and events through a " +
      "socket next to the run directory (RUN-readers/api.sock)",
  ),
  disks: described(z._default(DISKS, []), "paths of the shared disks"),
  watchdog: described(
    z._default(z.enum(["auto", "process", "none"]), "auto"),
    "what resets the node if pentad hangs; auto: /dev/watchdog, if the host has one; process: a " +
      "process that simulates a watchdog, for tests; none: nothing",
  ),
  softdog: described(
    z._default(z.boolean(), true),
    "whether pentad loads the kernel's software watchdog, on which the proof of death rests; with " +
      "false, it rests on the hardware watchdog, even if no drill has measured that",
  ),
  history: described(
    z.prefault(HISTORY, {}),
    "how much configuration history is kept; whichever limit is reached first applies",
  ),
  backup: described(
    z.prefault(BACKUP, {}),
    "scheduled backups, stored in backup/ under the state directory",
  ),
  profile: described(
    z._default(z.enum(INITIAL_PROFILES), "standard"),
    "the timing profile that pentad init uses by default",
  ),
  mount: described(
    z._default(MOUNT, "/etc/pve"),
    'mount point of the replicated tree, or "off" to leave it unmounted',
  ),
  proxmox: described(
    z._default(z.boolean(), false),
    "whether pentad serves Proxmox VE in place of pmxcfs; set by pentad adopt /etc/pve",
  ),
});

/**
 * The known keys of each object in the file, by the object's path. If a key is unknown, the error
 * message suggests the most similar one.
 */
const KEYS: Readonly<Record<string, readonly string[]>> = {
  "": Object.keys(SETTINGS_FILE.shape),
  bind: Object.keys(BIND.shape),
  api: Object.keys(API.shape),
  history: Object.keys(HISTORY.shape),
  backup: Object.keys(BACKUP.shape),
};

function described<T extends z.ZodMiniType>(schema: T, description: string): T {
  return schema.check(z.describe(description));
}

function textThat(isValid: (text: string) => boolean, error: string) {
  return z.string().check(z.refine(isValid, error));
}

function between(least: number, most: number) {
  return z.int().check(z.gte(least), z.lte(most));
}

function linksOf(address: z.ZodMiniString<string>) {
  return z.array(address).check(
    z.minLength(1),
    z.maxLength(LINKS_MAX),
    z.refine(differ, "must not contain duplicate addresses"),
  );
}

/**
 * Parses a settings file; `path` is used in messages only. Throws a ProblemError `settings.invalid`
 * that names the line. Messages never quote a value, because it could be a token.
 */
export function parseSettings(text: string, path: string): Settings {
  const fault = (line: number, why: string) =>
    new ProblemError("settings.invalid", `"${path}" line ${line}: ${why}`);
  if (text.length > SETTINGS_BYTES_MAX) {
    throw fault(1, `the file is larger than ${SETTINGS_BYTES_MAX} bytes`);
  }
  const json = parseJsonPlaces(text);
  if (!json.ok) throw fault(json.line, json.why);
  const checked = SETTINGS_FILE.safeParse(json.value, { error: english().localeError });
  if (!checked.success) {
    // Report unknown keys first: if another key is missing, the unknown one is probably a
    // misspelling of it.
    const faults = withoutConsequences(checked.error.issues)
      .sort((a, b) => Number(isUnknown(b)) - Number(isUnknown(a)))
      .flatMap(oneForEachKey)
      .map((issue) => describe(issue, json.value))
      .map(({ at, why }) => ({ line: json.lineOf(at), why }));
    const [first] = faults;
    const more = faults.slice(1).map(({ line, why }) => `; line ${line}: ${why}`).join("");
    throw fault(first?.line ?? 1, `${first?.why ?? "the file contains no settings"}${more}`);
  }
  const { bind, socket, api, readers, backup, ...rest } = checked.data;
  const settings: Settings = {
    ...rest,
    bind: bind ?? { links: rest.links, peer: rest.peer },
    socket: socket ?? `${rest.run.replace(/\/+$/, "")}/api.sock`,
    api: api === undefined
      ? null
      : { listen: api.listen, token: api.token, readToken: api.read_token, tls: tlsOf(api) },
    readers: readers ?? null,
    backup: { when: backupTime(backup.when) ?? { kind: "off" }, keep: backup.keep },
  };
  if (api !== undefined && api.read_token === api.token) {
    throw fault(json.lineOf(["api", "read_token"]), '"api.read_token" is the same as "api.token"');
  }
  if (settings.bind.links.length !== settings.links.length) {
    throw fault(
      json.lineOf(["bind", "links"]),
      '"bind.links" and "links" have different numbers of addresses',
    );
  }
  if (new TextEncoder().encode(settings.socket).length > SOCKET_PATH_BYTES_MAX) {
    const line = json.lineOf([socket === undefined ? "run" : "socket"]);
    throw fault(line, `the socket's path is longer than ${SOCKET_PATH_BYTES_MAX} bytes`);
  }
  return settings;
}

function tlsOf(
  { certificate, key }: { certificate?: string | undefined; key?: string | undefined },
) {
  return certificate === undefined || key === undefined ? undefined : { certificate, key };
}

/** Parses the schedule for backups; null if it is invalid. */
function backupTime(text: string): BackupTime | null {
  if (text === "off") return { kind: "off" };
  const daily = /^([01]\d|2[0-3]):([0-5]\d)$/.exec(text);
  if (daily !== null) return { kind: "daily", minute: Number(daily[1]) * 60 + Number(daily[2]) };
  const hours = Number(/^every ([1-9]\d{0,2})h$/.exec(text)?.[1] ?? 0);
  return hours >= 1 && hours <= BACKUP_HOURS_MAX ? { kind: "every", hours } : null;
}

function isUnknown(issue: z.core.$ZodIssue): boolean {
  return issue.code === "unrecognized_keys";
}

/** If a value has the wrong type, its length does not matter. */
function withoutConsequences(issues: readonly z.core.$ZodIssue[]): z.core.$ZodIssue[] {
  const isType = ({ code }: z.core.$ZodIssue) => code === "invalid_type";
  const mistyped = new Set(issues.filter(isType).map(({ path }) => path.join()));
  return issues.filter((issue) => isType(issue) || !mistyped.has(issue.path.join()));
}

function oneForEachKey(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  if (issue.code !== "unrecognized_keys") return [issue];
  return issue.keys.slice(0, UNKNOWN_KEYS_MAX).map((key) => ({ ...issue, keys: [key] }));
}

function describe(issue: z.core.$ZodIssue, file: unknown): { at: JsonPath; why: string } {
  const at = issue.path.filter((part) => typeof part !== "symbol");
  const name = at.join(".");
  if (issue.code === "unrecognized_keys") {
    const key = issue.keys[0] ?? "";
    const known = KEYS[name] ?? [];
    const meant = nearest(key, known);
    const hint = meant ? `did you mean "${meant}"?` : `the known keys are ${known.join(", ")}`;
    return { at: [...at, key], why: `unknown key ${JSON.stringify(key)}; ${hint}` };
  }
  if (at.length === 0) return { at, why: "the file must contain one object: { … }" };
  const keys = issue.code === "invalid_type" ? KEYS[name] : undefined;
  if (keys !== undefined) {
    return { at, why: `"${name}" must be an object with the keys ${keys.join(", ")}` };
  }
  if (issue.code === "invalid_value") {
    const words = issue.values.map(String);
    const value = at.reduce<unknown>((inner, key) => Object(inner)[key], file);
    const meant = typeof value === "string" ? nearest(value.toLowerCase(), words) : null;
    const hint = meant ? `; did you mean "${meant}"?` : "";
    return { at, why: `"${name}" must be one of ${words.join(", ")}${hint}` };
  }
  const message = issue.message.replace(/^Invalid (input|option): /, "")
    .replace(/^Too (small|big): expected \w+ to /, "must ")
    .replace(/>=(\d+)/, "at least $1").replace(/<=(\d+)/, "at most $1")
    .replace(" 1 items", " 1 item").replace(/^expected int, .*/, "must be a whole number")
    .replace(/^expected ([ao])/, "must be an $1").replace(/^expected/, "must be a")
    .replace(", received undefined", ", and is missing");
  return { at, why: `"${name}" ${clauseOf(message)}` };
}

function isPlainPath(text: string): boolean {
  return /^\/[^\p{Cc}]*$/u.test(text) && new TextEncoder().encode(text).length <= PATH_BYTES_MAX;
}

function differ(texts: readonly string[]): boolean {
  return new Set(texts).size === texts.length;
}
