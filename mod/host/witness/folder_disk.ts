/**
 * Emulates a small disk with SCSI reservations in a shared folder. Runs in the helper process that
 * performs a disk's I/O.
 *
 * @module
 */
import { toHex } from "../../base/codec/bytes.ts";
import { type Mount, mountBelow, readMounts } from "../linux/fuse/mountinfo.ts";
import { complete, type DiskResult, failureOf } from "../linux/disk/framed_disk.ts";
import type { CompareAndWrite, WorkerDisk } from "../linux/disk/worker_disk.ts";
import type { DiskFailure, DiskReport, ReservationCommand, ReservationState } from "../ports.ts";
import { folderFailure, FolderHome } from "./folder_home.ts";
import {
  type Caller,
  callVolume,
  type HomeAnswer,
  Sight,
  type SightMemory,
} from "./shared_volume.ts";
import { VOLUME_BYTES, type VolumeCall } from "./volume.ts";

/**
 * The name of a witness folder: the cluster's id, and a suffix that distinguishes it from earlier
 * ones. Other folders are refused, so that a wrong path cannot become a witness.
 */
const NAME = /\/pentad-[0-9a-f]{32}(-[0-9a-z]{1,16})?$/;

/** True for the path of a folder that is a witness or may become one. */
export function isWitnessFolder(path: string): boolean {
  return NAME.test(path);
}

/** The options for opening a witness folder. */
export interface FolderDiskParts {
  /** Identifies this open handle: 16 random hex digits. */
  readonly nexus: string;
  readonly memory: SightMemory;
}

/**
 * An open witness folder. Each open handle counts as a separate initiator (nexus). All calls block.
 */
export class FolderDisk implements WorkerDisk {
  readonly kind = "witness";
  readonly sizeBytes = VOLUME_BYTES;
  readonly #home: FolderHome;
  readonly #caller: Omit<Caller, "change">;

  private constructor(path: string, { nexus, memory }: FolderDiskParts) {
    this.#home = new FolderHome(path);
    const sight = new Sight(memory);
    this.#caller = { nexus, sight, place: path, model: "a folder", fraction: Math.random };
  }

  /** Opens a folder. Only its parent must exist: the first change creates the folder itself. */
  static open(path: string, parts: FolderDiskParts): FolderDisk | DiskFailure {
    const refused = placeFault(path);
    if (refused !== null) return refused;
    const disk = new FolderDisk(path, parts);
    const state = disk.readReservations();
    return "failure" in state ? state : disk;
  }

  read(offset: number, length: number): Uint8Array | DiskFailure {
    const result = this.#call({ kind: "read", offset, length });
    return result.kind === "bytes" ? result.bytes : failureOf(result);
  }

  write(offset: number, bytes: Uint8Array): DiskFailure | null {
    return this.#plain({ kind: "write", offset, bytes });
  }

  compareAndWrite(ask: CompareAndWrite): DiskFailure | null {
    return this.#plain({ kind: "exchange", ...ask });
  }

  drain(): DiskFailure | null {
    return this.#plain({ kind: "drain" });
  }

  command(command: ReservationCommand): DiskFailure | null {
    return this.#plain({ kind: "command", command: complete(command) });
  }

  readReservations(): ReservationState | DiskFailure {
    const result = this.#call({ kind: "reservations" });
    return result.kind === "reservations" ? result : failureOf(result);
  }

  inspect(): DiskReport | DiskFailure {
    const result = this.#call({ kind: "inspect" });
    return result.kind === "report" ? result : failureOf(result);
  }

  tryWrite(): DiskFailure | null {
    return this.#plain({ kind: "tryWrite" });
  }

  close(): void {}

  #plain(call: VolumeCall): DiskFailure | null {
    const result = this.#call(call);
    return result.kind === "done" ? null : failureOf(result);
  }

  #call(call: VolumeCall): DiskResult {
    const change = toHex(crypto.getRandomValues(new Uint8Array(8)));
    const steps = callVolume(call, { ...this.#caller, change });
    try {
      let answer: HomeAnswer = { answer: "done" };
      for (;;) {
        const { done, value } = steps.next(answer);
        if (done) return value;
        if (value.step !== "pause") answer = this.#home.perform(value);
        else answer = pause(value.ms);
      }
    } catch (error) {
      // `FolderHome` returns its failures instead of throwing them, so an exception here means that
      // the witness's highest known revision could not be saved locally (`SightMemory`).
      const detail = `Cannot store the last known state of "${this.#caller.place}": ${
        String(error)
      }`;
      return { kind: "failed", failure: "io", detail };
    }
  }
}

function pause(ms: number): HomeAnswer {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  return { answer: "done" };
}

/**
 * Explains why a witness folder cannot be at this path, regardless of its contents; null if the
 * path is allowed.
 */
function placeFault(path: string): DiskFailure | null {
  const around = path.slice(0, path.lastIndexOf("/")) || "/";
  try {
    const real = Deno.realPathSync(around);
    if (!isOwnMount(readMounts(), real)) return null;
    const detail =
      `"${path}" is in the cluster's replicated tree, which itself depends on the witness`;
    return { failure: "unsupported", detail };
  } catch (error) {
    return folderFailure(error, around);
  }
}

/** True for paths below /etc/pve, whatever is mounted there, and below any pentad mount. */
export function isOwnMount(mounts: readonly Mount[], path: string): boolean {
  return `${path}/`.startsWith("/etc/pve/") || mountBelow(mounts, path)?.type === "fuse.pentad";
}
