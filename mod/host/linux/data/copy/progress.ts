/** Prints how far a copy has got. The daemon shows a job's last line as its progress. @module */
import { formatTransfer } from "../../../../base/text/transfer.ts";

export const PROGRESS_MS = 2000;

export class CopyProgress {
  readonly #label: string;
  readonly #totalBytes: number | null;
  readonly #began = performance.now();
  #printedAt = this.#began;

  constructor(label: string, totalBytes: number | null) {
    this.#label = label;
    this.#totalBytes = totalBytes;
  }

  /** Prints a line, unless the previous one is recent. */
  report(doneBytes: number): void {
    const now = performance.now();
    if (now - this.#printedAt < PROGRESS_MS) return;
    this.#printedAt = now;

    const bytesPerS = 1000 * doneBytes / (now - this.#began);
    const text = formatTransfer({ doneBytes, totalBytes: this.#totalBytes, bytesPerS });
    console.log(`${this.#label}${text}`);
  }
}
