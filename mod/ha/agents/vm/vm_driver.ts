/**
 * Driver for resources of kind `vm`. A virtual machine belongs to the node whose directory contains
 * its definition. `qm` runs it if the host has that program; otherwise pentad runs QEMU itself.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { ProcessHealth } from "../../../host/ports.ts";
import type { ResourceId } from "../../../base/id.ts";
import type { Failure } from "../ocf/ocf.ts";
import type { VmAction } from "../action.ts";
import type {
  Done,
  GatedKind,
  KindDriver,
  MigrationDriver,
  MonitorSpec,
  Starting,
  StartSpec,
} from "../agent_driver.ts";
import type { Arrival, MigrationGround, MigrationTarget } from "../migration.ts";
import { QemuDriver } from "./qemu_driver.ts";
import { type MigrationPorts, QemuMigration } from "./qemu_migration.ts";
import { QemuStart } from "./qemu_start.ts";
import { QmDriver } from "./qm_driver.ts";
import { once } from "../agent_driver.ts";
import { ownershipFailure } from "./vm.ts";

export class VmDriver implements KindDriver<VmAction> {
  readonly migration: MigrationDriver<VmAction> = this;
  readonly gated: GatedKind<VmAction> = {
    listLinks: ({ action }) => ({ names: new RegExp(`^tap${action.vmid}i\\d+$`) }),
    // The definition may have changed since the start, and `qm` connects links without a gate.
    findExit: ({ action: { exit = "it gets its gate with its next start", by } }) =>
      by === "qm" ? "pentad does not serve this Proxmox VE host" : exit,
  };
  readonly #qemu: QemuDriver;
  readonly #migration: QemuMigration;
  readonly #qm: QmDriver;

  constructor(ports: MigrationPorts) {
    const start = new QemuStart(ports);
    this.#qemu = new QemuDriver(ports, start);
    this.#migration = new QemuMigration(ports, start);
    this.#qm = new QmDriver(ports.process);
  }

  start(spec: Starting<VmAction>, done: Done): void {
    const failure = ownershipFailure(spec.action, spec.node);
    if (failure !== null) return done(failure);
    this.#qm.look(spec, (state) => {
      // Run QEMU directly only if `qm` is not installed, never because `qm` fails to respond.
      if (state === null) this.#qemu.start(spec, done);
      else this.#qm.start(spec, done);
    });
  }

  /** Checks whether the virtual machine was started outside of pentad, without affecting it. */
  find(spec: Starting<VmAction>, done: Done): void {
    this.#qm.find(spec, done);
  }

  /** Creates a paused virtual machine to receive a live migration from the node `on.from`. */
  receive(
    spec: Starting<VmAction>,
    on: MigrationGround,
    done: (failure: Failure | null, arrival?: Arrival) => void,
  ): void {
    const failure = ownershipFailure(spec.action, on.from);
    if (failure !== null) return done(failure);
    this.#qm.look(spec, (state) => {
      if (state !== null) {
        return done(once("virtual machines on this node are managed by Proxmox VE (qm)"));
      }
      this.#migration.receive(spec, on, done);
    });
  }

  /**
   * Resumes a virtual machine that this node received by live migration. All its memory has
   * arrived, and it now belongs to this node.
   */
  resume(spec: Starting<VmAction>, done: Done): void {
    const failure = ownershipFailure(spec.action, spec.node);
    if (failure !== null) return done(failure);
    this.#migration.resume(spec, done);
  }

  handOver(
    ask: { readonly id: ResourceId; readonly live: number; readonly to: MigrationTarget },
    done: Done,
  ): void {
    this.#migration.handOver(ask, done);
  }

  callOff(id: ResourceId): void {
    this.#migration.callOff(id);
  }

  stop(spec: StartSpec<VmAction>, graceMs: Millis | null, done: Done): void {
    this.#of(spec.action).stop(spec, graceMs, done);
  }

  monitor(spec: MonitorSpec<VmAction>, done: (health: ProcessHealth) => void): void {
    this.#of(spec.action).monitor(spec, done);
  }

  #of({ by }: VmAction): KindDriver<VmAction> {
    return by === "qm" ? this.#qm : this.#qemu;
  }
}
