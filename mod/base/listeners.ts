/** Listens on several local addresses, some of which may not exist yet. @module */
import { after, type Instant, type Millis, NEVER } from "./time.ts";

/**
 * Interval between attempts to listen on local addresses that could not be bound yet. It is short,
 * so that an address is bound soon after its link comes up.
 */
export const OPEN_AGAIN_MS: Millis = 1000;

interface Clock {
  now(): Instant;
  timer(fire: () => void): { set(at: Instant): void };
}

/** Options for listening on several local addresses. */
export interface OpeningOptions<T> {
  readonly clock: Clock;
  /** Opens one address; throws if that is not possible. */
  readonly open: (place: string, at: number) => T;
  /** Called once for each address that could not be opened on the first attempt. */
  readonly onMissing: (why: string) => void;
  /** True if a fault may end by itself, so that it is waited out even if nothing else is open. */
  readonly canWait?: ((fault: unknown) => boolean) | undefined;
}

/**
 * Keeps several local addresses open. A host whose second network card is dead or has no carrier
 * lacks that card's addresses, but other nodes can still reach it. So one address is enough to
 * start, and the others are retried until they can be opened.
 */
export class Openings<T extends { close(): void }> {
  readonly #places: readonly string[];
  readonly #options: OpeningOptions<T>;
  readonly #timer: { set(at: Instant): void };
  readonly #open: (T | null)[];

  /**
   * Opens the addresses `places`. If none of them can be opened, throws the error for the first
   * one, unless the caller can wait.
   */
  constructor(places: readonly string[], options: OpeningOptions<T>) {
    this.#places = places;
    this.#options = options;
    this.#open = places.map(() => null);
    this.#timer = options.clock.timer(() => this.#tryAll());
    const faults = this.#tryAll();
    const canWait = faults.some((fault) => options.canWait?.(fault));
    if (faults.length === places.length && faults.length > 0 && !canWait) {
      this.close();
      throw faults[0];
    }
    for (const fault of faults) options.onMissing(fault instanceof Error ? fault.message : "");
  }

  /** Returns the open listener or socket for the address with this index; null if there is none. */
  at(place: number): T | null {
    return this.#open[place] ?? null;
  }

  close(): void {
    this.#timer.set(NEVER);
    for (const each of this.#open) each?.close();
  }

  #tryAll(): unknown[] {
    const faults: unknown[] = [];
    this.#places.forEach((place, at) => {
      try {
        this.#open[at] ??= this.#options.open(place, at);
      } catch (fault) {
        faults.push(fault);
      }
    });
    const { clock } = this.#options;
    this.#timer.set(faults.length > 0 ? after(clock.now(), OPEN_AGAIN_MS) : NEVER);
    return faults;
  }
}
