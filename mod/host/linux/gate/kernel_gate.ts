/** A gate in the kernel: its program, and the map with its deadline. @module */
import { after, type Instant, instant, type Millis, NEVER } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { describeRefusal } from "./attachment.ts";
import {
  closeDescriptor,
  createCell,
  describe,
  loadClassifier,
  mapCell,
  type MappedCell,
  openById,
  tryClassifier,
} from "./bpf.ts";
import { assembleGate, VERDICT } from "./program.ts";

const NAME = "pentad_gate";
const NEVER_NS = 2n ** 64n - 1n;
/** A new gate must be open if its deadline is this far ahead. */
const TRIAL_MS: Millis = 5000;

/** The numbers by which any process of root finds a gate. */
export interface GateIds {
  readonly program: number;
  readonly map: number;
}

export class KernelGate {
  /** The descriptor of its program. */
  readonly descriptor: number;
  readonly ids: GateIds;
  #cell: MappedCell | null;

  private constructor(descriptor: number, map: number, cell: MappedCell) {
    this.descriptor = descriptor;
    this.ids = { program: describe(descriptor, "program").id, map: describe(map, "map").id };
    this.#cell = cell;
  }

  /** Returns a closed gate that has been seen to work, or why there is none. */
  static create(): KernelGate | string {
    const map = createCell(NAME);
    const gate = KernelGate.#hold(map < 0 ? map : loadClassifier(NAME, assembleGate(map)), map);
    if (typeof gate === "number") return describeRefusal(-gate);

    const decide = (aheadMs: Millis) => {
      gate.deadline = after(boottime(), aheadMs);
      return tryClassifier(gate.descriptor);
    };
    if (decide(TRIAL_MS) === VERDICT.next && decide(0) === VERDICT.drop) return gate;
    gate.close();
    return "the gate does not follow the daemon's clock";
  }

  /** Returns null if the gate has gone with its last link. */
  static open(ids: GateIds): KernelGate | null {
    const map = openById("openMap", ids.map);
    // The IDs may be from before a reboot, if the run directory is on a disk.
    const isOwn = map >= 0 && describe(map, "map").name === NAME;
    const gate = KernelGate.#hold(isOwn ? openById("openProgram", ids.program) : -1, map);
    return typeof gate === "number" ? null : gate;
  }

  /** Takes over two descriptors, of which each may be a negative errno instead. */
  static #hold(program: number, map: number): KernelGate | number {
    const cell = program < 0 ? program : mapCell(map);
    const gate = typeof cell === "number" ? cell : new KernelGate(program, map, cell);
    closeDescriptor(map);
    if (typeof gate === "number") closeDescriptor(program);
    return gate;
  }

  /** It is rounded down to a millisecond. */
  get deadline(): Instant {
    const ns = this.#cell === null ? 0n : Atomics.load(this.#cell.value, 0);
    return ns === NEVER_NS ? NEVER : instant(Number(ns / 1_000_000n));
  }

  set deadline(until: Instant) {
    const ns = until === NEVER ? NEVER_NS : BigInt(Math.floor(until)) * 1_000_000n;
    if (this.#cell !== null) Atomics.store(this.#cell.value, 0, ns);
  }

  /** Lets go of the gate, which lasts as long as a link has it. */
  close(): void {
    if (this.#cell === null) return;
    this.#cell.unmap();
    this.#cell = null;
    closeDescriptor(this.descriptor);
  }
}
