/**
 * The final messages that a failed node sends to the other members. They are resent, because a
 * member may be unreachable at the time, and a later manager must receive them, too.
 *
 * @module
 */
import type { NodeId } from "../base/id.ts";
import { after, type Millis, NEVER } from "../base/time.ts";
import type { ClockPort, TimerHandle } from "../host/ports.ts";

/** What a {@link Farewell} needs from its node. */
export interface FarewellParts {
  readonly clock: ClockPort;
  readonly everyMs: () => Millis;
  readonly members: () => readonly NodeId[];
  readonly send: (to: NodeId, bytes: Uint8Array) => void;
}

/** Repeatedly sends a failed node's final messages to the other members. */
export class Farewell {
  readonly #parts: FarewellParts;
  readonly #timer: TimerHandle;
  #frames: readonly Uint8Array[] = [];

  constructor(parts: FarewellParts) {
    this.#parts = parts;
    this.#timer = parts.clock.timer(() => this.#send());
  }

  /** Sends the messages `frames` now and periodically from then on, replacing any earlier ones. */
  say(frames: readonly Uint8Array[]): void {
    this.#frames = frames;
    this.#send();
  }

  end(): void {
    this.#timer.set(NEVER);
  }

  #send(): void {
    const { clock, everyMs, members, send } = this.#parts;
    for (const to of members()) {
      for (const bytes of this.#frames) send(to, bytes);
    }
    this.#timer.set(after(clock.now(), everyMs()));
  }
}
