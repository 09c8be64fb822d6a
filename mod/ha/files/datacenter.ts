/**
 * The HA settings in `datacenter.cfg`: the properties `ha`, `crs`, `migration` and `max_workers`, in
 * Proxmox VE's format (`key: value`, with a value of `name=value` pairs separated by commas). Other lines
 * belong to other programs.
 *
 * @module
 */
import { type OwnNetwork, parseNetwork } from "../../base/cluster/own_network.ts";
import { nearest } from "../../base/text/nearest.ts";
import type { FileFault } from "./last_good.ts";
import { propertyIn } from "../../base/text/property_string.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { linesIn, quoted, quotedKey, switchOf } from "./section_config.ts";

export const DATACENTER_FILE = TREE_FILES.datacenter.path;

/** The valid values of `shutdown_policy`. */
export const SHUTDOWN_POLICIES = ["freeze", "failover", "conditional", "migrate"] as const;
/**
 * What happens to the resources of a node whose host is shut down. `freeze`: they wait for the node
 * to return. `failover`: they start elsewhere. `conditional`: `freeze` for a reboot, `failover` for
 * a power-off. `migrate`: they move away before the host shuts down.
 */
export type ShutdownPolicy = typeof SHUTDOWN_POLICIES[number];

/**
 * How the manager compares nodes to place a resource: with `basic`, only by their number of
 * resources; with `static` and `dynamic`, also by their measured load.
 */
export type Scheduling = "basic" | "static" | "dynamic";

/** How the manager balances the load; fractions range from 0 to 1. */
export interface Rebalancing {
  /**
   * `ha-rebalance-on-start`: whether a stopped virtual machine starts on the best-ranked node,
   * rather than on the node that holds its definition.
   */
  readonly onStart: boolean;
  /** `ha-auto-rebalance`: running resources are moved. */
  readonly running: boolean;
  /** Load difference between the busiest and the least busy node that triggers rebalancing. */
  readonly threshold: number;
  /**
   * Number of consecutive ten-second rounds in which the load difference must exceed the threshold
   * before rebalancing starts.
   */
  readonly hold: number;
  /** Minimum amount by which a move must reduce the load difference between two nodes. */
  readonly margin: number;
}

/** The HA settings in `datacenter.cfg`, and the errors in them. */
export interface Datacenter {
  readonly shutdownPolicy: ShutdownPolicy;
  /** False if the file sets no valid policy, so that the default applies. */
  readonly hasShutdownPolicy: boolean;
  readonly scheduling: Scheduling;
  readonly rebalancing: Rebalancing;
  /**
   * `migration: network=…`: the network for migration traffic; null if there is no dedicated
   * network.
   */
  readonly migrationNetwork: OwnNetwork | null;
  /** `max_workers`: how many resources may be starting on one node at a time. */
  readonly maxWorkers: number;
  readonly faults: readonly FileFault[];
}

/** Default number of resources that may be starting on one node at a time, as in Proxmox VE. */
const WORKERS = 4;
/** The highest valid value of `max_workers`. */
const WORKERS_MAX = 64;

/** The default rebalancing settings: as in Proxmox VE, rebalancing is off. */
const NO_REBALANCING: Rebalancing = {
  onStart: false,
  running: false,
  threshold: 0.2,
  hold: 3,
  margin: 0.1,
};

const WORKERS_KEY = "max_workers";
const POLICY_HINT = `write, for example, "ha: shutdown_policy=${SHUTDOWN_POLICIES[3]}"`;

const SCHEDULINGS: readonly Scheduling[] = ["basic", "static", "dynamic"];

/** Parses `datacenter.cfg`. Settings that are missing or invalid get their default values. */
export function readDatacenter(text: string): Datacenter {
  let shutdownPolicy: ShutdownPolicy | null = null;
  let scheduling: Scheduling = "dynamic";
  let rebalancing = NO_REBALANCING;
  let migrationNetwork: OwnNetwork | null = null;
  let maxWorkers = WORKERS;
  const faults: FileFault[] = [];
  for (const [at, line] of linesIn(text).entries()) {
    const colon = line.indexOf(":");
    const key = line.slice(0, Math.max(0, colon)).trim().toLowerCase();
    const value = line.slice(colon + 1).trim();
    const idle = idleLine(line, key);
    if (idle !== null) faults.push({ file: DATACENTER_FILE, line: at + 1, why: idle });
    const refuse = (what: string, word: string, known: readonly string[]) => {
      const valid = known.length > 1 ? `one of ${known.join(", ")}` : known[0];
      const why = `${what} ${quoted(word)} is not ${valid}; the default is used`;
      faults.push({ file: DATACENTER_FILE, line: at + 1, why });
    };
    if (key === "ha") {
      const word = propertyIn(value, "shutdown_policy");
      const found = SHUTDOWN_POLICIES.find((each) => each === word?.toLowerCase());
      if (found !== undefined) shutdownPolicy = found;
      else if (word !== null) refuse("shutdown_policy", word, SHUTDOWN_POLICIES);
      else if (value !== "") {
        const why = `${quoted(line.trim())} has no effect; ${POLICY_HINT}`;
        faults.push({ file: DATACENTER_FILE, line: at + 1, why });
      }
    } else if (key === "crs") {
      const word = propertyIn(value, "ha");
      const found = SCHEDULINGS.find((each) => each === word?.toLowerCase());
      if (found !== undefined) scheduling = found;
      else if (word !== null) refuse("crs ha", word, SCHEDULINGS);
      rebalancing = readRebalancing(value, refuse);
    } else if (key === "migration") {
      const word = propertyIn(value, "network");
      migrationNetwork = word === null ? null : parseNetwork(word);
      if (word !== null && migrationNetwork === null) {
        refuse("migration network", word, ["a network such as 10.1.0.0/24"]);
      }
    } else if (key === WORKERS_KEY) {
      const workers = /^\d{1,4}$/.test(value) ? Number(value) : 0;
      if (workers > 0) maxWorkers = Math.min(WORKERS_MAX, workers);
      else refuse("max_workers", value, [`a number from 1 to ${WORKERS_MAX}`]);
    }
  }
  return {
    shutdownPolicy: shutdownPolicy ?? "conditional",
    hasShutdownPolicy: shutdownPolicy !== null,
    scheduling,
    rebalancing,
    migrationNetwork,
    maxWorkers,
    faults,
  };
}

/** Reads the rebalancing settings in `crs`; `refuse` reports an invalid value. */
function readRebalancing(
  value: string,
  refuse: (what: string, word: string, known: readonly string[]) => void,
): Rebalancing {
  const read = <T>(name: string, otherwise: T, { known, of }: {
    readonly known: readonly string[];
    readonly of: (word: string) => T | null;
  }): T => {
    const word = propertyIn(value, name);
    const found = word === null ? otherwise : of(word);
    if (word !== null && found === null) refuse(`crs ${name}`, word, known);
    return found ?? otherwise;
  };
  const isOn = { known: ["0", "1"], of: switchOf };
  const percent = { known: ["a number from 0 to 100"], of: shareOf };
  const { onStart, running, threshold, hold, margin } = NO_REBALANCING;
  return {
    onStart: read("ha-rebalance-on-start", onStart, isOn),
    running: read("ha-auto-rebalance", running, isOn),
    threshold: read("ha-auto-rebalance-threshold", threshold, percent),
    hold: read("ha-auto-rebalance-hold-duration", hold, {
      known: ["a number of rounds, such as 3"],
      of: (word) => /^\d{1,6}$/.test(word) ? Number(word) : null,
    }),
    margin: read("ha-auto-rebalance-margin", margin, percent),
  };
}

/**
 * Reads a percentage as a fraction from 0 to 1. A value below 1 is taken to be a fraction already:
 * the first Proxmox VE versions with load balancing wrote `0.3` for 30 %.
 */
function shareOf(word: string): number | null {
  const value = /^\d{1,3}(\.\d{1,6})?%?$/.test(word) ? parseFloat(word) : NaN;
  if (!(value <= 100)) return null;
  return value < 1 ? value : value / 100;
}

/**
 * Returns a warning for a line of `datacenter.cfg` that has no effect because it is malformed or
 * misspelt; null for any other line.
 */
function idleLine(line: string, key: string): string | null {
  const text = line.trim();
  if (text === "" || text.startsWith("#")) return null;
  if (!line.includes(":")) return `${quotedKey(text)} has no effect: expected "key: value"`;
  if (nearest(key, ["shutdown_policy"]) !== null) {
    return `${quoted(text)} has no effect; ${POLICY_HINT}`;
  }
  // pentad does not know the keys of other programs, so it must not report them as mistakes.
  return key !== WORKERS_KEY && nearest(key, [WORKERS_KEY]) !== null
    ? `${quoted(key)} has no effect; did you mean "${WORKERS_KEY}"?`
    : null;
}
