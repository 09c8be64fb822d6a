/** The driver of the kinds `vm` and `ct` on a host where pentad serves Proxmox VE. @module */
import { type ResourceId, resourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { GuestAction } from "../../ha/agents/action.ts";
import {
  type Done,
  type DriverPorts,
  type GatedKind,
  type KindDriver,
  type MonitorSpec,
  NOT_FOUND,
  once,
  type Starting,
  type StopSpec,
  undoHeld,
} from "../../ha/agents/agent_driver.ts";
import { VmDisks } from "../../ha/agents/vm/replicated_disks.ts";
import { readSmallText } from "../../host/linux/fs/off_thread.ts";
import type { ProcessHealth } from "../../host/ports.ts";
import { PLUGIN_FILE } from "../host/paths.ts";
import { GATE_GUARD_NAME } from "../storage/gate_guard.ts";
import { GuestChecks } from "./checks.ts";
import { type GuestSpec, HostGuests, type ReadTree } from "./host_guests.ts";
import { killStep, standingStep } from "./kill_commands.ts";
import { GuestMigration, type MachineState } from "./migration.ts";
import { GuestPresence } from "./presence.ts";
import { GuestStart } from "./start.ts";
import { bringDown } from "./stop.ts";

export class GuestDriver implements KindDriver<GuestAction> {
  readonly host: HostGuests;
  readonly transfers: GuestMigration;
  readonly #disks: VmDisks;
  readonly #start: GuestStart;
  readonly #checks: GuestChecks;
  #onSuspected: (id: ResourceId) => void = () => {};
  #kills = 0;
  /** True once the installed plugin has been seen to attach gates. */
  #hasGateGuard = false;

  constructor(ports: DriverPorts, read: ReadTree) {
    const presence = new GuestPresence((vmid) => this.#onSuspected(resourceId(`vm:${vmid}`)));
    this.host = new HostGuests(ports, presence, read);
    this.#disks = new VmDisks(ports.process);
    this.#start = new GuestStart(this.host, this.#disks);
    this.#checks = new GuestChecks(this.host);
    this.transfers = new GuestMigration(ports, {
      start: (spec, done) => this.start(spec, done),
      killStep: (guest) => killStep(guest, ports.process.places.path),
      look: (spec, tell) => void this.#stateOf(spec).then(tell),
      isOwnedUnlocked: (spec) =>
        this.host.definitionOf(spec) !== null && this.host.lockOf(spec) === null,
      unhalt: (spec, done) => void this.host.askQemu(spec, "cont").then(done),
    });
    // A guest that is adopted is examined at once, and the answer would come too late for it.
    this.#lookForGateGuard();
  }

  readonly standingStep = (guests: readonly ResourceId[]) =>
    standingStep(guests, this.host.ports.process.places.path);

  readonly gated: GatedKind<GuestAction> = {
    listLinks: ({ action: { kind, vmid } }) => {
      this.#lookForGateGuard();
      const names = new RegExp(`^${kind === "vm" ? "tap" : "veth"}${vmid}i\\d+$`);
      return { names, areForeign: true };
    },
    findExit: () => this.#hasGateGuard ? null : "pentad's storage plugin is not installed yet",
  };

  start(spec: Starting<GuestAction>, done: Done): void {
    this.#checks.forget(spec.id);
    this.#start.start(spec).then((failure) => {
      // Without a cleanup record, the stop that follows a failed start does not reach this driver.
      if (this.host.ports.process.note(spec.id) === null) this.#disks.release(spec.id);
      done(failure);
    });
  }

  stop(spec: StopSpec<GuestAction>, graceMs: Millis | null, done: Done): void {
    if (this.transfers.hasOnlyTask(spec.id)) {
      return undoHeld(this.host.ports.process, spec.id, done);
    }
    const kills = this.#kills;
    bringDown(this.host, spec, { graceMs, isKilled: () => kills !== this.#kills }).then(() => {
      undoHeld(this.host.ports.process, spec.id, (failure) => {
        if (failure === null) this.#forget(spec);
        done(failure);
      });
    });
  }

  /** Leaves the guest running, but no longer under pentad's control. */
  release(spec: StopSpec<GuestAction>, done: Done): void {
    this.host.ports.process.free(spec.id);
    this.#forget(spec);
    queueMicrotask(() => done(null));
  }

  monitor(spec: MonitorSpec<GuestAction>, done: (health: ProcessHealth) => void): void {
    this.#checks.check(spec).then((health) => this.transfers.review(spec, health, done));
  }

  /** Checks whether the guest was started outside of pentad, without affecting it. */
  find(spec: Starting<GuestAction>, done: Done): void {
    this.host.presence.look(spec.action).then((presence) => {
      if (presence === "running") return done(null);
      done(once(presence === "unknown" ? "a file in /proc or /run cannot be read" : NOT_FOUND));
    });
  }

  onKilled(): void {
    this.#kills++;
  }

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  async #stateOf(spec: GuestSpec): Promise<MachineState> {
    const presence = await this.host.presence.look(spec.action);
    if (presence === "down" || presence === "crashed") return "down";
    const state = await this.host.runState(spec);
    return state === "paused" ? state : state === "postmigrate" ? "sent" : "other";
  }

  #lookForGateGuard(): void {
    if (this.#hasGateGuard) return;
    readSmallText(PLUGIN_FILE).then((text) => {
      this.#hasGateGuard = text?.includes(GATE_GUARD_NAME) === true;
    }, () => {});
  }

  #forget({ id, action }: GuestSpec): void {
    this.#disks.release(id);
    this.#checks.forget(id);
    this.host.presence.forget(action);
  }
}
