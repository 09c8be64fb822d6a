/**
 * `ha/drill`: the cluster's most recent drill. An operation writes the request, the
 * target node replies in the same file, and all other nodes learn from the file that the coming
 * failure is a drill. Older pentad versions ignore the file.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { isNodeName } from "../id.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const DRILL_FILE = TREE_FILES.drill.path;

/** What happens to a node in a drill. */
export const DRILL_KINDS = ["kill", "cut", "hang"] as const;
export type DrillKind = typeof DRILL_KINDS[number];

/**
 * Minimum and maximum duration of a drill. Even the longest drill ends before anyone needs to
 * investigate the missing node.
 */
export const DRILL_SECONDS = { min: 5, max: 900 } as const;

/**
 * How long a node waits between accepting a drill and starting it, so that the other nodes have
 * time to learn that the failure is a drill.
 */
export const DRILL_NOTICE_MS = 1000;

/**
 * `ordered`: the node has not answered yet. `refused`: it declined and did nothing. `begun`: it is
 * carrying out the drill and will return automatically. `over`: the result has been recorded.
 */
export type DrillState = "ordered" | "refused" | "begun" | "over";
const STATES: readonly DrillState[] = ["ordered", "refused", "begun", "over"];

/** One drill. */
export interface Drill {
  readonly kind: DrillKind;
  /**
   * The name of the node that is to fail. The drill applies only to the incarnation of that node
   * given in `boot`.
   */
  readonly node: string;
  readonly boot: string;
  readonly seconds: number;
  /**
   * True if a `kill` drill is allowed to reset the whole host. Even then, a node without a watchdog
   * device only kills its services and exits.
   */
  readonly host: boolean;
  /** When the drill was requested, in milliseconds since 1970. */
  readonly at: number;
  readonly state: DrillState;
  /** Why the node refused, or how the drill went; otherwise empty. */
  readonly said: string;
}

/** Maximum file size to read; a valid file is much smaller. */
const BYTES_MAX = 4096;
const SAID_MAX = 500;

/** Parses the file `ha/drill`; null if it is missing or invalid. */
export function parseDrill(bytes: Uint8Array | null): Drill | null {
  const text = bytes === null || bytes.length > BYTES_MAX ? null : decodeText(bytes);
  const value = text === null ? null : valueIn(text);
  if (value === null) return null;
  const { kind, node, boot, seconds, host, at, state, said } = value;
  const isWhole = isOneOf(DRILL_KINDS, kind) && isOneOf(STATES, state) &&
    typeof node === "string" && isNodeName(node) &&
    typeof boot === "string" && /^[0-9a-f]{16}$/.test(boot) &&
    Number.isInteger(seconds) && Number(seconds) >= DRILL_SECONDS.min &&
    Number(seconds) <= DRILL_SECONDS.max && typeof host === "boolean" &&
    Number.isSafeInteger(at) && typeof said === "string";
  if (!isWhole) return null;
  const [length, since] = [Number(seconds), Number(at)];
  return { kind, node, boot, seconds: length, host, at: since, state, said };
}

/** Serializes a drill for the file `ha/drill`. */
export function printDrill(drill: Drill): Uint8Array {
  return encodeText(`${JSON.stringify({ ...drill, said: drill.said.slice(0, SAID_MAX) })}\n`);
}

/**
 * How long the host of a killed node may take to reboot before its silence is treated as a real
 * failure.
 */
const BOOT_MS = 600_000;

/** True if a failure of `drill.node` at time `now` is part of the drill. */
export function isUnderWay(drill: Drill | null, now: number): drill is Drill {
  return drill?.state === "begun" && now >= drill.at &&
    now < drill.at + 1000 * drill.seconds + BOOT_MS;
}

/**
 * Describes what happens to the node, for example `nodeB is cut off from the other nodes for 90 s`.
 */
export function drillText(
  { kind, node, seconds, host }: Pick<Drill, "kind" | "node" | "seconds" | "host">,
): string {
  switch (kind) {
    case "kill":
      return host
        ? `the host of ${node} is reset and reboots`
        : `pentad and all resources on ${node} are down for ${seconds} s`;
    case "cut":
      return `${node} is cut off from the other nodes for ${seconds} s`;
    case "hang":
      return `${node} hangs for ${seconds} s, unless its watchdog resets it`;
  }
}

function valueIn(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? value as Record<string, unknown> | null : null;
  } catch {
    // Invalid JSON, which pentad never writes: another program must have changed the file.
    return null;
  }
}

function isOneOf<T extends string>(all: readonly T[], value: unknown): value is T {
  return all.some((each) => each === value);
}
