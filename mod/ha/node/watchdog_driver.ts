/** Connects the HA core to the watchdog: open, probe, keepalive, prolong and disarm. @module */
import type { WatchdogProof } from "../../base/platform/watchdog_proof.ts";
import type { Watchdog, WatchdogPort } from "../../host/ports.ts";
import type { HaEffect, HaEvent } from "../events.ts";

export type WatchdogEffect = Extract<HaEffect, { readonly kind: `watchdog-${string}` }>;
/** An effect that a `watchdog` event answers. */
type Attempt = Extract<WatchdogEffect, { readonly kind: "watchdog-open" | "watchdog-probe" }>;

/** Operates this node's watchdog device. */
export class WatchdogDriver {
  readonly #port: WatchdogPort;
  readonly #feed: (event: HaEvent) => void;
  #open: Watchdog | null = null;
  /**
   * What the HA core wants; null after it has disarmed the watchdog. If that happens while the
   * watchdog is opening, it is disarmed as soon as it has opened: the core may no longer be
   * running to send keepalives, and the host would be reset.
   */
  #wanted: Attempt | null = null;
  #isOpening = false;

  constructor(port: WatchdogPort, feed: (event: HaEvent) => void) {
    this.#port = port;
    this.#feed = feed;
  }

  perform(effect: WatchdogEffect): void {
    switch (effect.kind) {
      case "watchdog-open":
      case "watchdog-probe":
        this.#wanted = effect;
        return this.#isOpening ? undefined : this.#begin(effect);
      case "watchdog-pet":
        return this.#open?.pet(effect.timeoutMs);
      case "watchdog-prolong":
        return this.#open?.prolong(effect.timeoutMs);
      case "watchdog-disarm":
        this.#open?.disarm();
        this.#open = null;
        this.#wanted = null;
        return;
      case "watchdog-release":
        if (this.#isOpening || !this.#port.mayBeRunning()) return;
        return this.#begin({ kind: "watchdog-probe", timeoutMs: effect.timeoutMs });
    }
  }

  #begin(attempt: Attempt): void {
    this.#isOpening = true;
    if (attempt.kind === "watchdog-probe") {
      return this.#port.probe(attempt.timeoutMs, (identity, why, proof) => {
        if (this.#end(attempt, null)) this.#tell(identity, why, proof);
      });
    }
    this.#port.open(attempt.timeoutMs, (watchdog, why) => {
      if (this.#end(attempt, watchdog)) {
        this.#tell(watchdog?.identity ?? null, why, watchdog?.proof);
      }
    });
  }

  /** Returns true if the HA core still wants the result of this attempt. */
  #end({ kind, timeoutMs }: Attempt, watchdog: Watchdog | null): boolean {
    this.#isOpening = false;
    const wanted = this.#wanted;
    if (wanted?.kind === kind && wanted.timeoutMs === timeoutMs) {
      this.#open = watchdog;
      return true;
    }
    watchdog?.disarm();
    if (wanted !== null) this.#begin(wanted);
    return false;
  }

  #tell(identity: string | null, why: string | undefined, proof: WatchdogProof | undefined): void {
    this.#feed({
      kind: "watchdog",
      identity,
      ...(why !== undefined && { why }),
      ...(proof && { proof }),
    });
  }
}
