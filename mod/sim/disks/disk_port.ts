/** Shared disks as the daemon on one host sees them. @module */
import { equalBytes } from "../../base/codec/bytes.ts";
import type {
  Disk,
  DiskFailure,
  DiskPort,
  DiskReport,
  OpenHow,
  PreemptRequest,
  ReservationCommand,
  ReservationState,
  ReservationType,
} from "../../host/ports.ts";
import { type SimDisks, transferFault } from "./disk.ts";
import { DiskOpening } from "./disk_opening.ts";
import type { Incarnation } from "../host/incarnation.ts";
import { draw } from "../options.ts";

type Done = (failure: DiskFailure | null) => void;

/** Gives one daemon process access to the shared disks. */
export class SimDiskPort implements DiskPort {
  readonly #disks: SimDisks;
  readonly #host: number;
  readonly #incarnation: Incarnation;

  constructor(disks: SimDisks, host: number, incarnation: Incarnation) {
    this.#disks = disks;
    this.#host = host;
    this.#incarnation = incarnation;
  }

  open(path: string, done: (result: Disk | DiskFailure) => void, how?: OpenHow): void {
    if (!this.#incarnation.act()) return;
    const disk = this.#disks.disk(path);
    const { world, prng } = this.#disks;
    const delay = draw(prng, world.options.diskCallMs);
    if (disk === null) {
      const failure: DiskFailure = { failure: "absent", detail: `There is no disk "${path}"` };
      world.after(delay, () => this.#incarnation.deliver(() => done(failure)));
      return;
    }
    const opening = new DiskOpening(this.#disks, {
      host: this.#host,
      disk,
      incarnation: this.#incarnation,
    });
    this.#incarnation.onEnd(() => opening.orphan());
    // The daemon sets `acceptsRollback` while the witness has no vote. The host then accepts the
    // witness's current content, even if it was restored from an older backup.
    if (how?.acceptsRollback === true) disk.isCurrent(this.#host, true);
    opening.call({
      execute: () => () => done(new OpenDisk(opening)),
      fail: (failure) => {
        opening.close();
        done(failure);
      },
    });
  }
}

class OpenDisk implements Disk {
  readonly kind: "file" | "witness";
  readonly sizeBytes: number;
  readonly idleMs?: number;
  readonly #opening: DiskOpening;

  constructor(opening: DiskOpening) {
    this.#opening = opening;
    this.sizeBytes = opening.disk.sizeBytes;
    const { idleMs } = opening.disk;
    this.kind = idleMs === null ? "file" : "witness";
    if (idleMs !== null) this.idleMs = idleMs;
  }

  read(offset: number, length: number, done: (result: Uint8Array | DiskFailure) => void): void {
    const { disk, nexus } = this.#opening;
    const fault = transferFault(offset, length, disk.sizeBytes);
    this.#call({
      execute: () => {
        const allowed = disk.reservations.allows(nexus, "read");
        const { host } = this.#opening;
        const result = fault ?? (allowed ? disk.readBy(host, offset, length) : RESERVED);
        return () => done(result);
      },
      fail: done,
    });
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    const { disk, nexus } = this.#opening;
    const fault = transferFault(offset, bytes.length, disk.sizeBytes);
    // Copy the bytes, because the caller may reuse its buffer.
    const own = bytes.slice();
    const execute = () => {
      const allowed = disk.reservations.allows(nexus, "write") || this.#opening.lingers;
      const failure = fault ?? (disk.isFull ? FULL : allowed ? null : RESERVED);
      if (failure === null) disk.take(offset, own);
      return () => done(failure);
    };
    const call = { execute, fail: done };
    this.#call(fault === null ? { ...call, write: { offset, bytes: own } } : call);
  }

  compareAndWrite(
    ask: { readonly offset: number; readonly expect: Uint8Array; readonly bytes: Uint8Array },
    done: Done,
  ): void {
    const { disk, nexus } = this.#opening;
    const { offset } = ask;
    const [expect, own] = [ask.expect.slice(), ask.bytes.slice()];
    const fault = expect.length === own.length
      ? transferFault(offset, own.length, disk.sizeBytes)
      : UNEQUAL;
    this.#call({
      execute: () => {
        const allowed = disk.reservations.allows(nexus, "write") || this.#opening.lingers;
        const failure = fault ?? (disk.isFull ? FULL : allowed ? null : RESERVED);
        if (failure !== null) return () => done(failure);
        if (!equalBytes(disk.read(offset, own.length), expect)) return () => done(DIFFERS);
        disk.take(offset, own);
        return () => done(null);
      },
      fail: done,
    });
  }

  register(key: string, done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(() => disk.reservations.register(nexus, key), done);
  }

  replace(ask: { readonly old: string; readonly key: string }, done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(() => disk.reservations.replace(nexus, ask), done);
  }

  unregister(key: string, done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(() => disk.reservations.unregister(nexus, key), done);
  }

  reserve(key: string, type: ReservationType, done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(() => disk.reservations.reserve(nexus, key, type), done);
  }

  preempt(ask: PreemptRequest, done: Done): void {
    const { nexus } = this.#opening;
    this.#reservation(() => this.#opening.preempt(nexus, ask), done);
  }

  readReservations(done: (result: ReservationState | DiskFailure) => void): void {
    const { disk } = this.#opening;
    this.#call({
      execute: () => {
        const state = disk.reservations.report();
        return () => done(state);
      },
      fail: done,
    });
  }

  command(command: ReservationCommand, done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(
      () =>
        command.kind === "preempt"
          ? this.#opening.preempt(nexus, command)
          : disk.reservations.command(nexus, command),
      done,
    );
  }

  inspect(done: (result: DiskReport | DiskFailure) => void): void {
    const { disk } = this.#opening;
    this.#call({
      execute: () => {
        const report: DiskReport = {
          name: disk.path,
          model: "simulated",
          through: "file",
          paths: [disk.path],
          state: disk.reservations.report(),
          capabilities: CAPABILITIES,
          registrations: disk.reservations.registrations(),
          compareBlocks: 0,
          raw: { keys: null, reservation: null, capabilities: null, fullStatus: null },
        };
        return () => done(report);
      },
      fail: done,
    });
  }

  tryWrite(done: Done): void {
    const { disk, nexus } = this.#opening;
    this.#reservation(() => disk.reservations.allows(nexus, "write") ? null : RESERVED, done);
  }

  close(): void {
    if (this.#opening.incarnation.alive) this.#opening.close();
  }

  #reservation(command: () => DiskFailure | null, done: Done): void {
    const { disk } = this.#opening;
    this.#call({
      execute: () => {
        const failure = disk.isFull ? FULL : command();
        disk.revision += 1;
        return () => done(failure);
      },
      fail: done,
    });
  }

  #call(call: Parameters<DiskOpening["call"]>[0]): void {
    if (this.#opening.incarnation.act()) this.#opening.call(call);
  }
}

const FULL: DiskFailure = { failure: "io", detail: "No space left on the witness" };
const UNEQUAL: DiskFailure = {
  failure: "io",
  detail: "Cannot compare buffers of different lengths",
};
const DIFFERS: DiskFailure = {
  failure: "differs",
  detail: "The blocks do not contain the expected data",
};
const CAPABILITIES: DiskReport["capabilities"] = {
  ...{ allTargetPorts: false, initiatorPorts: false, persist: true, persistActive: true },
  types: [1, 3, 5, 6],
};
const RESERVED: DiskFailure = { failure: "conflict", detail: "The disk is reserved" };
