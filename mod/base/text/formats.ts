/**
 * The versions of all formats that this program writes. Wire formats must have the same version on
 * all nodes. A format on disk is upgraded when it is opened, and an older program then refuses it
 * with a message that names the format. The versions of those come from the table of stored files.
 *
 * @module
 */
import type { StoredFile } from "../stored/stored_file.ts";
import { STORED_FILES } from "../stored/table.ts";

/**
 * The versions of heartbeat packets, of the protocol that replicates the configuration, and of the
 * messages of a join. `tests/base/formats_test.ts` compares them with the modules that define them.
 */
const WIRE_FORMATS = { beat: 1, peer: 4, join: 1 };
const ALL_FILES = Object.values(STORED_FILES).flat();

/** The formats whose versions every release reports. */
type ReportedName = keyof typeof WIRE_FORMATS | NonNullable<StoredFile["reportedAs"]>;

/** The version of each format. A stored file that is not listed has version 1. */
export type Formats = Readonly<Record<ReportedName, number> & Record<string, number>>;

export const FORMATS: Formats = listFormats(ALL_FILES);

const REPORTED = [
  ...Object.keys(WIRE_FORMATS),
  ...ALL_FILES.flatMap(({ reportedAs }) => reportedAs ?? []),
];
/** Formats that nodes exchange or share. */
const SHARED = [
  ...Object.keys(WIRE_FORMATS),
  ...ALL_FILES.filter(({ isShared }) => isShared).map(nameFormat),
];

/** Returns the formats that a build with these files reports. */
export function listFormats(files: readonly StoredFile[]): Formats {
  const listed = files.filter(({ reportedAs, version = 1, isBackwardCompatible }) =>
    reportedAs !== undefined || (version > 1 && !isBackwardCompatible)
  );
  const versions = listed.map((file) => [nameFormat(file), file.version ?? 1]);
  return { ...WIRE_FORMATS, ...Object.fromEntries(versions) };
}

function nameFormat({ reportedAs, path }: StoredFile): string {
  return reportedAs ?? path;
}

/**
 * Explains why a cluster member that uses the formats `now` cannot switch to a pentad version that
 * uses the formats `next`; null if it can.
 */
export function upgradeFault(now: Formats, next: Formats): string | null {
  for (const name of new Set([...SHARED, ...Object.keys(now)])) {
    const [used, supported] = [now[name] ?? 1, next[name] ?? 1];
    if (SHARED.includes(name) && used !== supported) {
      return `that version uses format ${supported} of "${name}", but the cluster uses ${used}`;
    }
    if (supported < used) {
      return `that version supports "${name}" only up to format ${supported}, but this node ` +
        `uses format ${used}`;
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
  const whole = REPORTED.every((name) => Number.isSafeInteger(fields[name]));
  return whole ? fields as unknown as Formats : null;
}
