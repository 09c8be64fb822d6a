/**
 * Gives this node's addresses a lifetime that follows its lease, so that the kernel removes them if
 * the daemon and the keeper cannot. See "An address that the kernel takes away" in
 * `mod/ha/DESIGN.md`.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { after, earliest, EPOCH, type Instant, type Millis, NEVER } from "../../../base/time.ts";
import { ADDRESS_OVERHANG_MS } from "../../../base/timing.ts";
import type { AddressPort, AddressSpec, ClockPort, TimerHandle } from "../../../host/ports.ts";

/** Maximum number of addresses that get a lifetime in one incarnation. */
export const EXPIRING_MAX = 128;
const SECOND_MS: Millis = 1000;
/** The part of the overhang that is left for the system calls of a renewal. */
const CALL_MS: Millis = 20;
/** A lifetime that ends before the lease is extended only if no new lease comes for this long. */
const TOP_UP_AFTER_MS: Millis = 1500;
const RETRY_MS: Millis = 200;
/** How often a renewal that was delayed is corrected, before the address is removed instead. */
const CORRECTIONS_MAX = 2;

interface Tracked {
  readonly id: ResourceId;
  readonly spec: AddressSpec;
  /** The latest time at which its lifetime ends; null if that is not known. */
  end: Instant | null;
  /** The end of the last lease under which the host was seen to have it. */
  ownedUntil?: Instant;
}

/** Renews the lifetimes of this node's addresses. */
export class Lifetimes {
  readonly #port: AddressPort;
  readonly #clock: ClockPort;
  readonly #tracked = new Map<ResourceId, Tracked>();
  /** The resources that get a lifetime. None leaves, because other nodes may still count on it. */
  readonly #chosen = new Set<ResourceId>();
  /** The resources of which other nodes may have been told that they expire. */
  readonly #promised = new Set<ResourceId>();
  readonly #timer: TimerHandle;
  /** When the lease ends; null before this incarnation has one. */
  #until: Instant | null = null;
  #told = "";
  /** Called with the addresses on this host that expire with the lease, whenever they change. */
  onChange: (ids: readonly ResourceId[]) => void = () => {};

  constructor(port: AddressPort, clock: ClockPort) {
    this.#port = port;
    this.#clock = clock;
    this.#timer = clock.timer(() => this.#settle());
  }

  /** Called with the end of each lease; `NEVER` makes the addresses permanent. */
  follow(until: Instant): void {
    // A lease is suspended or shortened only while the manager does not rely on it.
    if (until === NEVER || until < (this.#until ?? EPOCH)) this.#promised.clear();
    this.#until = until;
    this.#settle();
  }

  /** Adds an address to its interface. Returns null, or the reason for a failure. */
  add(id: ResourceId, spec: AddressSpec): string | null {
    this.#choose(id);
    const seconds = this.#chosen.has(id) ? this.#secondsLeft() : Infinity;
    if (seconds < 1) return "The lease ends too soon";
    const why = this.#port.add(spec, seconds);
    if (why !== null) return why;
    // The interface may have had the address already, with any lifetime.
    this.#tracked.delete(id);
    this.adopt(id, spec);
    return null;
  }

  /** Takes charge of an address that the interface has already. */
  adopt(id: ResourceId, spec: AddressSpec): void {
    if (this.#tracked.has(id)) return;
    this.#choose(id);
    this.#tracked.set(id, { id, spec, end: null });
    this.#settle();
  }

  /**
   * True if no other node can have been given the address. Holding a lease is not enough: an address
   * may have expired and moved before this daemon got one.
   */
  isOwned(id: ResourceId): boolean {
    return this.#clock.now() < (this.#tracked.get(id)?.ownedUntil ?? EPOCH);
  }

  /** Stops renewing an address, and returns it; null if it was not being renewed. */
  forget(id: ResourceId): AddressSpec | null {
    const spec = this.#tracked.get(id)?.spec ?? null;
    this.#tracked.delete(id);
    this.#tell();
    return spec;
  }

  forgetAll(): void {
    this.#tracked.clear();
    this.#settle();
  }

  #choose(id: ResourceId): void {
    if (this.#chosen.size < EXPIRING_MAX) this.#chosen.add(id);
  }

  /** The longest lifetime that may begin now; less than 1 if there is none. */
  #secondsLeft(): number {
    const leftMs = (this.#until ?? NEVER) - this.#clock.now();
    return Math.floor((leftMs + ADDRESS_OVERHANG_MS - CALL_MS) / SECOND_MS);
  }

  #settle(): void {
    const until = this.#until;
    if (until === null) return;
    const all = [...this.#tracked.values()];
    const expiring = until === NEVER ? [] : all.filter(({ id }) => this.#chosen.has(id));
    const permanent = all.filter((each) => each.end !== NEVER && !expiring.includes(each));
    const hasFailed = [this.#renew(permanent, Infinity), this.#fit(expiring, until)]
      .includes(false);
    const isShort = expiring.some(({ end }) => end !== null && end < until);
    this.#timer.set(earliest(
      hasFailed ? after(this.#clock.now(), RETRY_MS) : NEVER,
      isShort ? this.#topUpAt(until) : NEVER,
    ));
    this.#tell();
  }

  /** Makes the addresses expire with the lease. Returns false if a renewal has failed. */
  #fit(addresses: readonly Tracked[], until: Instant): boolean {
    const outlives = ({ end }: Tracked) => (end ?? NEVER) > after(until, ADDRESS_OVERHANG_MS);
    let isRenewed = true;
    for (let round = 0; round <= CORRECTIONS_MAX; round++) {
      const seconds = this.#secondsLeft();
      if (seconds < 1) break;
      const reach = after(this.#clock.now(), seconds * SECOND_MS);
      const gains = ({ end }: Tracked) => round === 0 && (end ?? EPOCH) < reach;
      const due = addresses.filter((each) => outlives(each) || gains(each));
      if (due.length === 0) break;
      isRenewed = this.#renew(due, seconds);
    }
    for (const each of addresses) {
      if (!outlives(each)) {
        if (each.end !== EPOCH) this.#promised.add(each.id);
      } else if (this.#promised.has(each.id)) {
        // Another node may be about to take the address, or may have it already.
        each.ownedUntil = EPOCH;
        if (this.#port.remove(each.spec) === null) each.end = EPOCH;
        else isRenewed = false;
      }
    }
    return isRenewed;
  }

  /** Returns false if a renewal has failed. */
  #renew(addresses: readonly Tracked[], seconds: number): boolean {
    if (addresses.length === 0) return true;
    const results = this.#port.renew(addresses.map(({ spec }) => spec), seconds);
    // A lifetime counts from the system call, and this process may have been stopped before it.
    const end = after(this.#clock.now(), seconds * SECOND_MS);
    const ownedUntil = seconds === Infinity ? NEVER : this.#until ?? EPOCH;
    for (const [at, each] of addresses.entries()) {
      if (results[at] === "renewed") each.ownedUntil = ownedUntil;
      if (results[at] === "renewed") each.end = end;
      else if (results[at] === "absent") each.end = EPOCH;
    }
    return !results.includes("failed");
  }

  /** A time at which a whole number of seconds of the lease is left; `NEVER` if none is to come. */
  #topUpAt(until: Instant): Instant {
    const now = this.#clock.now();
    const seconds = Math.max(1, Math.floor((until - now - TOP_UP_AFTER_MS) / SECOND_MS));
    const at = after(until, -seconds * SECOND_MS);
    return at > now ? at : NEVER;
  }

  #tell(): void {
    const ids = [...this.#tracked.keys()].filter((id) => this.#promised.has(id));
    const text = ids.join();
    if (text === this.#told) return;
    this.#told = text;
    this.onChange(ids);
  }
}
