/**
 * Decides what a restored server takes from the definition in its backup. A repository is input from
 * outside, so only listed properties pass, a check can name only this server, and whatever gives the
 * backup power over the hosts is listed apart. Pure.
 *
 * @module
 */
import { type BackupSettings, DEFAULT_SETTINGS } from "../../base/backups/config.ts";
import type { ServerDefinition, ServiceDefinition } from "../../base/recovery/definition.ts";
import { safeText } from "../../base/text/safe_text.ts";
import { checkFault, withProperties } from "../../ha/mod.ts";
import { checkIn } from "../checks/edit.ts";
import { durationText } from "../cluster_file/durations.ts";
import { membersOf } from "../disks/stored.ts";
import type { Ground } from "../operation.ts";

type Properties = Readonly<Record<string, string>>;
type Check = ServiceDefinition["checks"][number];

/** These are the server's own, and the plan's other lines name them. */
const IDENTITY = ["address", "mac", "inner_interface"];
const SETTINGS = [
  ...["addressing", "gateway", "dns", "comment", "memory", "cores", "priority", "auto-rebalance"],
  ...["max_restart", "max_relocate", "failback", "failback_delay", "failure_threshold"],
  ...["monitor_interval", "monitor_timeout", "start_timeout", "stop_timeout", "on_stop_failure"],
  "network_gate",
];
const HOOKS = ["on_start", "on_stop"];
/** These kinds of checks run no program. */
const PROBES = ["http", "tcp", "ping", "link"];
/** Other waivers are about the former hosts, and would silence a finding about the new ones. */
const SERVER_WAIVER = /^(unit:|port:|address:|containers$|trial$)/;

export interface Restoration {
  /** Of the server's resource. */
  readonly properties: Properties;
  readonly checks: readonly Check[];
  readonly traits: ServerDefinition["traits"];
  readonly waived: readonly string[];
  /** Sentences for the plan about what is taken, and what is left out. */
  readonly notes: readonly string[];
  /** Sentences about each power that the backup gets over the hosts. */
  readonly powers: readonly string[];
}

/** Returns what the server `name` gets on this pair. */
export function planRestoration(
  name: string,
  definition: ServiceDefinition & { readonly server: ServerDefinition },
  ground: Ground,
): Restoration {
  const { state: _, privileges, network_gate: gate, ...others } = definition.server.properties;
  // This pair decides whether the server gets a gate, so a backup can only turn that off.
  const given = gate === "0" ? { ...others, network_gate: gate } : others;
  const isPrivileged = privileges === "host";
  const pick = (keys: readonly string[]) =>
    Object.entries(given).filter(([key]) => keys.includes(key));
  const taken = [...IDENTITY, ...SETTINGS, ...HOOKS];
  const left = Object.keys(given).filter((key) => !taken.includes(key));
  const waived = definition.waived.filter((key) => SERVER_WAIVER.test(key));
  const checks = definition.checks.map((check) => adoptCheck(name, check, ground));

  const notes = checks.filter(({ isPower }) => !isPower).map(({ line }) => line);
  if (pick(SETTINGS).length > 0) notes.push(`it keeps ${formatProperties(pick(SETTINGS))}`);
  notes.push(describeBackups(definition.backups ?? DEFAULT_SETTINGS));
  if (waived.length > 0) notes.push(`it keeps the waivers ${safeText(waived.join(", "))}`);
  if (left.length > 0) {
    notes.push(
      `it loses ${formatProperties(pick(left))}, which may not fit this pair; see pentad ha set`,
    );
  }

  const powers = [
    ...pick(HOOKS).map((hook) => `its host runs this as root: ${formatProperties([hook])}`),
    ...checks.filter(({ isPower }) => isPower).map(({ line }) => line),
  ];
  if (isPrivileged) powers.push("it is PRIVILEGED: its administrator can gain root on both hosts");

  const properties = Object.fromEntries(pick(taken));
  return {
    properties: isPrivileged ? { ...properties, privileges } : properties,
    checks: checks.flatMap(({ check }) => check ?? []),
    traits: definition.server.traits,
    waived,
    notes,
    powers,
  };
}

/** A check that does not fit this pair must neither stop the restore, nor keep the server down. */
function adoptCheck(name: string, { id, kind, properties: given }: Check, ground: Ground) {
  const { resources: _, groups, ...own } = given;
  const { nodes, ...anywhere } = own;
  const members = membersOf(ground);
  const hasOtherNodes = nodes?.split(/[\s,;]+/).some((node) => !members.includes(node));
  const isBound = hasOtherNodes || own.interface !== undefined;
  const settings = isBound ? { ...anywhere, disable: "1" } : own;
  const properties = {
    ...settings,
    ...groups ? { groups: name } : { resources: `server:${name}` },
  };

  const section = withProperties({ type: kind, id, lines: [], at: 1 }, properties);
  const fault = checkIn(ground, id) === null ? checkFault(section) : "this pair has that name";
  if (fault !== null) {
    return { check: null, isPower: false, line: `it loses the check ${id}: ${safeText(fault)}` };
  }

  const isPower = !PROBES.includes(kind);
  const what = isPower
    ? `both hosts run a command for the check ${id}`
    : `it keeps the check ${id}`;
  const rest = isBound
    ? `; that names a former host or interface, so it is off until pentad ha check set ${id} --disable 0`
    : "";
  const line = `${what} (${kind}): ${formatProperties(Object.entries(own))}${rest}`;
  return { check: { id, kind, properties }, isPower, line };
}

function describeBackups({ everyS, keep }: BackupSettings): string {
  const kept = keep === null
    ? "all"
    : `${keep.daily} daily, ${keep.weekly} weekly and ${keep.monthly} monthly ones`;
  return `it is backed up to this repository every ${durationText(everyS)}, and keeps ${kept}; ` +
    "the backups of the former pair stay";
}

function formatProperties(entries: readonly (readonly [string, string])[]): string {
  return safeText(entries.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(" "));
}
