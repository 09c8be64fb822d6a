/**
 * Classifies events for `pentad explain`: whether an event indicates a problem, how likely it
 * is to be the cause of other problems, and what would prevent it.
 *
 * @module
 */

/**
 * How close an event is to the root cause of a failure. Each level explains the next: a host or
 * disk failure, a silent node, lost contact with that node, a lost quorum, and finally the effects
 * on resources.
 */
export type Depth = "host" | "storage" | "silence" | "contact" | "quorum" | "service" | "effect";

/** Ordered from the root cause of a failure to its last effect. */
export const DEPTHS: readonly Depth[] = [
  ...["host", "storage", "silence", "contact", "quorum", "service", "effect"] as const,
];

interface Meaning {
  readonly depth: Depth;
  /**
   * Codes of events that explain this problem if they occur in the same incident, in either order.
   */
  readonly explainedBy?: readonly string[];
  /** Codes of events that explain this problem only if they precede it. */
  readonly after?: readonly string[];
  /** How to prevent or shorten this problem; absent if there is no general advice. */
  readonly prevention?: string;
}

/** An event's code, and its time in milliseconds since the Unix epoch. */
interface Happened {
  readonly code: string | null;
  readonly ms: number;
}

const SECOND_LINK =
  'give each node a second link through a different switch ("links" in the settings)';

/**
 * Events that show a loss of contact with another node. A node that is cut off may lose the
 * tie-break, in which case the winner removes the loser's SCSI registrations from the shared disks.
 */
const CUT_OFF = [
  ...["heartbeat.silent", "heartbeat.isolated", "heartbeat.unheard", "heartbeat.link-one-way"],
];
const REGISTRATION = ["storage.registration-lost", "storage.forgotten"];

/** Codes of events that explain why a node cannot write to its state directory. */
export const UNWRITABLE: readonly string[] = [
  "node.disk-full",
  "node.disk-read-only",
  "node.disk-hung",
  "node.database-failed",
];

/** The codes of events that indicate a problem. All other events only provide context. */
const TROUBLE: Readonly<Record<string, Meaning>> = {
  "ha.drill": { depth: "host" },
  // A node that cannot write to its state directory cannot record its shutdown either, so its next
  // start reports a crash.
  "node.died": { depth: "host", explainedBy: ["node.power", "ha.drill", ...UNWRITABLE] },
  "node.power": { depth: "host" },
  // A kill by the keeper may be only an effect: the node was cut off, so its lease expired.
  "node.keeper": {
    depth: "host",
    explainedBy: ["ha.drill"],
    after: ["ha.guard-lapsed", "heartbeat.unheard"],
  },
  "node.stalled": {
    depth: "host",
    after: ["ha.drill"],
    prevention:
      "leave more CPU time and memory free on the host; if the profile is fast or quiet, " +
      "use standard",
  },
  "node.low-disk": {
    depth: "host",
    prevention: "set up an alert for low disk space (see pentad metrics rules)",
  },
  "node.disk-full": {
    depth: "host",
    prevention: "put the state directory on its own file system",
  },
  "node.disk-read-only": { depth: "host" },
  "node.disk-hung": { depth: "host" },
  "node.database-failed": { depth: "host" },
  "heartbeat.no-carrier": { depth: "host", prevention: SECOND_LINK },
  // A healthy shared disk is reported as lost if it rejects a node whose SCSI registration is gone.
  "storage.disk-lost": { depth: "storage", explainedBy: REGISTRATION },
  "storage.registration-lost": { depth: "storage", after: CUT_OFF },
  "storage.forgotten": { depth: "storage" },
  "storage.pill-read": { depth: "storage", after: CUT_OFF },
  "storage.witness-out": {
    depth: "storage",
    explainedBy: ["storage.disk-lost", ...REGISTRATION],
  },
  "heartbeat.silent": { depth: "silence" },
  "heartbeat.isolated": { depth: "contact", prevention: SECOND_LINK },
  "heartbeat.unheard": { depth: "contact", prevention: SECOND_LINK },
  "heartbeat.heard-elsewhere": { depth: "contact", prevention: SECOND_LINK },
  "heartbeat.link-down": { depth: "contact" },
  "heartbeat.link-one-way": { depth: "contact" },
  "heartbeat.lossy": { depth: "contact", explainedBy: ["heartbeat.narrow-path"] },
  "heartbeat.narrow-path": { depth: "contact" },
  "heartbeat.twin": { depth: "contact" },
  "heartbeat.rewound": { depth: "host" },
  "config.no-majority": { depth: "quorum" },
  "config.no-leader": { depth: "quorum" },
  "config.diverged": { depth: "quorum" },
  "config.damaged": { depth: "host" },
  "ha.guard-storage-lost": { depth: "quorum" },
  "ha.guard-lapsed": { depth: "quorum", prevention: SECOND_LINK },
  "ha.guard-stuck": { depth: "service" },
  "ha.start-failed": { depth: "service" },
  "ha.stop-failed": { depth: "service" },
  "ha.stop-fenced": { depth: "service" },
  "ha.monitor-failed": { depth: "service" },
  "ha.check-failed": { depth: "service" },
  "ha.check-failing": { depth: "service" },
  "ha.crash-loop": { depth: "service" },
  "ha.gave-up": { depth: "service" },
  "ha.invalid": { depth: "service" },
  "ha.no-node": { depth: "service" },
  "ha.migration-failed": { depth: "service" },
  "ha.migration-refused": { depth: "service" },
  "ha.transfer-error": { depth: "service" },
  "ha.uncovered": { depth: "service" },
  "ha.transfer-failed": { depth: "service" },
  "ha.order-refused": { depth: "service" },
  "ha.file-fault": { depth: "service" },
  "ha.fence-failed": { depth: "service" },
  "ha.fence-unarmed": {
    depth: "effect",
    prevention: "give every node a watchdog (see pentad check)",
  },
  "join.denied": { depth: "service" },
  "join.failed": { depth: "service" },
  "ha.node-fail": { depth: "effect" },
  "ha.fence-wait": {
    depth: "effect",
    prevention: "a fence device proves within seconds that a node is dead; add one with " +
      "pentad node fence-device add",
  },
};

/**
 * Events that duplicate other events or occur constantly; a timeline is clearer without
 * them.
 */
const NOISE: ReadonlySet<string> = new Set([
  ...["ha.requested", "ha.guard-held", "heartbeat.started", "storage.pulse-seen", "storage.ready"],
  ...["storage.head-start", "storage.tested", "join.invited", "config.follows"],
  "storage.sole-copy",
]);

/**
 * Returns how close an event is to the root cause of a failure; null if it does not indicate a
 * problem.
 */
export function depthOf(code: string | null): Depth | null {
  return TROUBLE[code ?? ""]?.depth ?? null;
}

/**
 * True if `event` is a known effect of `other`. This covers cases in which the ranking by
 * {@link Depth} is not enough: two disk failures with the same rank, or an effect that ranks closer
 * to the root cause than its own cause does.
 */
export function isEffectOf(event: Happened, other: Happened): boolean {
  const { explainedBy = [], after = [] } = TROUBLE[event.code ?? ""] ?? {};
  const code = other.code ?? "";
  return explainedBy.includes(code) || (after.includes(code) && other.ms <= event.ms);
}

/**
 * True if a node must report this event to the other nodes, which see only its effects: a host or
 * disk failure, the expiry of its lease, or a takeover that it decided on as the manager.
 */
export function isForOthers(code: string): boolean {
  // A drill need not be reported to the other nodes: they all learn of it from the replicated file
  // `ha/drill`.
  if (code === "ha.drill") return false;
  const depth = depthOf(code);
  return depth === "host" || depth === "storage" ||
    ["ha.guard-lapsed", "ha.takeover"].includes(code);
}

/** True if an event with this code indicates a problem, rather than merely providing context. */
export function isTrouble(code: string): boolean {
  return depthOf(code) !== null;
}

/** Returns advice on preventing the problem with this code; null if there is no general advice. */
export function preventionOf(code: string | null): string | null {
  return TROUBLE[code ?? ""]?.prevention ?? null;
}

/** True if an event with this code is worth showing in the timeline of an incident. */
export function isTelling(code: string | null): boolean {
  return code !== null && !NOISE.has(code);
}
