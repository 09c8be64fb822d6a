/**
 * Logs when an interface of this host loses or regains its carrier, so that the cause of missing
 * heartbeats is on record, not just the effect. Pure.
 *
 * @module
 */
import type { EventLine, InterfaceStatus } from "../../node/view.ts";

/** Reports changes in the carrier state of the interfaces that this node's heartbeat links use. */
export class CarrierWatch {
  readonly #tell: (event: Pick<EventLine, "text" | "code">) => void;
  readonly #down = new Set<string>();

  constructor(tell: (event: Pick<EventLine, "text" | "code">) => void) {
    this.#tell = tell;
  }

  look(interfaces: readonly InterfaceStatus[]): void {
    for (const { address, name, up } of interfaces) {
      if (up === !this.#down.has(address)) continue;
      const what = name ?? `the interface with "${address}"`;
      if (up) this.#down.delete(address);
      else this.#down.add(address);
      this.#tell(
        up ? { text: `${what} has a carrier again`, code: "heartbeat.carrier" } : {
          text: `${what} has no carrier: this host's own link at "${address}" is down`,
          code: "heartbeat.no-carrier",
        },
      );
    }
  }
}
