/**
 * `priv/fence-devices.cfg`: the fence agent and the parameters that switch a member's power.
 *
 * ```text
 * fence: nodeB
 * 	node nodeB
 * 	agent fence_ipmilan
 * 	params ip=10.0.0.12 username=admin password=secret
 * ```
 *
 * A host with two power supplies has a device for each supply. If one device were ignored, the host
 * would count as off while the other supply still feeds it. So if the file contains any error, none
 * of its devices is used.
 *
 * @module
 */
import type { Member } from "../../base/cluster/cluster.ts";
import type { Millis } from "../../base/time.ts";
import { splitWords } from "../../base/text/words.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { FileFault } from "../files/last_good.ts";
import { fileText } from "../files/text.ts";
import { parseSections, propertiesOf, type Section } from "../files/section_config.ts";

/**
 * Path of the file that defines the fence devices. Only root can read files below `priv`, and no
 * export contains this file.
 */
export const FENCE_FILE = TREE_FILES.fenceDevices.path;
/** Type of the sections in `priv/fence-devices.cfg`. */
export const FENCE_SECTION = "fence";
/** Maximum number of fence devices; real clusters have far fewer. */
export const DEVICES_MAX = 256;
/** The highest fencing level. Levels are tried in ascending order, starting at 1. */
export const LEVEL_MAX = 9;
/** Default fence agent timeout in seconds, used if the device's section does not set one. */
const TIMEOUT_S = 20;
const TIMEOUT_S_MAX = 300;
const PARAMETERS_MAX = 64;

/** A device that switches the power of a member's host. */
export interface FenceDevice {
  readonly name: string;
  /** Name of the member whose power the device switches. */
  readonly node: string;
  /** Node ID of the member whose power the device switches; null if it is not configured. */
  readonly member: number | null;
  readonly agent: string;
  /** Devices on the same level are switched together; if one fails, the next level is tried. */
  readonly level: number;
  readonly timeoutMs: Millis;
  /** Set if the section names no time limit. */
  readonly isDefaultTimeout?: true;
  readonly parameters: Readonly<Record<string, string>>;
}

/** The devices in `priv/fence-devices.cfg`, and the errors in that file. */
export interface FenceDevices {
  readonly all: readonly FenceDevice[];
  readonly faults: readonly FileFault[];
}

export const NO_DEVICES: FenceDevices = { all: [], faults: [] };

/** Parses the content of `priv/fence-devices.cfg`; `bytes` is null if there is no such file. */
export function readDevices(bytes: Uint8Array | null): FenceDevices {
  const { text, lossy } = fileText(bytes);
  const { sections, strays } = parseSections(text, { lossy, max: DEVICES_MAX });
  const faults: FileFault[] = strays.slice(0, 1).map(({ line }) => faultAt(line, UNREAD));
  const all: FenceDevice[] = [];
  for (const section of sections) {
    const device = deviceOf(section);
    if (typeof device === "string") faults.push(faultAt(section.at, device));
    else all.push(device);
  }
  if (sections.length > DEVICES_MAX) {
    faults.push(faultAt(1, `the file contains more than ${DEVICES_MAX} devices`));
  }
  return { all: faults.length === 0 ? all : [], faults };
}

// Do not quote the unreadable line in the message: it may contain a password.
const UNREAD = "the file cannot be read; no fence device will be used until it is fixed";

function faultAt(line: number, why: string): FileFault {
  return { file: FENCE_FILE, line, why };
}

/**
 * Returns the device that a section describes, or an error message, which never contains the value
 * of a parameter.
 */
export function deviceOf(section: Section): FenceDevice | string {
  const { type, id: name, fault, doubt } = section;
  if (type !== FENCE_SECTION) return `a section must start with "${FENCE_SECTION}: NAME"`;
  const odd = fault ?? doubt;
  if (odd !== undefined) {
    return `line ${odd.line} of "${name}" cannot be read, or repeats a property`;
  }
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name)) {
    return "a name must be at most 64 characters long and contain only A-Z a-z 0-9 _ . -";
  }
  const properties = propertiesOf(section);
  const odds = [...properties.keys()].filter((key) => !KEYS.has(key));
  if (odds.length > 0) return `"${name}" has an unknown property "${odds[0]}"`;
  const [node = "", agent = ""] = [properties.get("node"), properties.get("agent")];
  if (!/^[A-Za-z0-9][A-Za-z0-9.-]{0,62}$/.test(node)) return `"${name}" does not name a valid node`;
  if (!/^fence_[A-Za-z0-9_]{1,58}$/.test(agent)) {
    return `the agent of "${name}" must have a name like fence_ipmilan`;
  }
  const level = numberIn(properties.get("level"), { none: 1, max: LEVEL_MAX });
  if (level === null) return `the level of "${name}" is not a number from 1 to ${LEVEL_MAX}`;
  const seconds = numberIn(properties.get("timeout"), { none: TIMEOUT_S, max: TIMEOUT_S_MAX });
  if (seconds === null) {
    return `the timeout of "${name}" is not a number from 1 to ${TIMEOUT_S_MAX}`;
  }
  const member = numberIn(properties.get("member"), { none: 0, max: 65_535 });
  if (member === null) return `the "member" property of "${name}" is not a member number`;
  const parameters = parametersIn(properties.get("params") ?? "");
  if (typeof parameters === "string") return `params of "${name}": ${parameters}`;
  const about = { name, node, member: member === 0 ? null : member, agent, level };
  const device = { ...about, timeoutMs: 1000 * seconds, parameters };
  return properties.has("timeout") ? device : { ...device, isDefaultTimeout: true };
}

const KEYS: ReadonlySet<string> = new Set([
  ...["node", "member", "agent", "level", "timeout", "params", "comment"],
]);

function numberIn(
  text: string | undefined,
  { none, max }: { readonly none: number; readonly max: number },
): number | null {
  if (text === undefined) return none;
  const value = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  return value >= 1 && value <= max ? value : null;
}

/**
 * Parses a fence device's space-separated `NAME=VALUE` parameters. On failure, returns an error
 * message, which never quotes a value because it could be a password.
 */
export function parametersIn(line: string): Readonly<Record<string, string>> | string {
  const words = splitWords(line);
  if (words === null) return "a quote is not closed";
  if (words.length > PARAMETERS_MAX) return `more than ${PARAMETERS_MAX} parameters`;
  const parameters = new Map<string, string>();
  for (const [at, word] of words.entries()) {
    const [, name, value = ""] = /^([A-Za-z][\w-]{0,63})=([^]*)$/.exec(word) ?? [];
    if (name === undefined) {
      return `word ${at + 1} is not of the form NAME=VALUE; quote values with spaces`;
    }
    if (name === "action" || name === "option") return `"${name}" is set by pentad itself`;
    if (parameters.has(name)) return `"${name}" appears twice`;
    if (/\p{Cc}/u.test(value)) return `"${name}" contains a control character`;
    parameters.set(name, value);
  }
  return Object.fromEntries(parameters);
}

/**
 * True if the device switches this member's power. The node ID is compared too, because a new
 * member may have the name of a former one.
 */
export function isOf(
  device: FenceDevice,
  { id, name }: { readonly id: number; readonly name: string },
): boolean {
  return device.node === name && (device.member === null || device.member === id);
}

/**
 * Returns a member's fence devices, grouped by level, in the order in which the levels are tried.
 */
export function levelsOf(
  { all }: FenceDevices,
  member: Pick<Member, "id" | "name">,
): readonly (readonly FenceDevice[])[] {
  const levels = new Map<number, FenceDevice[]>();
  for (const device of all.filter((each) => isOf(each, member))) {
    levels.set(device.level, [...levels.get(device.level) ?? [], device]);
  }
  return [...levels].sort(([a], [b]) => a - b).map(([, devices]) => devices);
}

/**
 * Returns text that identifies a device by all of its properties, so that a changed device counts
 * as a new one.
 */
export function identityOf(device: FenceDevice): string {
  return JSON.stringify(device);
}
