/**
 * DRBD's progress in copying or comparing blocks, from `drbdsetup status --statistics`
 * (drbdsetup(8)), which is the same in versions 8.4 and 9. Pure.
 *
 * @module
 */
const KIB = 1024;

/** The progress of a DRBD operation on all blocks, or on those that differ. */
export interface DrbdProgress {
  readonly doing: "copying" | "comparing";
  /** Between 0 and 100. */
  readonly percent: number;
  /** How many bytes are known to differ. */
  readonly differing: number;
}

/**
 * Returns what DRBD is doing; null if both copies are equal, or not connected. The `done` in `text` is
 * the share of blocks that are not known to differ, so a comparison's progress is taken from
 * `overview`, the content of /proc/drbd.
 */
export function parseProgress(text: string, overview: string): DrbdProgress | null {
  const [, doing] = / replication:(Sync|PausedSync|Verify)/.exec(text) ?? [];
  const [, minor] = / minor:(\d+)/.exec(text) ?? [];
  const section = overview.split(/\n *(?=\d+: )/).find((each) => each.startsWith(`${minor}: `));
  const done = doing === "Verify"
    ? /verified: *([\d.]+)%/.exec(section ?? "")
    : / done:([\d.]+)/.exec(text);
  const percent = Number(done?.[1]);
  if (doing === undefined || !(percent >= 0 && percent <= 100)) return null;
  return {
    doing: doing === "Verify" ? "comparing" : "copying",
    percent,
    differing: differing(text),
  };
}

/** Returns how many bytes differ between the copies. */
export function differing(text: string): number {
  return KIB * Number(/ out-of-sync:(\d+)/.exec(text)?.[1] ?? 0);
}

/**
 * Estimates the milliseconds until 100 %, from two samples; null if there was no progress between
 * them.
 */
export function timeLeft(
  first: { readonly at: number; readonly percent: number },
  now: { readonly at: number; readonly percent: number },
): number | null {
  const done = now.percent - first.percent;
  return done > 0 ? Math.round((100 - now.percent) / done * (now.at - first.at)) : null;
}
