/**
 * The versions of all formats that this program writes. Wire formats must have the same version on
 * all nodes. A format on disk is upgraded when it is opened, and an older program then refuses it
 * with a message that names the format. `tests/base/formats_test.ts` compares this table with the
 * modules that define the numbers.
 *
 * @module
 */

/** The version of each format. */
export interface Formats {
  /** Format version of heartbeat packets. */
  readonly beat: number;
  /** Version of the protocol that nodes use to replicate the configuration. */
  readonly peer: number;
  /** Format version of the messages exchanged when a node joins. */
  readonly join: number;
  /** Format version of the blocks on a shared disk. */
  readonly disk: number;
  /** Format version of a node's config database. */
  readonly database: number;
  /** Format version of a node's stored identity. */
  readonly identity: number;
}

export const FORMATS: Formats = {
  beat: 1,
  peer: 4,
  join: 1,
  disk: 1,
  database: 5,
  identity: 1,
};

/** Formats that nodes exchange or share. */
const SHARED: readonly (keyof Formats)[] = ["beat", "peer", "join", "disk"];
/** Formats of files that are local to a node. */
const OWN: readonly (keyof Formats)[] = ["database", "identity"];

/**
 * Explains why a cluster member that uses the formats `now` cannot switch to a pentad version that
 * uses the formats `next`; null if it can.
 */
export function upgradeFault(now: Formats, next: Formats): string | null {
  for (const name of SHARED) {
    if (now[name] !== next[name]) {
      return `that version uses format ${next[name]} of "${name}", but the cluster uses ` +
        `${now[name]}`;
    }
  }
  for (const name of OWN) {
    if (next[name] < now[name]) {
      return `that version supports "${name}" only up to format ${next[name]}, but this node ` +
        `uses format ${now[name]}`;
    }
  }
  return null;
}

/**
 * Reads the table of format versions that another pentad executable has printed; null if it is
 * incomplete.
 */
export function readFormats(value: unknown): Formats | null {
  const fields = (typeof value === "object" && value !== null ? value : {}) as Record<
    string,
    unknown
  >;
  const whole = [...SHARED, ...OWN].every((name) => Number.isSafeInteger(fields[name]));
  return whole ? fields as unknown as Formats : null;
}
