/**
 * The newest sample of each node, guest and storage. All nodes share one table, because a guest keeps
 * its name when it moves.
 *
 * @module
 */
import { encodeText, textLength } from "../../base/codec/bytes.ts";
import type { Millis } from "../../base/time.ts";

/** As in pmxcfs. Proxmox VE shows whatever has no sample as `unknown`. */
export const SAMPLE_LIFE_MS: Millis = 300_000;
export const SAMPLE_BYTES_MAX = 4095;
/** The client's buffer holds 1 MiB, including a header. This is room for some 5,000 guests. */
export const DUMP_BYTES_MAX = 1_000_000;

export interface Sample {
  /** Such as `pve2.3-vm/100`. */
  readonly name: string;
  /** Columns, separated by colons. */
  readonly data: string;
  /** When it was taken, by this thread's monotonic clock. */
  readonly at: Millis;
  readonly isOwn: boolean;
}

/** True if the sample makes exactly one line `NAME:DATA`. */
export function isWellFormed({ name, data }: Pick<Sample, "name" | "data">): boolean {
  return /^[!-9;-~]+$/.test(name) && !data.includes("\n") && !data.includes("\0") &&
    textLength(data) <= SAMPLE_BYTES_MAX;
}

export class Statistics {
  readonly #samples = new Map<string, Sample>();
  #bytes = 0;
  #dump: Uint8Array | null = null;

  all(): Iterable<Sample> {
    return this.#samples.values();
  }

  own(): readonly Sample[] {
    return [...this.#samples.values().filter(({ isOwn }) => isOwn)];
  }

  /** Returns false if the table is full, or has a newer sample. */
  set(sample: Sample): boolean {
    const former = this.#samples.get(sample.name);
    const bytes = this.#bytes + sizeOf(sample) - (former === undefined ? 0 : sizeOf(former));
    if (bytes >= DUMP_BYTES_MAX || (former !== undefined && former.at > sample.at)) return false;
    this.#samples.set(sample.name, sample);
    this.#bytes = bytes;
    this.#dump = null;
    return true;
  }

  /** Returns true if a sample has expired. */
  expire(now: Millis): boolean {
    const before = this.#samples.size;
    for (const sample of this.#samples.values()) {
      if (now - sample.at <= SAMPLE_LIFE_MS) continue;
      this.#samples.delete(sample.name);
      this.#bytes -= sizeOf(sample);
      this.#dump = null;
    }
    return this.#samples.size < before;
  }

  /** One line for each sample, and then NUL. */
  dump(): Uint8Array {
    if (this.#dump !== null) return this.#dump;
    const lines = [...this.#samples.values()].map(({ name, data }) => `${name}:${data}\n`);
    return this.#dump = encodeText(`${lines.join("")}\0`);
  }
}

function sizeOf({ name, data }: Sample): number {
  return name.length + textLength(data) + ":\n".length;
}
