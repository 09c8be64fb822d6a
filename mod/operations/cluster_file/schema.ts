/** The form of a cluster file, for its validation, for editors and for the OpenAPI document. Pure. @module */
import * as z from "zod";
import { DEBIAN_RELEASES } from "../../base/server/create/verbs.ts";
import { INTERVAL_MS, LOSS_MS_MAX } from "../../base/cluster/scheduled_copy.ts";
import { isResourceId, resourceIdFault } from "../../base/id.ts";
import { nearest } from "../../base/text/nearest.ts";
import { PROPERTIES, type Property } from "../../ha/kinds.ts";
import {
  CHECK_KINDS,
  CHECK_NAME,
  CHECK_PROPERTIES,
  NEEDS_MAX,
  RULE_KINDS,
  switchOf,
  WEIGHT_MAX,
} from "../../ha/mod.ts";
import { databaseName } from "../databases/definition.ts";
import { definitionShape as diskShape, tuningTable } from "../disks/definition.ts";
import { DAY_MAX } from "../drills/schedule_file.ts";
import { WEBHOOK_FORMATS } from "../files/webhook_formats.ts";
import { LINE, RESOURCE_PROPERTIES } from "../resource_properties.ts";
import { buildSnapshotOptions } from "../snapshots/settings.ts";
import { DURATION, durationText, secondsIn } from "./durations.ts";
import { PAIR_KEYS, type SectionName, SECTIONS } from "./entries.ts";

export const VERSION = 1;
/** `pentad adopt` sets this property and removes it again, so it is state. */
export const ADOPTION = "adopt";

export interface SectionSchema {
  readonly description: string;
  readonly name: z.ZodType<string>;
  readonly entry: z.ZodType;
}

/** Says that a key is unknown. Only its first word is quoted: the rest may be a misplaced secret. */
export function unknownKey(key: string, known: readonly string[]): string {
  const [word = ""] = /^[\w-]{0,64}/.exec(key) ?? [];
  const meant = nearest(word.toLowerCase(), known);
  const hint = meant === null ? `the keys are ${known.join(", ")}` : `did you mean "${meant}"?`;
  return `unknown key "${word === key ? key : `${word}…`}"; ${hint}`;
}

function mapping<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? unknownKey(issue.keys[0] ?? "", Object.keys(shape))
        : undefined,
  });
}

/** YAML gives `8080` and `true` a type, even where they are meant as text. */
function asText<Schema extends z.ZodType>(schema: Schema) {
  const isScalar = (value: unknown) => typeof value === "number" || typeof value === "boolean";
  return z.preprocess((value) => isScalar(value) ? String(value) : value, schema);
}

/** A template often puts quotes around a number. */
function upTo(max: number) {
  const isNumeral = (value: unknown) => typeof value === "string" && /^\d+$/.test(value);
  return z.preprocess((value) => isNumeral(value) ? Number(value) : value, z.int().min(1).max(max));
}

function reference() {
  const source = (description: string) => asText(z.string()).optional().meta({ description });
  return mapping({
    from_file: source("The secret is the content of this file"),
    from_env: source("The secret is in this environment variable"),
    keep: z.literal(true).optional().meta({ description: "Keep the secret that the cluster has" }),
    value: source("The secret itself. Only in a request to the API, which reads no files"),
  }).refine(
    (given) => Object.keys(given).length === 1,
    "needs one of from_file, from_env and keep",
  );
}

function secret(text: z.ZodType<string> = LINE) {
  return z.union([asText(text), reference()]);
}

function pairs() {
  const name = z.string().regex(/^[\w.-]{1,128}$/, "is not a valid name");
  const value = z.string().max(4096).regex(/^[^\p{Cc}]*$/u, "must be one line of text");
  return z.record(name, secret(value)).optional();
}

function names(description: string) {
  const name = z.string().max(256).regex(/^[^\s\p{Cc},;]+$/u, "must be one name");
  return z.array(asText(name)).min(1).meta({ description });
}

function onOff() {
  const convert = (value: unknown) => switchOf(String(value) || "?") ?? value;
  return z.preprocess(convert, z.boolean()).optional();
}

function propertySchema(key: string, property: Property): z.ZodType {
  const { type, description = property.option?.help } = property;
  const own = RESOURCE_PROPERTIES.shape[key] ?? z.never();
  const schema = PAIR_KEYS.includes(key)
    ? pairs()
    : type === "words"
    ? z.array(asText(LINE))
    : type === "text"
    ? secret()
    : z.preprocess((value) => typeof value === "boolean" ? String(value) : value, own);
  return schema.optional().meta({ description });
}

/** `false` says that the cluster lacks something that pentad makes by default. */
function orAbsent(entry: z.ZodType) {
  return z.union([entry, z.literal(false)]);
}

function resources(): SectionSchema {
  const properties = [...PROPERTIES].filter(([key]) => key !== ADOPTION);
  const shape = properties.map(([key, property]) => [key, propertySchema(key, property)]);
  return {
    description: "Resources by their IDs, such as exec:web",
    name: z.string().refine(isResourceId, { error: ({ input }) => resourceIdFault(String(input)) }),
    entry: orAbsent(mapping(Object.fromEntries(shape))),
  };
}

function rules(): SectionSchema {
  const entry = mapping({
    kind: z.enum(RULE_KINDS).optional(),
    resources: names("group:NAME stands for the members of a group").optional(),
    nodes: names("node-affinity: each as NAME or NAME:PRIORITY").optional(),
    affinity: z.enum(["positive", "negative"]).optional(),
    follows: asText(LINE).optional().meta({
      description: "resource-affinity: the resources run where this one runs, or where it does not",
    }),
    strict: onOff(),
    needs: upTo(NEEDS_MAX).optional().meta({
      description:
        "ordering: the last resource needs this many of the others, or of their instances",
    }),
    escalate: onOff(),
    weight: upTo(WEIGHT_MAX).optional(),
    disable: onOff(),
    comment: asText(LINE).optional(),
  });
  return {
    description: "Where resources run, with which others, and in which order",
    name: z.string().regex(/^[A-Za-z][A-Za-z0-9_-]{0,63}$/, "is not a valid name for a rule"),
    entry: orAbsent(entry),
  };
}

function checks(): SectionSchema {
  const isNumeral = (value: unknown) => typeof value === "string" && /^[+-]?[\d.]+$/.test(value);
  const schemas = {
    text: () => secret(),
    list: () => names(""),
    number: () => z.preprocess((value) => isNumeral(value) ? Number(value) : value, z.number()),
    switch: onOff,
  };
  const shape = Object.entries(CHECK_PROPERTIES).map(([key, { type, help }]) => {
    return [key, schemas[type]().optional().meta({ description: help })];
  });
  return {
    description: "Health checks, which decide where resources run",
    name: z.string().regex(CHECK_NAME, "is not a valid name for a check"),
    entry: mapping({ kind: z.enum(CHECK_KINDS), ...Object.fromEntries(shape) }),
  };
}

function groups(): SectionSchema {
  return {
    description: "Resources that run on one node, and start in order",
    name: z.string(),
    entry: mapping({ members: names("The first one starts first and stops last").max(1000) }),
  };
}

function databases(): SectionSchema {
  const entry = mapping({
    agent: LINE.min(1).meta({
      description: "heartbeat:redis, heartbeat:mariadb or heartbeat:pgsqlms",
    }),
    nodes: names("The nodes with an instance; in a new database, the first has the data"),
    params: pairs(),
    address: LINE.optional().meta({ description: "IP/PREFIX that follows the writer" }),
    interface: LINE.optional().meta({ description: "Network interface for the address" }),
  });
  return { description: "Replicated databases", name: databaseName(), entry };
}

function plainName() {
  return z.string().regex(/^[A-Za-z0-9][\w.-]{0,63}$/, "is not a valid name");
}

function fenceDevices(): SectionSchema {
  const entry = mapping({
    node: asText(LINE).meta({ description: "The node whose power it switches" }),
    agent: LINE.meta({ description: "The fence agent, such as fence_ipmilan" }),
    level: upTo(9).optional(),
    timeout: upTo(300).optional().meta({ description: "In seconds" }),
    params: pairs(),
  });
  return { description: "Devices that switch the power of nodes", name: plainName(), entry };
}

function notifications(): SectionSchema {
  const text = (description: string) => secret().optional().meta({ description });
  const entry = mapping({
    kind: z.enum(["mail", "webhook", "script"]),
    to: text("mail: the recipients, separated by commas"),
    server: text("mail: HOST[:PORT]"),
    from: text("mail: the sender"),
    security: z.enum(["tls", "starttls", "none"]).optional(),
    user: text("mail: the user name on the server"),
    password: text("mail: the password, as a reference"),
    url: text("webhook: where messages are posted"),
    secret: text("webhook: the key with which messages are signed, as a reference"),
    format: z.enum(WEBHOOK_FORMATS).optional(),
    token: text("webhook: the token or key of the format's service, as a reference"),
    chat: text("webhook: Telegram's chat"),
    command: text("script: the program that delivers a message"),
    daily: LINE.optional().meta({ description: "HH:MM: the time of a daily message" }),
    only: z.literal("bad").optional().meta({ description: "Leaves out warnings" }),
  });
  return { description: "Who is told when something needs attention", name: plainName(), entry };
}

function drills(): SectionSchema {
  const entry = mapping({
    every: z.enum(["week", "month"]),
    day: upTo(DAY_MAX.month).optional(),
    time: LINE.optional().meta({ description: "HH:MM, in the nodes' local time" }),
  });
  const name = z.string().regex(/^schedule$/, 'is unknown; the only key is "schedule"');
  return { description: "When takeovers are rehearsed", name, entry };
}

function heartbeat(): SectionSchema {
  const padding = z.union([z.literal("auto"), onOff()], "must be true, false or auto").optional()
    .meta({
      description: "false: a takeover waits only for the silent node's lease and watchdog. " +
        "auto: only that of a protected service does. If absent, no wait gets shorter",
    });
  const name = z.string().regex(/^timing$/, 'is unknown; the only key is "timing"');
  return { description: "How long a takeover waits", name, entry: mapping({ padding }) };
}

function services(): SectionSchema {
  const { name, size } = diskShape();
  const paths = z.array(z.string().startsWith("/").max(1024)).max(64).optional();
  const entry = mapping({
    service: LINE.optional().meta({
      description: "A unit, server:NAME, or the path of a compose file; default: the name",
    }),
    source: LINE.optional().meta({ description: "The machine from which a server is copied" }),
    create: z.boolean().optional().meta({ description: "Installs a new server, and copies none" }),
    release: z.enum(DEBIAN_RELEASES).optional().meta({
      description: "Of Debian, for a new server",
    }),
    privileged: z.boolean().optional().meta({ description: "Gives a server root on its host" }),
    with: names("Further units").optional(),
    address: LINE.optional(),
    interface: LINE.optional(),
    provider: secret().optional(),
    check: secret().optional(),
    data: paths,
    config: paths,
    jobs: z.array(LINE).optional().meta({ description: "Timers, and files of cron" }),
    waive: z.array(LINE).optional(),
    disk: onOff(),
    recover_on: z.enum(["death", "storage"]).optional(),
    size: asText(size),
    ...buildSnapshotOptions(),
    place: LINE.optional(),
    standby: asText(LINE).optional(),
    standby_device: LINE.optional(),
  });
  return { description: "Protected services, with the options of pentad protect", name, entry };
}

function disks(): SectionSchema {
  const { name, size, from, places, network, addresses, resource } = diskShape();
  const entry = mapping({
    nodes: names("The two nodes with a copy; optional in a cluster of two").optional(),
    size: asText(size),
    from: from.meta({ description: "An empty device, a volume group or a directory" }),
    places,
    network,
    addresses,
    tuning: z.record(z.string(), asText(z.string())).pipe(tuningTable()).optional().meta({
      description: "The DRBD options that differ from pentad's defaults",
    }),
    resource,
  });
  return { description: "Disks that DRBD replicates between two nodes", name, entry };
}

function duration(minMs: number, maxMs: number) {
  const bounds = `from ${durationText(minMs / 1000)} to ${durationText(maxMs / 1000)}`;
  const error = `must be a duration ${bounds}, such as 15m`;
  const isWithin = (text: string) =>
    secondsIn(text) >= minMs / 1000 && secondsIn(text) <= maxMs / 1000;
  return asText(z.string().regex(DURATION, { error, abort: true }).refine(isWithin, error));
}

function scheduledCopies(): SectionSchema {
  const { name, resource } = diskShape();
  const entry = mapping({
    nodes: names("The nodes with a copy; in a new one, the first has the data")
      .refine((nodes) => nodes.length > 1, "must name at least two nodes"),
    from: LINE.meta({ description: "The btrfs subvolume or thin logical volume to send" }),
    every: duration(INTERVAL_MS.min, INTERVAL_MS.max),
    max_loss: duration(1000, LOSS_MS_MAX).optional().meta({
      description: "The greatest age of a snapshot for a takeover; by default, twice the interval",
    }),
    resource,
  });
  return { description: "Data whose snapshots are sent to other nodes", name, entry };
}

/** Functions, so that a daemon builds them only when it needs them. */
export const SECTION_SCHEMAS: Readonly<Record<SectionName, () => SectionSchema>> = {
  services,
  disks,
  scheduled_copies: scheduledCopies,
  databases,
  resources,
  groups,
  rules,
  checks,
  fence_devices: fenceDevices,
  notifications,
  drills,
  heartbeat,
};

/** The JSON Schema of a whole file, without the name of its dialect. */
export function jsonSchema(): Record<string, unknown> {
  const sections = SECTIONS.map((section) => {
    const { description, name, entry } = SECTION_SCHEMAS[section]();
    const entries = z.record(name, section === "resources" ? entry.nullable() : entry);
    return [section, entries.nullable().optional().meta({ description })];
  });
  const file = z.strictObject({
    version: z.literal(VERSION).optional(),
    ...Object.fromEntries(sections),
  });
  const { $schema: _, ...schema } = z.toJSONSchema(file, { io: "input" });
  // Many validators misread Unicode properties in a pattern, and would reject ordinary text.
  const isPortable = (key: string, value: unknown) =>
    key !== "pattern" || !String(value).includes("\\p{");
  return JSON.parse(
    JSON.stringify(schema, (key, value) => isPortable(key, value) ? value : undefined),
  );
}
