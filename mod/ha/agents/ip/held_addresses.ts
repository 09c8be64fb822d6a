/**
 * Watches the addresses that this node holds, so that a change on the host has its effect at once,
 * and not at the next monitor operation.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { AddressPort, AddressSpec, ClockPort } from "../../../host/ports.ts";
import { Announcer } from "./announcer.ts";

interface Held {
  readonly spec: AddressSpec;
  /** The hardware address that was last announced; null while the link is down. */
  mac: string | null;
}

/** Announces the addresses of this node, and notices when one disappears. */
export class HeldAddresses {
  readonly #port: AddressPort;
  readonly #announcer: Announcer;
  readonly #held = new Map<ResourceId, Held>();
  #unwatch: (() => void) | null = null;
  /** Called once for an address that has been removed from its interface. */
  onLost: (id: ResourceId, why: string) => void = () => {};

  constructor(port: AddressPort, clock: ClockPort) {
    this.#port = port;
    this.#announcer = new Announcer(port, clock);
  }

  /** If `adopted`, the node has had the address for some time. */
  add(id: ResourceId, spec: AddressSpec, adopted: boolean): void {
    this.#unwatch ??= this.#port.watch(() => this.#onChange());
    if (!this.#held.has(id)) this.#held.set(id, { spec, mac: this.#macOf(spec) });
    this.#announcer.begin(id, spec, adopted);
  }

  has(id: ResourceId): boolean {
    return this.#held.has(id);
  }

  list(): readonly (readonly [ResourceId, AddressSpec])[] {
    return Array.from(this.#held, ([id, { spec }]) => [id, spec]);
  }

  remove(id: ResourceId): void {
    this.#announcer.end(id);
    this.#held.delete(id);
    if (this.#held.size > 0) return;
    this.#unwatch?.();
    this.#unwatch = null;
  }

  removeAll(): void {
    for (const id of [...this.#held.keys()]) this.remove(id);
  }

  #onChange(): void {
    const all = [...this.#held];
    const states = this.#port.lookAll(all.map(([, { spec }]) => spec));
    for (const [at, [id, held]] of all.entries()) {
      const state = states[at];
      // Reporting one loss may stop other resources.
      if (state === undefined || this.#held.get(id) !== held) continue;
      if (state === true) this.#announceIfNew(id, held);
      else if (state.present === true) held.mac = null;
      else if (state.present === false) {
        this.remove(id);
        this.onLost(id, state.why);
      }
    }
  }

  /** The neighbours must learn of a new hardware address, and a switch of a link that is back. */
  #announceIfNew(id: ResourceId, held: Held): void {
    const mac = this.#macOf(held.spec);
    if (mac === held.mac) return;
    held.mac = mac;
    this.#announcer.end(id);
    this.#announcer.begin(id, held.spec, false);
  }

  #macOf({ interface: name }: AddressSpec): string | null {
    return this.#port.link(name) === "up" ? this.#port.hardwareAddress(name) : null;
  }
}
