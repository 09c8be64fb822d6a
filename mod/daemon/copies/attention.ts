/** Knows which disks need to be looked at, so that the others cost no processor time. @module */
import type { CopyRecords } from "./records.ts";

/** What follows an event, such as reading the metadata once more, is done well within this time. */
const LINGER_MS = 10_000;
/** Nothing announces that the weekly comparison is due. */
const ROUND_MS = 300_000;

export class Attention {
  readonly #records: CopyRecords;
  /** For each disk that is being looked at, when that may end. */
  readonly #until = new Map<string, number>();
  #roundAt = 0;

  constructor(records: CopyRecords) {
    this.#records = records;
  }

  get names(): readonly string[] {
    return [...this.#until.keys()];
  }

  has(name: string): boolean {
    return this.#until.has(name);
  }

  /** Called when a disk's record or DRBD's state has changed. */
  draw(name: string): void {
    this.#until.set(name, performance.now() + LINGER_MS);
  }

  /** Drops the disks that have come to rest. Without a quorum, a change may still have to be stored. */
  review(all: Iterable<string>, isQuorate: boolean): void {
    const now = performance.now();
    for (const [name, until] of this.#until) {
      if (!isQuorate) this.draw(name);
      else if (now > until && this.#isAtRest(name)) this.#until.delete(name);
    }
    if (now - this.#roundAt < ROUND_MS) return;
    this.#roundAt = now;
    for (const name of all) if (!this.has(name)) this.#until.set(name, now);
  }

  #isAtRest(name: string): boolean {
    const { disk } = this.#records.read(name);
    if (!disk?.nodes.includes(this.#records.self)) return true;
    const { isConnected, isPrimary, own, peer } = this.#records.states.of(name) ?? {};
    const isEqual = isConnected === true && own === "UpToDate" && peer === "UpToDate";
    const mustCompare = isPrimary === true && disk.comparison?.ended === null;
    return isEqual && !mustCompare && disk.current.length === 2 && this.#records.isProven(name);
  }
}
