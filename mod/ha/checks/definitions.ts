/**
 * The health checks in `ha/checks.cfg`.
 *
 * ```text
 * ping: uplink
 * 	hosts 192.0.2.1
 * 	resources ip:192.0.2.10
 * ```
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { isNodeName, isResourceId, type ResourceId, resourceIdFault } from "../../base/id.ts";
import { nearest } from "../../base/text/nearest.ts";
import type { Millis } from "../../base/time.ts";
import { CHECKS_FILE } from "../../base/tree_paths.ts";
import type { Probe } from "../../host/ports.ts";
import {
  type FileText,
  type Format,
  type Holding,
  holdingOf,
  sectionFault,
} from "../files/last_good.ts";
import { propertiesOf, quoted, type Section, switchOf } from "../files/section_config.ts";
import { groupNameIn, isGroupName } from "../rules/resource_groups.ts";
import { PRIORITY_MAX } from "../rules/rules.ts";
import { readProbe } from "./probes.ts";
import { CHECK_KINDS, CHECK_PROPERTIES, type CheckKind, keysOfCheck } from "./properties.ts";
import { splitItems } from "../../base/text/words.ts";

export { CHECKS_FILE };

/** Maximum number of checks in a cluster. */
export const CHECKS_MAX = 256;
export const CHECK_NAME = /^[A-Za-z][A-Za-z0-9_-]{0,63}$/;
/** Maximum number of resources, groups or nodes that one check names. */
const NAMES_MAX = 1000;
const [SECONDS_MIN, SECONDS_MAX] = [0.1, 86_400];
const COUNT_MAX = 100;

/** A health check, and what depends on it. */
export interface Check extends Subjects, Pace, Effect {
  readonly id: string;
  /** Line number of its header, starting at 1. */
  readonly at: number;
  readonly probe: Probe;
  /** Checksum of what decides the outcome of a probe. */
  readonly sum: number;
}

interface Subjects {
  readonly resources: readonly ResourceId[];
  /** Names of groups of resources. */
  readonly groups: readonly string[];
  /** Names of the nodes to which the check applies; null if it applies to all. */
  readonly nodes: readonly string[] | null;
}

interface Pace {
  readonly intervalMs: Millis;
  readonly timeoutMs: Millis;
  /** Number of consecutive successes after which a failing check passes. */
  readonly rise: number;
  /** Number of consecutive failures after which a check fails. */
  readonly fall: number;
}

interface Effect {
  readonly isInverted: boolean;
  readonly isDisabled: boolean;
  /** Added to a node's priority while it passes if positive, or fails if negative; null: required. */
  readonly weight: number | null;
  /** `active`: it checks the resource itself, where that runs. */
  readonly runsOn: "all" | "active";
}

/** The checks in force, by name, and the errors in their file. */
export type CheckFile = Holding<Check>;

type Properties = ReadonlyMap<string, string>;

const FORMAT: Format<Check> = {
  path: CHECKS_FILE,
  // `command` is also a kind, so `command: NAME` must be read as a header.
  keys: new Set(Object.keys(CHECK_PROPERTIES)).difference(
    new Set(CHECK_KINDS),
  ),
  max: CHECKS_MAX,
  nameOf: ({ id }) => id,
  called: (id) => `check "${id}"`,
  isHeader: (type, id) => kindNamed(type) !== undefined && CHECK_NAME.test(id),
  read: readCheck,
};

/** Reads `ha/checks.cfg`. `record` contains the checks that were in force before. */
export function readChecks(file: string | FileText, record: string | null = null): CheckFile {
  return holdingOf(FORMAT, typeof file === "string" ? { text: file, lossy: false } : file, record);
}

/** Returns why a section is not a valid check; null if it is valid. */
export function checkFault(section: Section): string | null {
  return sectionFault(FORMAT, section);
}

function kindNamed(type: string): CheckKind | undefined {
  return CHECK_KINDS.find((kind) => kind === type);
}

function readCheck(section: Section): Check | string {
  const { type, id, at } = section;
  if (!CHECK_NAME.test(id)) return `${quoted(id)} is not a valid name for a check`;
  const kind = kindNamed(type);
  if (kind === undefined) return `${quoted(type)} is not one of ${CHECK_KINDS.join(", ")}`;
  const properties = propertiesOf(section);
  const unknown = unknownKeyIn(properties, kind);
  if (unknown !== null) return unknown;
  const probe = readProbe(kind, properties);
  if (typeof probe === "string") return probe;
  const subjects = readSubjects(properties);
  if (typeof subjects === "string") return subjects;
  const pace = readPace(properties, kind);
  if (typeof pace === "string") return pace;
  const effect = readEffect(properties);
  if (typeof effect === "string") return effect;
  const sum = crc32(encodeText(JSON.stringify([probe, effect.isInverted])));
  return { id, at, probe, sum, ...subjects, ...pace, ...effect };
}

/** A misspelt `invert` or `weight` would change the meaning, so no unknown key is ignored. */
function unknownKeyIn(properties: Properties, kind: CheckKind): string | null {
  const known = keysOfCheck(kind);
  const key = properties.keys().find((each) => !known.includes(each));
  if (key === undefined) return null;
  const meant = nearest(key, known.filter((each) => !properties.has(each)));
  const hint = meant === null ? "" : `; did you mean "${meant}"?`;
  return `${quoted(key)} is not a property of ${kind} checks${hint}`;
}

function readSubjects(properties: Properties): Subjects | string {
  const namesIn = (key: string) => [...new Set(splitItems(properties.get(key)))];
  const [words, nodes] = [namesIn("resources"), namesIn("nodes")];
  const groups = [
    ...namesIn("groups").map((word) => groupNameIn(word) ?? word),
    ...words.flatMap((word) => groupNameIn(word) ?? []),
  ];
  if (words.length + groups.length === 0) return '"resources" or "groups" must name what it checks';
  if (Math.max(words.length, groups.length, nodes.length) > NAMES_MAX) {
    return `a list can have at most ${NAMES_MAX} names`;
  }
  const resources: ResourceId[] = [];
  for (const word of words.filter((each) => groupNameIn(each) === null)) {
    if (!isResourceId(word)) return resourceIdFault(word);
    resources.push(word);
  }
  const group = groups.find((name) => !isGroupName(name));
  if (group !== undefined) return `"groups" contains ${quoted(group)}, which is no valid name`;
  const node = nodes.find((name) => !isNodeName(name));
  if (node !== undefined) return `"nodes" contains ${quoted(node)}, which is no valid name`;
  if (properties.has("nodes") && nodes.length === 0) return '"nodes" is empty';
  return { resources, groups, nodes: nodes.length === 0 ? null : nodes };
}

function readPace(properties: Properties, kind: CheckKind): Pace | string {
  const badSeconds = (key: string) =>
    `"${key}" must be a number of seconds from ${SECONDS_MIN} to ${SECONDS_MAX}`;
  const intervalMs = millisOf(properties.get("interval") ?? "2");
  if (intervalMs === null) return badSeconds("interval");
  const timeout = properties.get("timeout");
  const timeoutMs = timeout === undefined ? Math.max(1000, intervalMs) : millisOf(timeout);
  if (timeoutMs === null) return badSeconds("timeout");
  // The kernel's word about a link needs no second opinion.
  const usual = kind === "link" ? "1" : "2";
  const rise = countOf(properties.get("rise") ?? usual);
  if (rise === null) return `"rise" must be a number from 1 to ${COUNT_MAX}`;
  const fall = countOf(properties.get("fall") ?? usual);
  if (fall === null) return `"fall" must be a number from 1 to ${COUNT_MAX}`;
  return { intervalMs, timeoutMs, rise, fall };
}

function millisOf(text: string): Millis | null {
  const seconds = /^\d+(\.\d+)?$/.test(text) ? Number(text) : 0;
  return seconds >= SECONDS_MIN && seconds <= SECONDS_MAX ? Math.round(1000 * seconds) : null;
}

function countOf(text: string): number | null {
  const count = /^\d+$/.test(text) ? Number(text) : 0;
  return count >= 1 && count <= COUNT_MAX ? count : null;
}

function readEffect(properties: Properties): Effect | string {
  const isInverted = switchOf(properties.get("invert") ?? "0");
  if (isInverted === null) return '"invert" must be 0 or 1';
  const isDisabled = switchOf(properties.get("disable") ?? "0");
  if (isDisabled === null) return '"disable" must be 0 or 1';
  const runsOn = properties.get("runs_on")?.toLowerCase() ?? "all";
  if (runsOn !== "all" && runsOn !== "active") return '"runs_on" must be all or active';
  const text = properties.get("weight");
  if (text === undefined) return { isInverted, isDisabled, runsOn, weight: null };
  const weight = /^[+-]?\d+$/.test(text) ? Number(text) : 0;
  if (weight === 0 || Math.abs(weight) > PRIORITY_MAX) {
    return `"weight" must be a number from -${PRIORITY_MAX} to ${PRIORITY_MAX}, but not 0`;
  }
  if (runsOn === "active") return '"weight" compares nodes, so the check must run on all of them';
  return { isInverted, isDisabled, runsOn, weight };
}
