/**
 * The settings file: only what a node must know before it belongs to a cluster. The format is JSON;
 * comments and trailing commas are accepted. An error message names the line, the expected value,
 * and for an unknown key the most similar known one.
 *
 * @module
 */
import * as z from "zod";
import { isWildcard, parseAddress, SOCKET_PATH_BYTES_MAX } from "./address.ts";
import { LINKS_MAX } from "./cluster/cluster.ts";
import { isNodeName } from "./id.ts";
import { type JsonPath, parseJsonPlaces } from "./text/json_places.ts";
import { nearest } from "./text/nearest.ts";
import { clauseOf, ProblemError } from "./problem/problem.ts";
import { INITIAL_PROFILES, type ProfileName } from "./timing.ts";

/** The default path of the file. */
export const SETTINGS_PATH = "/etc/pentad/settings.json";
/** Maximum size of the file. */
export const SETTINGS_BYTES_MAX = 64 * 1024;
/** Maximum number of shared disks per node. */
export const DISKS_MAX = 8;
/** Maximum length of a path (PATH_MAX in linux/limits.h). */
const PATH_BYTES_MAX = 4096;
/** Minimum length of a token; a shorter one could be guessed. */
export const TOKEN_CHARACTERS_MIN = 16;
const TOKEN_CHARACTERS_MAX = 256;

/** The mechanism that resets the node if the daemon hangs. */
export type WatchdogChoice = "auto" | "process" | "none";

/** The complete settings, with defaults filled in. */
export interface Settings {
  /** This node's name; a DNS label. */
  readonly name: string;
  /** Private directory for the keys and the database. */
  readonly state: string;
  /** Directory for sockets and locks. */
  readonly run: string;
  /** UDP addresses at which this node receives heartbeats from its peers. */
  readonly links: readonly string[];
  /** TCP address at which peers reach this node. */
  readonly peer: string;
  /** Addresses to listen on, if they differ from `links` and `peer`. */
  readonly bind: { readonly links: readonly string[]; readonly peer: string };
  /** Socket of the local API; default `api.sock` in `run`. */
  readonly socket: string;
  /** The API over TCP; null if disabled. The tokens are secrets: never print them. */
  readonly api: {
    readonly listen: string;
    readonly token: string;
    /** A token that grants read access only. */
    readonly readToken?: string | undefined;
    /** Paths of the certificate and its key, for TLS. */
    readonly tls?: { readonly certificate: string; readonly key: string } | undefined;
  } | null;
  /** Local user group whose members have read access; null if there is none. */
  readonly readers: string | null;
  /** Paths of the shared disks. */
  readonly disks: readonly string[];
  /**
   * `auto`: /dev/watchdog if there is one; `process`: a process that simulates a watchdog; `none`:
   * no watchdog.
   */
  readonly watchdog: WatchdogChoice;
  /**
   * Whether to load the kernel's software watchdog if the host has no other watchdog. Applies only
   * if `watchdog` is `auto`.
   */
  readonly softdog: boolean;
  /** The profile that `init` uses by default. */
  readonly profile: ProfileName;
  /** How much configuration history is kept; whichever limit is reached first applies. */
  readonly history: {
    /**
     * Maximum size of the history in MiB, including the file contents that its transactions
     * replaced.
     */
    readonly megabytes: number;
    readonly days: number;
  };
  /** Scheduled backups, which are stored in `backup/` under the state directory. */
  readonly backup: {
    readonly when: BackupTime;
    /** Number of backups to keep; the oldest is deleted. */
    readonly keep: number;
  };
  /** Mount point of the replicated tree, or `off` to leave it unmounted. */
  readonly mount: string;
}

/** The backup schedule. */
export type BackupTime =
  | { readonly kind: "off" }
  /** Daily, at this minute of the day in the host's local time. */
  | { readonly kind: "daily"; readonly minute: number }
  | { readonly kind: "every"; readonly hours: number };

/**
 * Lowest allowed size limit for the configuration history, in MiB. The history must have room for
 * the largest transaction plus the content that it replaces, which add up to 17 MiB.
 */
const HISTORY_MEGABYTES_MIN = 32;
/** Longest interval between two backups, in hours: one month. */
const BACKUP_HOURS_MAX = 744;

const PATH = z.string().refine(isPlainPath, "must be an absolute path without control characters");
const ADDRESS = z.string().refine((text) => !/^\[fe[89ab]/i.test(text), {
  error: "must not be link-local (fe80::), because its zone (%eth0) differs between hosts",
  abort: true,
}).refine(
  (text) => parseAddress(text) !== null,
  "must be HOST:PORT, or [ADDRESS]:PORT for IPv6",
);
/** An address that is passed on to peers, so it must not be a wildcard. */
const REACHABLE = ADDRESS.refine(
  (text) => !isWildcard(parseAddress(text)?.hostname ?? ""),
  'must be an address that peers can reach; a wildcard is allowed only in "bind"',
);
const LINKS = z.array(REACHABLE).min(1).max(LINKS_MAX).refine(
  differ,
  "must not contain duplicate addresses",
);

const TOKEN = z.string().regex(/^[\x21-\x7e]*$/, "must be printable ASCII without spaces")
  .min(TOKEN_CHARACTERS_MIN).max(TOKEN_CHARACTERS_MAX);

const FILE = z.strictObject({
  name: z.string().refine(isNodeName, "must be a DNS label: letters, digits and interior hyphens")
    .describe("this node's name: a DNS label that is unique in the cluster"),
  state: PATH.default("/var/lib/pentad")
    .describe("private directory for the node's identity, keys and database"),
  run: PATH.default("/run/pentad")
    .describe("directory for sockets and locks; its contents are lost when the host reboots"),
  links: LINKS.describe(
    "UDP addresses (HOST:PORT) at which this node receives heartbeats from the other nodes, " +
      "one per network",
  ),
  peer: REACHABLE.describe(
    "TCP address (HOST:PORT) at which the other nodes reach this node; if that network fails, they " +
      "use the addresses in links with this port",
  ),
  bind: z.strictObject({
    links: z.array(ADDRESS).min(1).max(LINKS_MAX).refine(
      differ,
      "must not contain duplicate addresses",
    )
      .describe("one address for each entry in links, in the same order"),
    peer: ADDRESS.describe('address to listen on instead of the one in "peer"'),
  }).optional().describe("addresses to listen on, if they differ from links and peer"),
  socket: PATH.optional().describe(
    "path of the local API's socket; default: api.sock in the run directory",
  ),
  api: z.strictObject({
    listen: z.string().refine((text) => parseAddress(text, true) !== null, "must be HOST:PORT")
      .describe("address to listen on (HOST:PORT)"),
    token: TOKEN.describe(
      "secret that must be sent with each request; it grants full access",
    ),
    read_token: TOKEN.optional().describe(
      "a second secret, for monitoring; it grants read access to status, nodes and events",
    ),
    certificate: PATH.optional().describe(
      "TLS certificate in PEM format, including its issuer chain; it is reloaded after a renewal",
    ),
    key: PATH.optional().describe("private key of the certificate, in PEM format"),
  }).refine(({ certificate, key }) => (certificate === undefined) === (key === undefined), {
    error: "must have both a certificate and a key, or neither",
  }).optional().describe(
    "the API over TCP, unencrypted unless there is a certificate; disabled by default",
  ),
  readers: z.string().regex(
    /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,31}$/,
    "must be the name or number of a group",
  )
    .optional().describe(
      "local user group whose members have read access to status, nodes and events through a " +
        "socket next to the run directory (RUN-readers/api.sock)",
    ),
  disks: z.array(PATH).max(DISKS_MAX).refine(differ, "must not contain duplicate paths").default([])
    .describe("paths of the shared disks"),
  watchdog: z.enum(["auto", "process", "none"]).default("auto").describe(
    "what resets the node if pentad hangs; auto: /dev/watchdog, if the host has one; process: a " +
      "process that simulates a watchdog, for tests; none: nothing",
  ),
  softdog: z.boolean().default(true).describe(
    "whether pentad loads the kernel's software watchdog if the host has no watchdog and no " +
      "other program uses one; it may fail to reset the host if the kernel itself hangs",
  ),
  history: z.strictObject({
    megabytes: z.int().min(HISTORY_MEGABYTES_MIN).max(4096).default(256)
      .describe(
        "maximum size of the history in MiB, including previous versions of files",
      ),
    days: z.int().min(1).max(3650).default(400).describe(
      "transactions older than this many days are deleted",
    ),
  }).prefault({}).describe(
    "how much configuration history is kept; whichever limit is reached first applies",
  ),
  backup: z.strictObject({
    when: z.string().refine(
      (text) => backupTime(text) !== null,
      'must be "off", a time of day like "03:15", or an interval like "every 6h"',
    ).default("03:15").describe(
      'a time of day in the host\'s time zone, an interval like "every 6h", or "off"',
    ),
    keep: z.int().min(1).max(1000).default(7).describe(
      "number of backups to keep; the oldest is deleted",
    ),
  }).prefault({}).describe("scheduled backups, stored in backup/ under the state directory"),
  profile: z.enum(INITIAL_PROFILES).default("standard")
    .describe("the timing profile that pentad init uses by default"),
  mount: z.union([z.literal("off"), PATH], {
    error: 'must be an absolute path, or "off"',
  }).default("/etc/pve").describe(
    'mount point of the replicated tree, or "off" to leave it unmounted',
  ),
});

/**
 * Returns the JSON Schema of the settings file. Keys that may be omitted are marked as optional.
 */
export function settingsSchema(): Readonly<Record<string, unknown>> {
  return z.toJSONSchema(FILE, { io: "input" });
}

/**
 * The known keys of each object in the file, by the object's path. If a key is unknown, the error
 * message suggests the most similar one.
 */
const KEYS: Readonly<Record<string, readonly string[]>> = {
  "": Object.keys(FILE.shape),
  bind: Object.keys(FILE.shape.bind.unwrap().shape),
  api: Object.keys(FILE.shape.api.unwrap().shape),
  history: Object.keys(FILE.shape.history.unwrap().shape),
  backup: Object.keys(FILE.shape.backup.unwrap().shape),
};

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
  const checked = FILE.safeParse(json.value);
  if (!checked.success) {
    // Report unknown keys first: if another key is missing, the unknown one is probably a
    // misspelling of it.
    const faults = checked.error.issues
      .sort((a, b) => Number(isUnknown(b)) - Number(isUnknown(a)))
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
