/**
 * Driver for resources of kind `ip`: an IP address that only one host may have at a time. The other
 * hosts on its network are notified immediately when it moves.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { parseIp } from "../../../base/ip.ts";
import { after, type Millis } from "../../../base/time.ts";
import type {
  AddressPort,
  AddressSpec,
  ClockPort,
  ProcessHealth,
  ProcessPort,
} from "../../../host/ports.ts";
import type { IpAction } from "../action.ts";
import { HeldAddresses } from "./held_addresses.ts";
import { Lifetimes } from "./lifetimes.ts";
import { Removals } from "./removals.ts";
import { Routes } from "./routes.ts";
import { type Done, holdFor, type KindDriver, once, printNote, readNote } from "../agent_driver.ts";
import {
  CALLED_OFF,
  type ExpiryDriver,
  type MonitorSpec,
  NOT_FOUND,
  type Starting,
  type StartSpec,
  takeOver,
  unchecked,
  undoHeld,
} from "../agent_driver.ts";
import type { Failure } from "../ocf/ocf.ts";

/** How often an address that was removed looks whether its subnet is back. */
const SUBNET_POLL_MS: Millis = 100;
/** At the end of a lease, closing connections must not hold up the kill. */
const AFTER_KILL_MS: Millis = 200;

type Check = Pick<MonitorSpec<IpAction>, "id"> & Partial<MonitorSpec<IpAction>>;

/** The host services that the driver uses. */
export interface IpPorts {
  readonly process: ProcessPort;
  readonly address: AddressPort;
  readonly clock: ClockPort;
}

export class IpDriver implements KindDriver<IpAction> {
  readonly #ports: IpPorts;
  readonly #held: HeldAddresses;
  readonly #lifetimes: Lifetimes;
  readonly #routes: Routes;
  readonly #removals = new Removals();
  /** The addresses that are paused, and whose connections are kept for their return. */
  #paused: readonly (readonly [ResourceId, AddressSpec])[] = [];
  #onSuspected: (id: ResourceId) => void = () => {};
  readonly expiry: ExpiryDriver = {
    follow: (until) => this.#lifetimes.follow(until),
    inherit: (id) => {
      const place = placeIn(this.#ports.process.note(id) ?? "");
      if (place !== null) this.#lifetimes.adopt(id, place);
    },
    onChange: (listener) => void (this.#lifetimes.onChange = listener),
  };

  constructor(ports: IpPorts) {
    this.#ports = ports;
    this.#held = new HeldAddresses(ports.address, ports.clock);
    this.#lifetimes = new Lifetimes(ports.address, ports.clock);
    this.#routes = new Routes(ports.process, ports.clock, (id) => this.#onSuspected(id));
  }

  start(spec: Starting<IpAction>, done: Done): void {
    const { address, process: processes } = this.#ports;
    const place = this.#placeOf(spec.action);
    if ("why" in place) return done(place);
    const seen = address.look(place);
    if (seen !== true && seen.present === null) return done(once(seen.why));
    if ((seen === true || seen.present) && placeIn(processes.note(spec.id) ?? "") === null) {
      // The interface has the address, but pentad did not add it. Do not remove it automatically:
      // the other nodes may be using it to reach this node.
      const why =
        `"${place.interface}" already has ${place.address}, but this resource did not add it; ` +
        "remove the address there first";
      return done(once(why));
    }
    if (!spec.action.probe) return this.#take(spec, place, done);
    address.probe(place, (result) => {
      if ("failure" in result) return done(once(result.failure));
      const { holder } = result;
      if (holder === null) return this.#take(spec, place, done);
      done(
        once(
          `${place.address} is in use: ${holder} answers for that address on "${place.interface}"`,
        ),
      );
    });
  }

  prepare({ action }: StartSpec<IpAction>): () => void {
    const place = this.#placeOf(action);
    return "why" in place ? () => {} : this.#ports.address.prepareProbe(place);
  }

  /** Takes over an address that a former cluster manager has left on the interface. */
  find(spec: Starting<IpAction>, done: Done): void {
    const { address, process: processes } = this.#ports;
    const place = this.#placeOf(spec.action);
    if ("why" in place) return done(once(NOT_FOUND));
    const seen = address.look(place);
    if (seen !== true && seen.present !== true) {
      return done(once(seen.present === null ? seen.why : NOT_FOUND));
    }
    const action = { ...spec.action, prefix: place.prefix, interface: place.interface };
    const undo = [{ undo: "address", ...place }] as const;
    takeOver(processes, { spec: { ...spec, action }, undo }, (failure) => {
      if (failure !== null) return done(failure);
      this.#held.add(spec.id, place, true);
      this.#lifetimes.adopt(spec.id, place);
      done(null);
    });
  }

  stop({ id }: Pick<StartSpec, "id">, _graceMs: Millis | null, done: Done): void {
    // A call that is under way must not take the address back from its next host.
    if (this.#routes.forget(id)) this.#ports.process.stop(id, 0, () => this.#remove(id, done));
    else this.#remove(id, done);
  }

  #remove(id: ResourceId, done: Done): void {
    const { process: processes } = this.#ports;
    this.#held.remove(id);
    const renewed = this.#lifetimes.forget(id);
    // A renewal may have brought the address back just after the keeper had cleaned up.
    if (renewed !== null && processes.note(id) === null) {
      this.#ports.address.remove(renewed);
    }
    this.#removals.forget(id);
    const place = renewed ?? placeIn(processes.note(id) ?? "");
    if (place !== null) this.#ports.address.closeConnections?.(place);
    // An address has no processes, and its next node must not wait for a search for them.
    processes.undo(id, (why) => {
      if (why === null) processes.free(id);
      // A quick client has connected again in between.
      if (place !== null) this.#ports.address.closeConnections?.(place);
      done(why === null ? null : once(why));
    });
  }

  /**
   * Checks that the interface still has the address. If the check itself cannot run, the resource
   * does not count as failed: a failure would trigger a stop, the stop would fail for the same
   * reason as the check, and a failed stop makes the node fence itself.
   */
  monitor(check: Check, done: (health: ProcessHealth) => void): void {
    const { id } = check;
    const unknown = (why: string) => done(unchecked(`failed: ${why}`));
    const note = this.#ports.process.note(id);
    if (note === null) return done({ state: "stopped" });
    const place = placeIn(note);
    if (place === null) return unknown("cannot read the saved address of this resource");
    const seen = this.#ports.address.look(place);
    if (seen !== true) {
      if (seen.present === null) return unknown(seen.why);
      const restored = seen.present ? null : this.#restore(check, place);
      if (restored !== null) return done(restored);
      // After a restart of the daemon, the carrier's return must be announced too.
      if (seen.present) this.#held.add(id, place, true);
      return done({ state: "failed", why: seen.why, ...(seen.present && { isLinkDown: true }) });
    }
    this.#held.add(id, place, true);
    done({ state: "running", ...this.#reviewRoute(check, place) });
  }

  /** Follows the present definition, so that a provider can be added or corrected without a restart. */
  #reviewRoute(check: Check, { address }: AddressSpec): { readonly why?: string } {
    const { id, defined, node = "", intervalMs = 0, timeoutMs = null } = check;
    const provider = defined?.kind === "ip" ? defined.provider : undefined;
    if (provider === undefined) return this.#routes.forget(id) ? { why: "" } : {};
    const mayAssign = () => !check.isReadOnly && this.#lifetimes.isOwned(id);
    return this.#routes.review({ id, node, address, provider }, {
      intervalMs,
      timeoutMs,
      mayAssign,
    });
  }

  /**
   * Called when all resources of this node are killed. The keeper then removes their addresses, so
   * they are no longer announced.
   */
  onKilled(spared: readonly ResourceId[] = []): void {
    const { address, clock } = this.#ports;
    const all = [...new Map([...this.#paused, ...this.#held.list()])];
    this.#paused = all.filter(([id]) => spared.includes(id));
    for (const [id, place] of address.closeConnections === undefined ? [] : all) {
      if (spared.includes(id)) continue;
      clock.timer(() => {
        if (!this.#held.has(id)) address.closeConnections?.(place);
      }).set(after(clock.now(), AFTER_KILL_MS));
    }
    this.#held.removeAll();
    this.#lifetimes.forgetAll();
    this.#routes.forgetAll();
  }

  /** Adds the address without a probe, because no other node was given it. Its check finds a failure. */
  onResume(id: ResourceId): void {
    const place = placeIn(this.#ports.process.note(id) ?? "");
    this.#paused = this.#paused.filter(([other]) => other !== id);
    if (place !== null) this.#addAgain(id, place);
  }

  /** Returns false if the lease or the kernel does not allow the address. */
  #addAgain(id: ResourceId, place: AddressSpec): boolean {
    const { process: processes } = this.#ports;
    processes.renew(id);
    if (processes.refusal(id) !== null) return false;

    const failure = this.#lifetimes.add(id, place);
    processes.made(id);
    if (failure === null) this.#held.add(id, place, false);
    return failure === null;
  }

  onLost(listener: (id: ResourceId, why: string) => void): void {
    this.#held.onLost = (id, why) => {
      this.#removals.record(id, this.#ports.clock.now());
      // A check adds it again, because only the core knows whether the resource is to be left alone.
      if (this.#mayRestore(id)) this.#onSuspected(id);
      else listener(id, why);
    };
  }

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  #mayRestore(id: ResourceId): boolean {
    const { process: processes, address, clock } = this.#ports;
    const place = placeIn(processes.note(id) ?? "");
    return place !== null && address.link(place.interface) !== "missing" &&
      this.#lifetimes.isOwned(id) && this.#removals.mayUndo(id, clock.now());
  }

  /** Adds an address again that a network manager has removed; null if that counts as a failure. */
  #restore({ id, defined, isReadOnly }: Check, place: AddressSpec): ProcessHealth | null {
    const { clock } = this.#ports;
    if (this.#held.has(id)) this.#removals.record(id, clock.now());
    this.#held.remove(id);
    if (isReadOnly || !this.#mayRestore(id)) return null;
    // Ahead of the host's own address, it would become the source of the host's connections.
    if (defined?.kind === "ip" && "why" in this.#placeOf(defined)) {
      clock.timer(() => this.#onSuspected(id)).set(after(clock.now(), SUBNET_POLL_MS));
      return { state: "running" };
    }
    if (!this.#addAgain(id, place)) return null;
    return {
      state: "running",
      repair: `it was removed from "${place.interface}", and added again`,
    };
  }

  #take(spec: Starting<IpAction>, place: AddressSpec, done: Done): void {
    const { process: processes, address } = this.#ports;
    const { id } = spec;
    const action = { ...spec.action, prefix: place.prefix, interface: place.interface };
    const undo = [{ undo: "address", ...place }] as const;
    const note = printNote({ ...spec, action });
    holdFor(processes, { spec, undo, note }, (refused) => {
      if (refused !== null) return done(once(refused));
      // Check the lease and add the address synchronously, so that no other event is handled in
      // between.
      const late = processes.refusal(id);
      const why = late ?? this.#lifetimes.add(id, place);
      if (late === null) processes.made(id);
      if (why !== null) return undoHeld(processes, id, () => done(once(why)));
      const seen = address.look(place);
      if (seen !== true && seen.present !== null) return done(once(seen.why));
      this.#held.add(id, place, false);
      this.#claimRoute(spec, done);
    });
  }

  /**
   * If the provider fails, a move goes back to the host that still has the route. Any other start
   * goes on, because the route may point here already, and no other host would fare better.
   */
  #claimRoute(spec: Starting<IpAction>, done: Done): void {
    const { id, node, action: { address, provider } } = spec;
    if (provider === undefined) return done(null);
    this.#routes.claim({ id, node, address, provider }, spec.timeoutMs ?? 0, (why) => {
      if (spec.calledOff()) done(once(CALLED_OFF));
      else done(why !== null && spec.isMove ? { why, scope: "node" } : null);
    });
  }

  #placeOf({ address, interface: on, prefix }: IpAction): AddressSpec | Failure {
    const found = this.#ports.address.find(address);
    const whole = parseIp(address)?.length === 4 ? 32 : 128;
    if (on !== null) {
      const same = found?.interface === on ? found.prefix : whole;
      return { address, interface: on, prefix: prefix ?? same };
    }
    if (found !== null) return { address, ...found, prefix: prefix ?? found.prefix };
    const why = `no interface on this node is in the same subnet as ${address}; ` +
      'set the "interface" property';
    return { why, scope: "node" };
  }
}

/**
 * Extracts the IP address from `note`, the settings that were saved when the resource started; null
 * if they cannot be parsed.
 */
function placeIn(note: string): AddressSpec | null {
  const action = readNote(note)?.action;
  if (action?.kind !== "ip") return null;
  const { address, prefix, interface: on } = action;
  return prefix === null || on === null ? null : { address, prefix, interface: on };
}
