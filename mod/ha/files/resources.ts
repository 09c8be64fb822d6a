/** Parses the resources that `ha/resources.cfg` defines. @module */
import { isResourceId, type ResourceId, resourceIdFault } from "../../base/id.ts";
import { nearest } from "../../base/text/nearest.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { finish, type Sliced } from "../../base/slices.ts";
import type { Millis } from "../../base/time.ts";
import type { RequestState } from "../../streams.ts";
import { type Action, FORMER_MANAGERS, type FormerManager } from "../agents/action.ts";
import { keysOfKind, kindOfAction, KINDS, PROPERTIES, readAction } from "../kinds.ts";
import { readInstances } from "../instances/definition.ts";
import { type GivenSize, readGivenSize } from "../load/given_size.ts";
import { type PolicySettings, readPolicy } from "../policy/properties.ts";
import { typographicFault } from "../../base/text/typographic.ts";
import { splitWords } from "../../base/text/words.ts";
import {
  type FileFault,
  type FileText,
  type Format,
  holdingInSlices,
  sectionFault,
} from "./last_good.ts";
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import { propertiesOf, type Section, switchOf } from "./section_config.ts";

export { RESOURCES_FILE };

/** Maximum number of resources in a cluster. */
export const RESOURCES_MAX = 10_000;
/**
 * Maximum total size of the resource entries in `ha/manager_status`, in bytes. That file is limited
 * to 1 MiB and must also hold the node entries.
 */
export const DECISIONS_BYTES_MAX = 1_000_000;
/**
 * Estimated size in bytes of a resource's entry in `ha/manager_status`, excluding its ID and the
 * reason: normally 55 bytes, and more while the resource is moving.
 */
const DECISION_BYTES = 80;
/** Maximum number of properties per resource. */
const PROPERTIES_MAX = 100;
/** Maximum number of individual warnings about properties that have no effect. */
const IDLE_TOLD_MAX = 8;
/** Maximum number of shared disks per resource. */
const LUNS_MAX = 8;
const MONITOR_INTERVAL_S = 10;
const REQUEST_STATES: readonly RequestState[] = ["started", "stopped", "disabled", "ignored"];
/**
 * Section types that users may mistakenly write for a Proxmox VE container; the correct type is
 * `ct`.
 */
const CONTAINERS: readonly string[] = ["lxc", "openvz"];

/** A resource: what it runs, and how it is protected. */
export interface Resource extends PolicySettings {
  readonly id: ResourceId;
  readonly action: Action;
  readonly wanted: RequestState;
  /** Maximum number of restarts on the same node after a failure, before another node is tried. */
  readonly maxRestart: number;
  /**
   * Maximum number of other nodes that are tried after the restarts on the same node have failed.
   */
  readonly maxRelocate: number;
  /** Name of the resource's group in `ha/groups.cfg`; null if it has none. */
  readonly group: string | null;
  /**
   * True if the resource moves back to a node that has a higher priority in its rule, once that
   * node is available again.
   */
  readonly failback: boolean;
  /** Resources with a higher priority are placed first. */
  readonly priority: number;
  /**
   * The proof required before another node may take over the resource from a silent node. `death`:
   * the silent node is dead. `storage`: it is enough that it can no longer write to the shared
   * disks, or to the replicated disk that the resource runs on.
   */
  readonly recoverOn: "death" | "storage";
  /** Whether a server or a guest is to have a network gate; absent if the definition does not say. */
  readonly hasGate?: boolean;
  /**
   * What happens if the resource cannot be stopped: its node is fenced, or the resource stays
   * there.
   */
  readonly onStopFailure: "fence" | "block";
  /** Start timeout; if null, the resource agent's declared timeout applies. */
  readonly startTimeoutMs: Millis | null;
  /** Time limit for the first check to pass; absent unless the definition has `start_timeout`. */
  readonly firstCheckMs?: Millis;
  readonly stopTimeoutMs: Millis | null;
  readonly monitorIntervalMs: Millis;
  readonly monitorTimeoutMs: Millis | null;
  /** Number of consecutive failed checks after which the resource counts as failed. */
  readonly failureThreshold: number;
  /**
   * The shared disks that the resource uses, by the UUIDs of their labels. If empty, it may use any
   * of them, so a takeover under `recover_on=storage` must wait until its node is locked out of all
   * shared disks.
   */
  readonly luns: readonly string[];
  /**
   * Weight of each of the resource's disks (or of the resource, if it names no disk) in the
   * tie-break between two nodes.
   */
  readonly diskLock: number;
  readonly size: GivenSize;
  /**
   * Whether rebalancing may move the resource while it runs; null if unspecified, in which case it
   * moves only if it can migrate live.
   */
  readonly autoRebalance: boolean | null;
  /** On how many nodes it runs at most, infinite for `all`; absent if it runs only once. */
  readonly instances?: number;
  /** The previous cluster manager, from which pentad adopts the running resource in place. */
  readonly former?: FormerManager;
  /** Why the manager overrides the state in the definition; absent if there is no override. */
  readonly because?: Reason;
}

/** The effective resource definitions from `ha/resources.cfg`, and the errors in that file. */
export interface Definitions {
  readonly resources: ReadonlyMap<ResourceId, Resource>;
  /**
   * Resources whose sections cannot be parsed, and that have no earlier valid definition to fall
   * back on. The fields after this one are documented in the `Holding` interface in `last_good.ts`.
   */
  readonly unreadable: ReadonlySet<string>;
  readonly missing: ReadonlySet<string>;
  readonly hides: boolean;
  readonly excess: string | null;
  readonly faults: readonly FileFault[];
  readonly record: string;
}

const KEYS: ReadonlySet<string> = new Set(PROPERTIES.keys());
const COMMAND_KEYS = [...PROPERTIES].filter(([, { isCommand }]) => isCommand).map(([key]) => key);

/** All types that the header of a section in `ha/resources.cfg` can name. */
const HEADERS: ReadonlySet<string> = new Set([...KINDS.map(({ name }) => name), ...CONTAINERS]);

const FORMAT: Format<Resource> = {
  path: RESOURCES_FILE,
  keys: KEYS,
  max: RESOURCES_MAX,
  nameOf: ({ type, id }) => `${type}:${id}`,
  called: (id) => id,
  read: readOne,
  isHeader: (type, id) => HEADERS.has(type) && isResourceId(`${type}:${id}`),
  isMisplaced: (type, key) => KEYS.has(key) && !keysOfKind(type).includes(key),
  excess(names) {
    const ids = Array.from(names) as ResourceId[];
    if (ids.length > RESOURCES_MAX) return `a cluster can have at most ${RESOURCES_MAX} resources`;
    return decisionBytes(ids) > DECISIONS_BYTES_MAX
      ? "the total length of all resource IDs exceeds the limit"
      : null;
  },
};

/**
 * Reads `ha/resources.cfg`. `record` contains the last valid definitions, which are the fallback
 * for sections that now have errors.
 */
export function readResources(file: string | FileText, record: string | null = null): Definitions {
  const text = typeof file === "string" ? { text: file, lossy: false } : file;
  return finish(resourcesInSlices(text, record));
}

/** Like {@link readResources}, but yields periodically if there are many resources. */
export function* resourcesInSlices(file: FileText, record: string | null): Sliced<Definitions> {
  const { values, ...rest } = yield* holdingInSlices(FORMAT, file, record);
  return { resources: values as ReadonlyMap<ResourceId, Resource>, ...rest };
}

/**
 * Returns why a section of `ha/resources.cfg` does not define a valid resource; null if it does.
 */
export function resourceFault(section: Section): string | null {
  return sectionFault(FORMAT, section);
}

/**
 * True if a resource has no readable definition but is not known to have been removed. It is then
 * left as it is, because a typo must not stop a running resource.
 */
export function isUnread({ resources, unreadable, hides }: Definitions, id: ResourceId): boolean {
  return unreadable.has(id) || (hides && !resources.has(id));
}

/**
 * Estimates how many bytes the entries for these resources take in `ha/manager_status`, excluding
 * reasons.
 */
export function decisionBytes(ids: Iterable<ResourceId>): number {
  let bytes = 0;
  for (const id of ids) bytes += id.length + DECISION_BYTES;
  return bytes;
}

/**
 * Returns a message for each property that is set in a resource's section but has no effect. If
 * there are too many to list, the last message says how many were omitted.
 */
export function idleProperties({ type, lines }: Pick<Section, "type" | "lines">): string[] {
  const own = keysOfKind(type);
  const all = [...new Set(lines.flatMap((line) => "key" in line ? [line.key] : []))];
  const idle = all.filter((key) => !own.includes(key));
  const told = idle.slice(0, IDLE_TOLD_MAX).map((key) => `"${key}" has no effect here`);
  const more = idle.length - told.length;
  return more === 0 ? told : [...told, `and ${more} more properties have no effect`];
}

function readOne(section: Section, doubt: (why: string) => void): Resource | string {
  const { type: kind, id: name } = section;
  const id = `${kind}:${name}`;
  if (!isResourceId(id)) return resourceIdFault(id);
  if (CONTAINERS.includes(kind)) {
    return `the kind "${kind}" is unknown; Proxmox VE containers are named ct:NUMBER`;
  }
  const properties = propertiesOf(section);
  if (properties.size > PROPERTIES_MAX) {
    return `the resource has more than ${PROPERTIES_MAX} properties`;
  }
  for (const [key, value] of properties) {
    if (KEYS.has(key)) continue;
    const own = keysOfKind(kind);
    // An unknown key without a value may be a known property name that an interrupted save cut off.
    const begun = value === "" ? own.find((each) => each.startsWith(key)) : undefined;
    const meant = begun ?? nearest(key, own);
    if (meant !== null) doubt(`"${key}" is unknown; did you mean "${meant}"?`);
  }
  const action = readAction({ kind, name }, properties);
  if (typeof action === "string") return action;
  const instances = readInstances(action, properties);
  if (typeof instances === "string") return instances;
  for (const key of COMMAND_KEYS) {
    const why = typographicFault(splitWords(properties.get(key) ?? "") ?? []);
    if (why !== null) doubt(`"${key}" ${why}`);
  }
  const wanted = stateOf(properties.get("state") ?? "started");
  if (wanted === null) {
    return `state "${properties.get("state")}" is not one of ${REQUEST_STATES.join(", ")}`;
  }
  const recoverOn = properties.get("recover_on") ?? "death";
  if (recoverOn !== "death" && recoverOn !== "storage") {
    return `recover_on "${recoverOn}" is neither death nor storage`;
  }
  const luns = splitWords((properties.get("luns") ?? "").replaceAll(",", " ")) ?? [""];
  const odd = luns.find((uuid) => !/^[0-9a-f]{32}$/.test(uuid));
  if (odd !== undefined || luns.length > LUNS_MAX) {
    return `"luns" must be a list of at most ${LUNS_MAX} disk UUIDs of 32 hex digits`;
  }
  const onStopFailure = properties.get("on_stop_failure") ?? "fence";
  if (onStopFailure !== "fence" && onStopFailure !== "block") {
    return `on_stop_failure "${onStopFailure}" is neither fence nor block`;
  }
  const failback = switchOf(properties.get("failback") ?? "1");
  if (failback === null) doubt(`failback "${properties.get("failback")}" is neither 0 nor 1`);
  const balanced = properties.get("auto-rebalance");
  const autoRebalance = balanced === undefined ? null : switchOf(balanced);
  if (balanced !== undefined && autoRebalance === null) {
    doubt(`auto-rebalance "${balanced}" is neither 0 nor 1`);
  }
  const adopt = properties.get("adopt");
  const former = FORMER_MANAGERS.find((each) => each === adopt);
  // Refuse an `adopt` value that names an unknown cluster manager: pentad could not check that it
  // has stopped, and might start the resource a second time.
  if (adopt !== undefined && former === undefined) {
    return `adopt "${adopt}" is not one of ${FORMER_MANAGERS.join(", ")}`;
  }
  return {
    ...{ id, action, wanted, recoverOn, onStopFailure, luns: [...new Set(luns)] },
    group: properties.get("group") ?? null,
    failback: failback ?? true,
    ...(instances > 1 && { instances }),
    ...readPolicy(properties, doubt),
    ...readGate(action, properties, doubt),
    ...{ size: readGivenSize(properties, doubt), autoRebalance, ...(former && { former }) },
    ...numbersOf({ properties, timeouts: kindOfAction(action).timeouts, doubt }),
  };
}

function readGate(
  action: Action,
  properties: ReadonlyMap<string, string>,
  doubt: (why: string) => void,
): Pick<Resource, "hasGate"> {
  const written = properties.get("network_gate");
  if (written === undefined || kindOfAction(action).findExit === undefined) return {};
  const hasGate = switchOf(written);
  if (hasGate === null) doubt(`network_gate "${written}" is neither 0 nor 1`);
  return { hasGate: hasGate ?? false };
}

/** All numeric settings of a resource. */
function numbersOf(
  { properties, timeouts, doubt }: {
    readonly properties: ReadonlyMap<string, string>;
    readonly timeouts: Readonly<Record<"start" | "stop" | "monitor", Millis | null>>;
    readonly doubt: (why: string) => void;
  },
) {
  const number = (key: string, otherwise: number): number => {
    const value = properties.get(key);
    if (value === undefined) return otherwise;
    if (/^\d{1,6}$/.test(value)) return Number(value);
    doubt(`${key} "${value}" is not a number from 0 to 999999`);
    return otherwise;
  };
  const timeout = (of: "start" | "stop" | "monitor"): Millis | null => {
    const seconds = number(`${of}_timeout`, -1);
    return seconds < 0 ? timeouts[of] : 1000 * Math.max(of === "stop" ? 0 : 1, seconds);
  };
  const startTimeoutMs = timeout("start");
  const isGiven = properties.has("start_timeout") && startTimeoutMs !== null;
  return {
    maxRestart: number("max_restart", 1),
    maxRelocate: number("max_relocate", 1),
    priority: number("priority", 0),
    startTimeoutMs,
    ...(isGiven && { firstCheckMs: startTimeoutMs }),
    stopTimeoutMs: timeout("stop"),
    monitorIntervalMs: 1000 * Math.max(1, number("monitor_interval", MONITOR_INTERVAL_S)),
    monitorTimeoutMs: timeout("monitor"),
    failureThreshold: Math.max(1, number("failure_threshold", 1)),
    diskLock: number("disk_lock", 1),
  };
}

/** Parses the wanted state of a resource; `enabled` is Proxmox VE's older word for `started`. */
function stateOf(text: string): RequestState | null {
  const word = text.toLowerCase();
  return REQUEST_STATES.find((each) => each === (word === "enabled" ? "started" : word)) ?? null;
}

/** Returns how much a running resource's disks count in its node's favour in a tie-break. */
export function locksOf(resource: Resource | undefined): number {
  return resource === undefined ? 1 : resource.diskLock * Math.max(1, resource.luns.length);
}

/** Returns a resource ID in the form that log lines use, for example `exec-web` for `exec:web`. */
export function spoken(id: ResourceId): string {
  return id.replace(":", "-");
}

/**
 * Returns a reason that cites the resource's wanted state, or `removed` if the resource is no
 * longer defined.
 */
export function wantedNow(id: ResourceId, resource: Resource | undefined): Reason {
  return resource?.because ??
    reason("ha.requested", { id, state: resource?.wanted ?? "removed" });
}
