/**
 * One path to one peer. It is up only while it works in both directions: we hear the peer on it,
 * and the peer's heartbeats report that it hears us on it.
 *
 * @module
 */
import { EPOCH, type Instant, type Millis } from "../base/time.ts";
import { LossWindow } from "./loss.ts";

/** Weight of a new sample in the smoothed round-trip time: 1/8, as in TCP (RFC 6298). */
const RTT_GAIN = 1 / 8;

/** State and statistics of a link. */
export class Link {
  up = false;
  /**
   * True if the last log message about this link's state said that it is down although other links
   * work.
   */
  toldOut = false;
  /** True if the last log message about losses on this link said that it is losing heartbeats. */
  toldLossy = false;
  /** Smoothed round-trip time; null until measured. */
  rttMs: number | null = null;
  readonly #loss = new LossWindow();
  #heardAt: Instant = EPOCH;
  #heardBackAt: Instant = EPOCH;
  #first = -1;
  #highest = -1;

  /**
   * Called once for each heartbeat from the peer's current incarnation that arrives on this link.
   */
  recordArrival(seq: number, now: Instant): void {
    this.#heardAt = now;
    if (this.#first < 0) this.#first = this.#highest = seq;
    else if (seq > this.#highest) {
      this.#loss.add(seq - this.#highest - 1);
      this.#highest = seq;
    } else if (seq > this.#first) this.#loss.addLate(this.#highest - seq);
  }

  /** Number of heartbeats that are missing between those that arrived. */
  get lost(): number {
    return this.#loss.lost;
  }

  /**
   * The fraction of heartbeats that are lost on this link, from 0 to 1; null if so few are lost
   * that no warning is needed.
   */
  get lossy(): number | null {
    return this.#loss.lossy;
  }

  /** Called when the peer reports that it recently heard from us on this link. */
  heardBack(now: Instant): void {
    this.#heardBackAt = now;
  }

  /** Called when the peer reports that it has not heard from us on this link for `deadMs`. */
  notHeardBack(): void {
    this.#heardBackAt = EPOCH;
  }

  /** Adds a measured round-trip time. */
  sample(rttMs: number): void {
    this.rttMs = this.rttMs === null ? rttMs : this.rttMs + RTT_GAIN * (rttMs - this.rttMs);
  }

  /** Called when the peer has restarted, so its sequence numbers start again. */
  reset(): void {
    this.#first = this.#highest = -1;
    this.#loss.restart();
  }

  /** True if this node heard from the peer on this link within `deadMs`. */
  hears(now: Instant, deadMs: Millis): boolean {
    return now - this.#heardAt < deadMs;
  }

  /** True if the peer reported within `deadMs` that it hears us on this link. */
  isHeard(now: Instant, deadMs: Millis): boolean {
    return now - this.#heardBackAt < deadMs;
  }

  /** Time since the last heartbeat arrived on this link. */
  silence(now: Instant): Millis {
    return now - this.#heardAt;
  }

  /** Re-evaluates whether the link is up; returns true if that has changed. */
  refresh(now: Instant, deadMs: Millis): boolean {
    const up = this.hears(now, deadMs) && this.isHeard(now, deadMs);
    if (up === this.up) return false;
    this.up = up;
    return true;
  }
}
