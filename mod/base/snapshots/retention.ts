/**
 * Decides which snapshots go: by their age, and for lack of room. A snapshot never grows, and a
 * service never takes more of the pool than its file system's size. So whatever the service writes,
 * a set of snapshots can stay if its room and that size together fit into the pool. Named snapshots
 * are admitted by this rule, and all others give way before the pool is full. Pure.
 *
 * @module
 */
import type { PoolState, Snapshot, SnapshotOrigin } from "./catalog.ts";
import { DAY_MS, type SnapshotPolicy } from "./policy.ts";
import { type Pin, rankPins } from "./rewrites.ts";

/** A pinned snapshot, and an unnamed one that no schedule has taken, is kept for so long. */
export const EXTRA_MS = 7 * DAY_MS;
/** Of the latter, so many of each origin are kept. */
export const EXTRA_MAX = 50;
/** For so long, the state that a restore has replaced counts for more than ordinary snapshots. */
export const UNDO_MS = DAY_MS;
/** A restore deletes the import that it has read. One that no restore has followed lasts so long. */
const IMPORT_MS = DAY_MS;

/** Thinning begins while so much of the pool is free, so that writes rarely have to wait for it. */
const LOW_SHARE = 0.05;
const RESERVE_SHARE = 0.01;
/** The pool takes no snapshot while only a few MiB are free. */
const RESERVE_BYTES_MIN = 8 * 1024 ** 2;
/** Full metadata makes the pool read-only at once, so these limits are wider. */
const METADATA_SHARES = { named: 0.6, low: 0.75, critical: 0.9 } as const;

export type PoolRoom = Omit<PoolState, "snapshots" | "notes">;
export type Pressure = "none" | "low" | "critical";

/** What the decisions depend on, apart from the pool. */
export interface Circumstances {
  readonly pins: readonly Pin[];
  readonly now: number;
}

/** Returns the snapshots whose time is over. */
export function listExpired(
  snapshots: readonly Snapshot[],
  { hourly, daily }: SnapshotPolicy,
  { pins, now }: Circumstances,
): readonly Snapshot[] {
  const unnamed = snapshots.filter(({ name }) => name === null);
  const isRecent = ({ takenAt, origin }: Snapshot) =>
    now - takenAt < (origin === "import" ? IMPORT_MS : EXTRA_MS);
  const byOrigin = Map.groupBy(unnamed, ({ origin }) => origin);

  // These are counted, so neither a wrong clock nor a long stop deletes them.
  const scheduled = byOrigin.get("schedule") ?? [];
  const newest = takeLast(scheduled, hourly);
  const older = scheduled.filter((each) => !newest.includes(each));
  const days = Map.groupBy(older, ({ takenAt }) => Math.floor(takenAt / DAY_MS));
  const firstOfDays = takeLast([...days.values()], daily).map(([first]) => first);

  byOrigin.delete("schedule");
  const extras = [...byOrigin.values()].flatMap((all) => takeLast(all, EXTRA_MAX));
  const pinned = unnamed.filter(({ id }) => pins.some((pin) => pin.id === id));
  const kept = new Set([...newest, ...firstOfDays, ...[...extras, ...pinned].filter(isRecent)]);
  return unnamed.filter((each) => !kept.has(each));
}

export function findPressure(room: PoolRoom): Pressure {
  const { poolBytes, usedBytes, metadataShare } = room;
  const freeBytes = poolBytes - usedBytes;
  if (freeBytes <= findReserve(room) || metadataShare > METADATA_SHARES.critical) return "critical";
  return freeBytes < LOW_SHARE * poolBytes || metadataShare > METADATA_SHARES.low ? "low" : "none";
}

/** Returns the snapshot that must go now for lack of room; null if none must, or none may. */
export function chooseVictim(
  pool: PoolRoom & Pick<PoolState, "snapshots">,
  { pins, now }: Circumstances,
): Snapshot | null {
  const pressure = findPressure(pool);
  if (pressure === "none") return null;

  const unnamed = pool.snapshots.filter(({ name }) => name === null);
  const listFrom = (...origins: SnapshotOrigin[]) =>
    unnamed.filter(({ origin }) => origins.includes(origin));
  const pinned = rankPins(pins).flatMap(({ id }) => unnamed.filter((each) => each.id === id));
  const valuable = [
    ...listFrom("import", "backup"),
    ...listFrom("restore").filter(({ takenAt }) => now - takenAt < UNDO_MS),
    ...listFrom("schedule", "request").slice(-1).filter((each) => !pinned.includes(each)),
    ...pinned,
  ];

  const ordinary = [...listFrom("restore"), ...listFrom("schedule"), ...listFrom("request")]
    .filter((each) => !valuable.includes(each));
  return ordinary[0] ?? (pressure === "critical" ? valuable[0] ?? null : null);
}

/** Returns how much the pool lacks to keep snapshots of this size, whatever the service writes. */
export function countMissing(room: PoolRoom, heldBytes: number): number {
  const { poolBytes, volumeBytes } = room;
  return Math.max(0, heldBytes + volumeBytes + findReserve(room) - poolBytes);
}

export function hasMetadataForName({ metadataShare }: PoolRoom): boolean {
  return metadataShare <= METADATA_SHARES.named;
}

/** The room that stays free. It is less than what one snapshot and the file system leave. */
function findReserve({ poolBytes, volumeBytes }: PoolRoom): number {
  const wanted = Math.max(RESERVE_BYTES_MIN, RESERVE_SHARE * poolBytes);
  return Math.max(0, Math.min(wanted, (poolBytes - 2 * volumeBytes) / 2));
}

function takeLast<Item>(items: readonly Item[], count: number): readonly Item[] {
  return items.slice(Math.max(0, items.length - count));
}
