/**
 * `priv/notifications.cfg`: the targets that pentad notifies when something needs attention. The
 * file uses Proxmox VE's section format, and is stored under `priv` because it contains passwords.
 *
 * ```text
 * mail: oncall
 * 	to admin@example.org
 * 	server smtp.example.org:587
 * 	user pentad
 * 	password …
 * ```
 *
 * @module
 */
import { fileText, parseSections, propertiesOf, type Section } from "../../ha/mod.ts";
import { splitWords } from "../../base/text/words.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { receiverOf, type WebhookService } from "./webhook_formats.ts";

export const NOTIFICATIONS_FILE = TREE_FILES.notifications.path;
/** Maximum number of targets in a cluster. */
export const TARGETS_MAX = 32;

/** The properties common to all targets. */
interface Common {
  readonly name: string;
  /** True if this recipient is notified only of serious problems, not of mere warnings. */
  readonly onlyBad: boolean;
  /** Time of the daily status message, as `HH:MM`; null for no daily message. */
  readonly daily: string | null;
}

/** A mailbox, reached through a mail server. */
export interface MailTarget extends Common {
  readonly kind: "mail";
  readonly to: string;
  readonly from: string;
  readonly host: string;
  readonly port: number;
  /** How the connection is encrypted: `tls` (implicit TLS), `starttls`, or `none`. */
  readonly security: "tls" | "starttls" | "none";
  readonly user: string | null;
  readonly password: string;
}

/** A program on another host that accepts JSON over HTTP. */
export interface WebhookTarget extends Common {
  readonly kind: "webhook";
  readonly url: string;
  /** The secret used to sign each message; null for no signature. */
  readonly secret: string | null;
  readonly service?: WebhookService;
}

/** A local program that is run to deliver the message. */
export interface ScriptTarget extends Common {
  readonly kind: "script";
  readonly command: readonly string[];
}

export type Target = MailTarget | WebhookTarget | ScriptTarget;

/** The keys of each kind of target; true marks those that are required. */
const TARGET_KEYS: Readonly<Record<Target["kind"], Readonly<Record<string, boolean>>>> = {
  mail: { to: true, server: true, from: false, security: false, user: false, password: false },
  webhook: { url: false, secret: false, format: false, token: false, chat: false },
  script: { command: true },
};
const COMMON_KEYS: readonly string[] = ["daily", "only"];
const SMTPS_PORT = 465;
const SUBMISSION_PORT = 587;
/** A rough approximation of an RFC 5321 address: a typo is more likely than an unusual address. */
const ADDRESS = /^[^\s<>,;"]+@[^\s<>,;"]+$/;

/** Returns the targets defined in a file, and the errors in its invalid sections. */
export function readTargets(
  bytes: Uint8Array | null,
): { readonly targets: readonly Target[]; readonly faults: readonly string[] } {
  const { text, lossy } = bytes === null ? { text: "", lossy: false } : fileText(bytes);
  const { sections, strays } = parseSections(text, { lossy });
  const read = sections.slice(0, TARGETS_MAX).map(targetOf);
  return {
    targets: read.filter((each) => typeof each !== "string"),
    faults: [
      ...strays.map(({ line, why }) => `line ${line}: ${why}`),
      ...read.filter((each) => typeof each === "string"),
      ...(sections.length > TARGETS_MAX ? [`only the first ${TARGETS_MAX} targets are used`] : []),
    ],
  };
}

/** Parses one section of `priv/notifications.cfg`; returns an error message if it is invalid. */
export function targetOf(section: Section): Target | string {
  const { type, id: name, fault } = section;
  const keys = Object.hasOwn(TARGET_KEYS, type) ? TARGET_KEYS[type as Target["kind"]] : undefined;
  if (keys === undefined) {
    return `"${type}" is not one of ${Object.keys(TARGET_KEYS).join(", ")}`;
  }
  if (fault !== undefined) return `"${name}": ${fault.why}`;
  const all = propertiesOf(section);
  const get = (key: string) => all.get(key) ?? "";
  // Report unknown keys before missing ones, because a missing key is often just misspelled.
  const strange = [...all.keys()].find((key) => !(key in keys) && !COMMON_KEYS.includes(key));
  if (strange !== undefined) return `"${name}": "${strange}" is not a valid key for ${type}`;
  const missing = Object.keys(keys).find((key) => keys[key] === true && get(key) === "");
  if (missing !== undefined) return `"${name}": "${missing}" is missing`;
  const daily = all.get("daily") ?? "off";
  if (!/^(off|([01]\d|2[0-3]):[0-5]\d)$/.test(daily)) {
    return `"${name}": "daily" must be HH:MM or off`;
  }
  if (!["", "bad"].includes(get("only"))) return `"${name}": the value of "only" must be "bad"`;
  const common = { name, onlyBad: get("only") === "bad", daily: daily === "off" ? null : daily };
  if (type === "mail") return mailOf(common, get);
  if (type === "webhook") {
    const receiver = receiverOf(get);
    if (typeof receiver === "string") return `"${name}": ${receiver}`;
    return { kind: "webhook", ...common, ...receiver, secret: all.get("secret") ?? null };
  }
  const command = splitWords(get("command"));
  if (command === null) return `"${name}": unterminated quote in command`;
  return { kind: "script", ...common, command };
}

function mailOf(common: Common, get: (key: string) => string): MailTarget | string {
  const { name } = common;
  // An address that was copied from a link begins with its scheme, which the mail library refuses.
  const getAddresses = (key: string) => get(key).replace(/\bmailto:/gi, "");
  const to = getAddresses("to").split(/[\s,;]+/).filter((each) => each !== "");
  const from = getAddresses("from");
  const wrong = [...to, ...(from === "" ? [] : [from])]
    .find((each) => !ADDRESS.test(each));
  if (wrong !== undefined) return `"${name}": "${wrong.slice(0, 80)}" is not an email address`;
  const [, host = "", digits] = /^(\[[\da-fA-F:]+\]|[\w.-]+)(?::(\d{1,5}))?$/.exec(get("server")) ??
    [];
  const port = digits === undefined ? SUBMISSION_PORT : Number(digits);
  if (host === "" || port < 1 || port > 65_535) return `"${name}": server must be HOST[:PORT]`;
  const usual = port === SMTPS_PORT ? "tls" : "starttls";
  const security = (["tls", "starttls", "none"] as const).find((each) => {
    return each === (get("security") || usual);
  });
  if (security === undefined) return `"${name}": security must be tls, starttls or none`;
  return {
    kind: "mail",
    ...common,
    to: to.join(", "),
    from: from || to[0] || "",
    host: host.replace(/^\[|\]$/g, ""),
    port,
    security,
    user: get("user") || null,
    password: get("password"),
  };
}
