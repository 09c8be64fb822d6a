/** Says how far a copy has got. Pure. @module */
import { formatBytes } from "../size.ts";
import { formatMillis } from "../time.ts";

export interface Transfer {
  readonly doneBytes: number;
  /** Null if it is unknown. */
  readonly totalBytes: number | null;
  /** Zero if it is unknown, or if the copy stands still. */
  readonly bytesPerS: number;
}

/** Returns a text such as `1.5 GiB of 20 GiB, 110 MiB/s, 2 m 52 s left`, without what is unknown. */
export function formatTransfer({ doneBytes, totalBytes, bytesPerS }: Transfer): string {
  const done = formatBytes(doneBytes);
  const amount = totalBytes === null ? done : `${done} of ${formatBytes(totalBytes)}`;
  if (!(bytesPerS > 0)) return amount;

  const moving = `${amount}, ${formatBytes(bytesPerS)}/s`;
  if (totalBytes === null || doneBytes >= totalBytes) return moving;
  const leftS = Math.ceil((totalBytes - doneBytes) / bytesPerS);
  return `${moving}, ${leftS < 60 ? `${leftS} s` : formatMillis(1000 * leftS)} left`;
}
