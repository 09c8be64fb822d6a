/**
 * Decides which notification a target gets, by comparing the current conditions with those already
 * reported to it. As a result, a delayed message is never out of date when it is finally sent, and
 * another node can continue if the manager fails. Has no side effects.
 *
 * @module
 */
import { type ExplainedWarning, isSerious, type Warning } from "../../explain/mod.ts";
import type { ResourceStatus } from "../../node/view.ts";

/** A problem that needs attention, and when it began. */
export interface Condition extends ExplainedWarning {
  /** Identifies the condition on every node, for as long as it lasts. */
  readonly key: string;
  /** Milliseconds since 1970. */
  readonly since: number;
  /** True if this node has observed the problem for long enough to report it. */
  readonly lasts: boolean;
}

/** What has already been reported to one recipient of notifications. */
export interface Told {
  /** The keys of the conditions that were reported to the target and have not cleared since. */
  readonly open: readonly string[];
  /** When the last message was sent: milliseconds since 1970. */
  readonly at: number;
  /** The date on which the last daily status message was sent, such as `2026-11-22`. */
  readonly day: string;
}

/**
 * Why a notification is due. `new`: a new problem needs attention. `over`: all problems have
 * cleared. `daily`: the daily status message, or a reminder of unresolved problems. `quiet`: some
 * problems have cleared; this is recorded, but no message is sent.
 */
export type Occasion = "new" | "over" | "daily" | "quiet";

/** A message that is due. */
export interface Due {
  readonly occasion: Occasion;
  /** The conditions that are new to the target. */
  readonly fresh: readonly Condition[];
  /** The conditions that were reported earlier and still need attention. */
  readonly others: readonly Condition[];
  readonly told: Told;
}

export const NOTHING_TOLD: Told = { open: [], at: 0, day: "" };

/**
 * How long a condition must last before it is reported; transient conditions appear only in the
 * events.
 */
const LASTS_MS = { bad: 15_000, warn: 60_000 } as const;
/**
 * How long HA must stay disarmed, or a service's only standby in maintenance, before that is
 * reported. The delay is long because administrators do both deliberately, to work on the cluster.
 */
const DISARMED_MS = 3_600_000;
/** How long a node may take to report whether it is ready, as after a restart or in an upgrade. */
const UNKNOWN_MS = 600_000;
/**
 * After a message, less severe conditions are held back for this long, because they usually belong
 * to the same incident.
 */
const REST_MS = 120_000;
/**
 * A placeholder which records that a recipient is still owed an all-clear message. An all-clear is
 * sent only if the recipient's list of reported problems is not empty. This value keeps the list
 * non-empty when all reported problems have cleared, but unreported ones still delay the all-clear.
 */
const OWED = "over";

/** While anything needs attention, a target gets a reminder at this interval: one day. */
const REMIND_MS = 86_400_000;

/** A condition that clears and recurs within this time counts as continuous. */
const LINGERS_MS = 30_000;

/**
 * Counts a resource that is retried again and again as failed until it has run for a minute.
 * Otherwise each slow retry would cause an all-clear, and then the same message again.
 */
export function failedWhileRetried(resource: ResourceStatus): ResourceStatus {
  const { state, wanted, retries = 0 } = resource;
  if (retries < 2 || wanted !== "started") return resource;
  // A crash loop would be a second message about the same series.
  const failed = { ...resource, crash_loops: undefined };
  if (state === "error") return failed;
  return { ...failed, state: "error", reason: `retry ${retries} is in progress` };
}

/** What a node remembers of a condition. */
interface Observed extends Omit<Condition, "lasts"> {
  readonly seen: number;
  /** Since when its situation has made a mere warning serious; null if it does not. */
  readonly escalatedAt: number | null;
}

/** Tracks the conditions that need attention from one poll to the next. */
export class Conditions {
  #known: ReadonlyMap<string, Observed> = new Map();

  /**
   * Takes the current warnings, and returns the conditions that are active or have only just
   * cleared.
   */
  look(warnings: readonly ExplainedWarning[], now: number): readonly Condition[] {
    const known = new Map(
      [...this.#known].filter(([, { seen }]) => now - seen < LINGERS_MS),
    );
    for (const warning of warnings) {
      const key = keyOf(warning);
      // If the clock has been set back, make sure that the start time is not in the future.
      const since = Math.min(this.#known.get(key)?.since ?? now, now);
      const isEscalated = warning.grade !== "bad" && isSerious(warning);
      const escalatedAt = isEscalated ? Math.min(known.get(key)?.escalatedAt ?? now, now) : null;
      known.set(key, { ...warning, key, since, seen: now, escalatedAt });
    }
    this.#known = known;
    return [...known.values()].map(({ seen, escalatedAt, ...condition }) => {
      // An old warning must not turn an outage of a few seconds into a serious message.
      const dueAt = escalatedAt === null
        ? condition.since + delayOf(condition)
        : escalatedAt + LASTS_MS.bad;
      return { ...condition, lasts: seen >= dueAt };
    });
  }
}

/** How long a condition must last before it is reported. */
function delayOf({ grade, code, cause }: Warning): number {
  if (code === "ha.disarmed" || cause === "maintenance") return DISARMED_MS;
  return code === "ha.protection-unknown" ? UNKNOWN_MS : LASTS_MS[grade];
}

/**
 * Returns a stable key for a warning. Its text may contain numbers that change, such as a remaining
 * time, so the key masks numbers and omits everything after the first clause; names such as
 * `exec:web` and `node2` stay intact.
 */
function keyOf({ code, what }: Warning): string {
  const [said = ""] = what.split(/[;:] | \(/, 1);
  return `${code} ${said.replace(/(?<![\w:.-])\d+(\.\d+)?(?![\w:.-])/g, "#")}`;
}

/**
 * Returns the message that is now due for a target; null if there is none. `daily` is the time of
 * its daily message, if it wants one, and `local` is the local time as `2026-11-22 08:00`.
 *
 * A condition normally counts only after this node has observed it for a while. A node that has
 * just taken over the notifications has observed nothing yet, and must not mistake that for a
 * recovery. So conditions already reported to the target count immediately, and the all-clear is
 * sent only if there is no condition at all, however recent.
 */
export function dueFor(
  present: readonly Condition[],
  told: Told,
  { now, local, daily }: {
    readonly now: number;
    readonly local: string;
    readonly daily: string | null;
  },
): Due | null {
  const conditions = present.filter(({ key, lasts }) => lasts || told.open.includes(key));
  const keys = conditions.map(({ key }) => key);
  const fresh = conditions.filter(({ key }) => !told.open.includes(key));
  const others = conditions.filter((each) => !fresh.includes(each));
  const [day = "", time = ""] = local.split(" ");
  const sent = { open: keys, at: now, day: told.day };
  const isUrgent = told.open.length === 0 || fresh.some(isSerious);
  if (fresh.length > 0 && (isUrgent || Math.abs(now - told.at) >= REST_MS)) {
    return { occasion: "new", fresh, others, told: sent };
  }
  if (told.open.length > 0 && present.length === 0) {
    return { occasion: "over", fresh: [], others: [], told: sent };
  }
  const isForgotten = told.open.length > 0 && now - told.at >= REMIND_MS;
  if (isForgotten || (daily !== null && time >= daily && day !== told.day)) {
    const all = { fresh: [], others: conditions };
    return { occasion: "daily", ...all, told: { ...sent, open: told.open, day } };
  }
  const last = told.open.filter((key) => keys.includes(key));
  const open = last.length === 0 && told.open.length > 0 ? [OWED] : last;
  return open.join() === told.open.join()
    ? null
    : { occasion: "quiet", fresh: [], others, told: { ...told, open } };
}
