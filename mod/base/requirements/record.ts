/**
 * `ha/requirements/KIND-NAME`: what a service was seen to need where it runs, what each node has found
 * about itself, and what the service's owner has waived. It feeds the verdict, and never decides a
 * takeover. Older versions ignore the file. Pure.
 *
 * @module
 */
import { decodeText, encodeText, textLength } from "../codec/bytes.ts";
import { parseIp } from "../ip.ts";
import { isWithin } from "./places.ts";
import { PROTECT_WHOLE_SERVER } from "./remedies.ts";
import type { Finding, Requirement } from "./requirement.ts";
import { findStem } from "../stored/stored_file.ts";
import { TREE_FILES } from "../stored/tree_files.ts";
import { isObject } from "../codec/json.ts";

export const REQUIREMENTS_FOLDER = findStem(TREE_FILES.requirements);
const VERSION = TREE_FILES.requirements.version;
/** Of the finding that a failed test move leaves for its node. */
export const PROOF_KEY = "proof";
/** Of the finding about a node on which the service has failed, and has never answered. */
export const START_KEY = "start";
/** Maximum length of each list in the record. */
export const ENTRIES_MAX = 250;
const TEXT_MAX = 400;
/** The other hosts compare these fields with what they have, so they are kept as they are. */
const EXACT_FIELDS = ["path", "home", "target", "source", "groups", "dropIns", "value"];
/** This is PATH_MAX. A remedy may name two paths. */
const EXACT_MAX = 4096;
const REMEDY_MAX = 2 * EXACT_MAX + TEXT_MAX;
/** With the layout and the waivers, these fill one file. All hosts share their room. */
const KIB_MAX = { requirements: 520, hosts: 150, read: 140, other: 16 } as const;

/** `lack`: a node does not meet a requirement. `doubt`: something was not looked at. */
export const FINDING_KINDS = ["unreplicated", "lack", "doubt", "advice", "note"] as const;

export interface HostFinding extends Finding {
  readonly kind: (typeof FINDING_KINDS)[number];
}

/** What the service has done so far, on any host. One look would not find this again. */
export type Observed = Readonly<Record<"read" | "written" | "endpoints", readonly string[]>>;

export const NOTHING_OBSERVED: Observed = { read: [], written: [], endpoints: [] };

/** The part of the record that a database does not have. */
export interface FootprintRecord extends Observed {
  /** The nodes that have inspected the service since `protect`. It last ran on the first one. */
  readonly inspectors: readonly string[];
  /** See `Survey`. */
  readonly candidates: readonly string[];
  readonly isolable: readonly string[];
  /** Roughly how full its disk is. */
  readonly usedPercent?: number;
}

export const NO_FOOTPRINT: FootprintRecord = {
  inspectors: [],
  candidates: [],
  isolable: [],
  ...NOTHING_OBSERVED,
};

/** What the nodes that have run a service know of its clients. */
export interface ClientsRecord {
  /** When it has answered another host, by the node that ran it. */
  readonly answeredAt: Readonly<Record<string, string>>;
  /** The machines that use its host's own address. */
  readonly direct: readonly string[];
  readonly findings: readonly HostFinding[];
}

export const NO_CLIENTS: ClientsRecord = { answeredAt: {}, direct: [], findings: [] };
export const DIRECT_CLIENTS_MAX = 8;
export const CHECK_PENDING: HostFinding = {
  kind: "doubt",
  key: "check",
  what: "its check has not passed yet",
  remedy: "wait a moment",
};

export interface RequirementsRecord {
  readonly clients?: ClientsRecord;
  readonly footprint?: FootprintRecord;
  /** As last seen where the service ran, so they still count while it moves. */
  readonly requirements: readonly Requirement[];
  readonly hosts: Readonly<Record<string, readonly HostFinding[]>>;
  /** Keys of findings; one that ends with `*` stands for all that begin like it, a path for all in it. */
  readonly waived: readonly string[];
}

/** A finding as `status` shows it. */
export interface ServiceFinding extends HostFinding {
  /** Null if it concerns the service on any node. */
  readonly node: string | null;
  readonly waived: boolean;
}

export const NO_REQUIREMENTS: RequirementsRecord = { requirements: [], hosts: {}, waived: [] };

const FINDING_FIELDS = ["key", "what", "remedy"];
const REQUIREMENT_FIELDS: Readonly<Record<Requirement["kind"], readonly string[]>> = {
  file: ["path", "usedBy"],
  locale: ["name", "usedBy"],
  package: ["name", "version"],
  content: ["path", "home", "digest"],
  account: ["type", "name", "id", "groups"],
  password: ["name", "digest"],
  unit: ["name", "dropIns"],
  link: ["path", "target"],
  mount: ["path", "source"],
  port: ["name"],
  setting: ["type", "name", "value"],
  bundle: ["name", "data"],
  note: FINDING_FIELDS,
  unreplicated: FINDING_FIELDS,
  doubt: FINDING_FIELDS,
  advice: FINDING_FIELDS,
};
/** Version 0.3.0 drops these, until the next inspection. */
const OPTIONAL_FIELDS = ["digest", "group", "home", "shell", "owner"];
const HOST_FIELDS = Object.fromEntries(FINDING_KINDS.map((kind) => [kind, FINDING_FIELDS]));

export function requirementsPath(id: string): string {
  return `${REQUIREMENTS_FOLDER}/${id.replace(":", "-")}`;
}

/** Stands for what cannot be read, until the service's host has recorded its requirements again. */
export const UNREADABLE_RECORD: RequirementsRecord = {
  ...NO_REQUIREMENTS,
  requirements: [{
    kind: "doubt",
    key: "inspection",
    what: "the record of what it needs is damaged, or comes from a later version",
    remedy: "wait for its next inspection, or upgrade this node",
  }],
};

/** Returns null for the record of a later version, which must be left alone. */
export function parseRequirements(bytes: Uint8Array | null): RequirementsRecord | null {
  if (bytes === null || bytes.length === 0) return NO_REQUIREMENTS;
  let value: unknown;
  try {
    value = JSON.parse(decodeText(bytes) ?? "");
  } catch {
    return UNREADABLE_RECORD;
  }
  const { version, requirements, hosts = {}, waived, footprint, clients } = Object(value);
  if (typeof version === "number" && version > VERSION) return null;

  const needs = readEntries<Requirement>(requirements, REQUIREMENT_FIELDS);
  const findings = Object.entries(isObject(hosts) ? hosts : {})
    .map(([node, list]) => [node, readEntries<HostFinding>(list, HOST_FIELDS)] as const);
  const isWhole = needs.length === requirements?.length && isObject(hosts) &&
    findings.every(([node, { length }]) => length === Object(hosts[node]).length);
  return {
    requirements: [...isWhole ? [] : UNREADABLE_RECORD.requirements, ...dropBundled(needs)],
    hosts: Object.fromEntries(findings),
    waived: readTexts(waived),
    ...(isObject(clients) && { clients: readClients(clients) }),
    ...(isObject(footprint) && { footprint: readFootprint(footprint) }),
  };
}

function readTexts(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((each) => typeof each === "string") : [];
}

function readClients(fields: Partial<Record<keyof ClientsRecord, unknown>>): ClientsRecord {
  const times = Object.entries(isObject(fields.answeredAt) ? fields.answeredAt : {})
    .flatMap(([node, at]) => typeof at === "string" && Date.parse(at) > 0 ? [[node, at]] : []);
  return {
    answeredAt: Object.fromEntries(times),
    direct: readTexts(fields.direct).filter(parseIp).slice(0, DIRECT_CLIENTS_MAX),
    findings: readEntries<HostFinding>(fields.findings, HOST_FIELDS),
  };
}

function readFootprint(lists: Partial<Record<keyof FootprintRecord, unknown>>): FootprintRecord {
  const read = (name: keyof FootprintRecord) =>
    readTexts(lists[name]).filter(fitInto(name === "read" ? KIB_MAX.read : KIB_MAX.other));
  return {
    inspectors: read("inspectors"),
    candidates: read("candidates"),
    isolable: read("isolable"),
    read: read("read"),
    written: read("written"),
    endpoints: read("endpoints"),
    ...(Number.isInteger(lists.usedPercent) && { usedPercent: Number(lists.usedPercent) }),
  };
}

export function printRequirements(
  { requirements, hosts, waived, footprint, clients }: RequirementsRecord,
): Uint8Array {
  const remembered = footprint && readFootprint(footprint);
  const isForgetful = OBSERVED_LISTS.some((name) =>
    remembered?.[name].length !== footprint?.[name].length
  );
  const all = [...requirements, ...isForgetful ? [FORGOTTEN] : []];
  const needs = limitEntries(all, {
    fields: REQUIREMENT_FIELDS,
    kib: KIB_MAX.requirements,
    waived,
  });

  const lists = Object.entries(hosts).filter(([, findings]) => findings.length > 0);
  const room = { fields: HOST_FIELDS, kib: KIB_MAX.hosts / lists.length, waived };
  const record = {
    version: VERSION,
    requirements: markBundled(needs),
    hosts: Object.fromEntries(lists.map(([node, each]) => [node, limitEntries(each, room)])),
    waived,
    footprint: remembered,
    clients: clients && readClients(clients),
  };
  return encodeText(`${JSON.stringify(record, null, 2)}\n`);
}

function readEntries<T>(list: unknown, fields: Readonly<Record<string, readonly string[]>>): T[] {
  return (Array.isArray(list) ? list : []).map(Object).flatMap((entry) => {
    const { kind } = entry;
    const names = typeof kind === "string" && Object.hasOwn(fields, kind) && fields[kind];
    if (!names || !names.every((name) => typeof entry[name] === "string")) return [];
    const clean = (name: string) => boundField(name, entry[name]);
    const present = [
      ...names,
      ...OPTIONAL_FIELDS.filter((name) => typeof entry[name] === "string"),
    ];
    return [{ kind, ...Object.fromEntries(present.map((name) => [name, clean(name)])) } as T];
  });
}

/**
 * Names come from a service's users, so a text that reaches terminals loses its control characters. A
 * remedy is never cut, because a part of a command is another command.
 */
function boundField(name: string, text: string): string {
  if (name === "data") return text;
  if (EXACT_FIELDS.includes(name)) return text.slice(0, EXACT_MAX);
  const printable = text.replace(/\p{Cc}/gu, "?");
  if (name !== "remedy") return printable.slice(0, TEXT_MAX);
  return text.length > REMEDY_MAX ? "give it a shorter name" : printable;
}

/** Stands for the entries that do not fit. */
const OVERFLOW = {
  kind: "doubt",
  key: "more",
  what: "it has more requirements or findings than can be recorded",
  remedy: `resolve the other findings, or ${PROTECT_WHOLE_SERVER}`,
} as const;

const OBSERVED_LISTS = ["read", "written", "endpoints"] as const;
const FORGOTTEN = {
  kind: "doubt",
  key: "remembered",
  what: "it uses more paths than can be remembered for its next start",
  remedy: PROTECT_WHOLE_SERVER,
} as const;

/** Version 0.3.0 ignores bundles, and would take the rest for all. */
const BUNDLED = {
  kind: "unreplicated",
  key: "bundle",
  what: "it has more requirements than pentad 0.3.0 can check",
  remedy: "run pentad upgrade",
} as const;

/** Adds the finding that applies while a node cannot check these needs. */
export function markBundled<Entry extends { readonly kind: string }>(needs: readonly Entry[]) {
  return needs.some(({ kind }) => kind === "bundle") ? [...needs, BUNDLED] : needs;
}

function dropBundled(needs: readonly Requirement[]): readonly Requirement[] {
  const hasBundle = needs.some(({ kind }) => kind === "bundle");
  return needs.filter((need) => !(hasBundle && "key" in need && need.key === BUNDLED.key));
}

interface Room {
  readonly fields: Readonly<Record<string, readonly string[]>>;
  readonly kib: number;
  readonly waived: readonly string[];
}

/**
 * Keeps open findings first, then what is to be checked, and last what counts for nothing. So no
 * waiver, not even that of the overflow, can make room for a clean verdict at an open finding's cost.
 */
function limitEntries(
  all: readonly (Requirement | HostFinding)[],
  { fields, kib, waived }: Room,
): readonly (Requirement | HostFinding)[] {
  type Entry = (typeof all)[number];
  const rank = (entry: Entry) => {
    if (entry.kind === "bundle") return /account|password/.test(entry.name) ? "people" : "needs";
    if (!("key" in entry)) return "needs";
    if (entry.key === OVERFLOW.key) return "overflow";
    if (waived.some((waiver) => matchesWaiver(entry.key, waiver))) return "accepted";
    return entry.kind === "advice" || entry.kind === "note" ? "minor" : "open";
  };
  const entries = readEntries<Entry>(all, fields);
  const { open = [], needs = [], people = [], minor = [], accepted = [], overflow = [] } = Object
    .groupBy(entries, rank);

  const vital = [...open, ...needs, ...people];
  const kept = new Set(
    [...vital, ...minor, ...accepted].slice(0, ENTRIES_MAX).filter(fitInto(kib)),
  );
  const isCut = vital.some((entry) => !kept.has(entry));
  return [...entries.filter((entry) => kept.has(entry)), ...isCut ? [OVERFLOW] : overflow];
}

/** Returns a filter that passes each entry for which there is still room, with its indentation. */
function fitInto(kib: number): (entry: unknown) => boolean {
  let free = kib * 1024;
  return (entry) => {
    const bytes = textLength(JSON.stringify([entry], null, 5));
    if (bytes > free) return false;
    free -= bytes;
    return true;
  };
}

/** True for what must be required even while no process or file shows it. */
export function isAccountNeed(need: Requirement): boolean {
  return (need.kind === "bundle" ? need.name : need.kind) === "account";
}

export function isFinding(requirement: Requirement): requirement is Extract<Requirement, Finding> {
  return "key" in requirement;
}

export function matchesWaiver(key: string, waiver: string): boolean {
  if (waiver.endsWith("*")) return key.startsWith(waiver.slice(0, -1));
  return waiver.startsWith("/") ? isWithin(key, waiver) : key === waiver;
}

/** Returns the findings about the service and about those of its hosts that are in `nodes`. */
export function listFindings(
  { requirements, hosts, waived, clients = NO_CLIENTS }: RequirementsRecord,
  nodes: readonly string[],
): ServiceFinding[] {
  const common = [...requirements.filter(isFinding), ...clients.findings]
    .map((each) => ({ ...each, node: null }));
  const own = Object.entries(hosts).filter(([node]) => nodes.includes(node))
    .flatMap(([node, findings]) => findings.map((each) => ({ ...each, node })))
    .filter(({ key }) => !common.some((each) => each.key === key));
  return [...common, ...own]
    .map((each) => ({ ...each, waived: waived.some((one) => matchesWaiver(each.key, one)) }));
}
