/**
 * Performs one call on a volume that can only be replaced as a whole, and only if no other node has
 * changed it since it was read: read, perform, swap; after a conflict, start again. It is a
 * generator, because access to a folder blocks and access to a bucket is asynchronous, and so that
 * tests can lose or delay any step.
 *
 * The ids of the newest changes are stored beside the volume. After a lost response the caller
 * reads again and checks whether its own id is there. So no change is made twice, and no completed
 * change is reported as failed.
 *
 * @module
 */
import { concat } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { bytes, decode, encode, list, struct, text } from "../../base/codec/schema.ts";
import type { DiskAnswer } from "../linux/disk/worker_messages.ts";
import type { DiskFailure } from "../ports.ts";
import type { RevisionMemory } from "./memory.ts";
import {
  EMPTY_VOLUME,
  parseVolume,
  perform,
  printVolume,
  SLOTS_FROM_BLOCK,
  type Volume,
  VOLUME_TEXT_MAX,
  type VolumeCall,
} from "./volume.ts";

type Result = DiskAnswer["result"];

/**
 * Number of change ids that are stored. After a lost response, a node can find out whether its
 * change was made as long as no more than this many changes followed.
 */
export const CHANGES_MAX = 64;
/** Maximum size of the stored data in bytes. */
export const COPY_BYTES_MAX = VOLUME_TEXT_MAX + CHANGES_MAX * 32 + 64;
/** Maximum number of attempts per call. */
const TRIES_MAX = 24;
/**
 * Maximum backoff after the first write conflict. The backoff is random, and its limit doubles with
 * each attempt, so that two colliding nodes do not collide again.
 */
const PAUSE_MS = 5;
const BUSY_PAUSE_MS = 200;
const DOUBLINGS_MAX = 6;

/** A request to the home: the folder or bucket in which the volume is stored. */
export type HomeStep =
  | { readonly step: "read" }
  | {
    readonly step: "swap";
    /**
     * The version of the stored data to replace, as reported by the `found` response; null if
     * nothing was stored yet.
     */
    readonly over: string | null;
    readonly revision: number;
    readonly bytes: Uint8Array;
  }
  | { readonly step: "pause"; readonly ms: number };

/** The folder's or bucket's response to a {@link HomeStep}. */
export type HomeAnswer =
  | { readonly answer: "found"; readonly bytes: Uint8Array; readonly version: string }
  | { readonly answer: "nothing" }
  /** The stored data has been replaced, or the pause is over. */
  | { readonly answer: "done" }
  /** Another node has replaced the stored data in the meantime. */
  | { readonly answer: "conflict" }
  /**
   * It is unknown whether the step was carried out. `busy` is true if the server asked for fewer
   * requests.
   */
  | { readonly answer: "lost"; readonly busy: boolean; readonly detail: string }
  | { readonly answer: "failed"; readonly failure: DiskFailure };

/** Identifies the caller and this call. */
export interface Caller {
  /** Identifies the client that registers with the witness: 16 hex digits. */
  readonly nexus: string;
  /** Identifies this call: 16 random hex digits. */
  readonly change: string;
  /** The kind of storage, for display; for example `a folder`. */
  readonly model: string;
  /** The path of the folder or bucket, for display; for example `/mnt/nas/pentad-…`. */
  readonly place: string;
  readonly sight: Sight;
  /** Returns a random number from 0 (inclusive) to 1 (exclusive). */
  readonly fraction: () => number;
}

/**
 * Stores the highest revision so that it survives the process. Without `note`, every revision is
 * saved with `save`.
 */
export type SightMemory = RevisionMemory & {
  /** Like `save`, but without waiting for the disk, so a power loss may undo it. */
  note?(revision: number): void;
};

/**
 * The highest revision of a volume that this node has seen. It is used to detect that the witness
 * was restored from a backup. Every revision is remembered, even if only a node's pulse changed,
 * because the backup may predate a tie-break that another node won without this node's knowledge.
 * The revision is stored durably only if something changed that a tie-break depends on.
 */
export class Sight {
  readonly #memory: SightMemory;
  #highest: number | null = null;
  #lasting: number | null = null;

  constructor(memory: SightMemory) {
    this.#memory = memory;
  }

  /** The highest revision seen. */
  get highest(): number {
    return this.#highest ??= this.#memory.load();
  }

  /**
   * Records that this node has seen a volume, whose revision must not be lower than
   * {@link highest}.
   */
  see(volume: Volume): void {
    if (volume.revision <= this.highest) return;
    const blocks = [...volume.blocks].filter(([number]) => number < SLOTS_FROM_BLOCK);
    const lasting = crc32(printVolume({ ...volume, revision: 0, blocks: new Map(blocks) }));
    const same = lasting === this.#lasting && this.#memory.note !== undefined;
    if (same) this.#memory.note?.(volume.revision);
    else this.#memory.save(volume.revision);
    this.#highest = volume.revision;
    this.#lasting = lasting;
  }
}

/** The data as stored in the folder or bucket. */
interface Copy {
  readonly volume: Volume;
  /** The ids of the latest changes, the newest first. */
  readonly changes: readonly string[];
}

/** Carries out one call on the volume and returns its result. */
export function* callVolume(
  call: VolumeCall,
  caller: Caller,
): Generator<HomeStep, Result, HomeAnswer> {
  /** The revision that our write tried to replace; null unless that write's outcome is unknown. */
  let tried: number | null = null;
  let why = "Other nodes changed the witness during each attempt";
  for (let round = 0; round < TRIES_MAX; round++) {
    const found = yield { step: "read" };
    if (found.answer === "failed") return failed(found.failure);
    if (found.answer !== "lost") {
      const copy = recognize(found, caller);
      if ("failure" in copy) return failed(copy);
      const { revision } = copy.volume;
      if (copy.changes.includes(caller.change)) return { kind: "done" };
      if (tried !== null && revision > tried + CHANGES_MAX) {
        why = "The response to a write was lost, and later changes make it impossible to tell " +
          "whether it took effect";
        break;
      }
      // The newer revision does not list our change, so the change did not take effect. It never
      // will, because the revision that it was meant to replace is gone.
      if (tried !== null && revision > tried) tried = null;
      const { volume, result } = change(copy.volume, call, caller);
      if (volume === copy.volume) return placed(result, caller);
      const changes = [caller.change, ...copy.changes].slice(0, CHANGES_MAX);
      const bytes = printCopy({ volume, changes });
      // Refuse to store data that no node could read, because that would disable the witness for
      // all nodes.
      if (parseCopy(bytes) === null) return failed(UNREADABLE);
      const over = found.answer === "found" ? found.version : null;
      const swapped: HomeAnswer = yield { step: "swap", over, revision: volume.revision, bytes };
      if (swapped.answer === "failed") return failed(swapped.failure);
      if (swapped.answer === "done") {
        caller.sight.see(volume);
        return result;
      }
      tried = revision;
      if (swapped.answer === "lost") why = swapped.detail;
      yield pause(round, swapped, caller);
    } else {
      why = found.detail;
      yield pause(round, found, caller);
    }
  }
  // If the response to a write was lost, our change may have taken effect, or may still do so.
  return failed({ failure: tried === null ? "io" : "hung", detail: why });
}

/**
 * Applies a call to the volume. A `drain` call only increments the revision. Each write is
 * conditional on the revision that it read, so writes that are still in flight can then no longer
 * take effect.
 */
function change(
  volume: Volume,
  call: VolumeCall,
  caller: Caller,
): { readonly volume: Volume; readonly result: Result } {
  if (call.kind !== "drain") return perform(volume, call, caller);
  return { volume: { ...volume, revision: volume.revision + 1 }, result: { kind: "done" } };
}

function recognize(found: HomeAnswer, { sight, place }: Caller): Copy | DiskFailure {
  const copy = found.answer === "found" ? parseCopy(found.bytes) : NOTHING;
  if (copy === null) return { failure: "io", detail: `The data in ${place} is damaged` };
  const { revision } = copy.volume;
  const seen = sight.highest;
  if (revision < seen) {
    const what = revision === 0
      ? "is empty"
      : `was restored from an older copy (revision ${revision})`;
    const detail = `The witness at ${place} ${what}, but this node last saw revision ${seen}. ` +
      "Mount the correct directory, or set the witness again";
    return { failure: "differs", detail };
  }
  sight.see(copy.volume);
  return copy;
}

function pause(round: number, { answer, ...more }: HomeAnswer, { fraction }: Caller): HomeStep {
  const busy = answer === "lost" && "busy" in more && more.busy;
  const most = (busy ? BUSY_PAUSE_MS : PAUSE_MS) * 2 ** Math.min(round, DOUBLINGS_MAX);
  return { step: "pause", ms: Math.ceil(most * (busy ? 0.5 + fraction() / 2 : fraction())) };
}

function placed(result: Result, { place }: Caller): Result {
  return result.kind === "report" ? { ...result, paths: [place] } : result;
}

function failed({ failure, detail }: DiskFailure): Result {
  return { kind: "failed", failure, detail };
}

const UNREADABLE: DiskFailure = {
  failure: "io",
  detail: "The data is malformed, or too large for the witness",
};
const NOTHING: Copy = { volume: EMPTY_VOLUME, changes: [] };
const FORM = "pentad.shared-volume/1";
const COPY = struct({
  form: text(32),
  changes: list(text(16), CHANGES_MAX),
  volume: bytes(VOLUME_TEXT_MAX),
});
const SUM_BYTES = 4;

/** Encodes the volume and the ids of its latest changes for storage, with a checksum at the end. */
export function printCopy({ volume, changes }: Copy): Uint8Array {
  const body = encode(COPY, { form: FORM, changes: [...changes], volume: printVolume(volume) });
  const sum = new Uint8Array(SUM_BYTES);
  new DataView(sum.buffer).setUint32(0, crc32(body));
  return concat(body, sum);
}

/** Decodes the output of {@link printCopy}; null for anything else. */
export function parseCopy(all: Uint8Array): Copy | null {
  if (all.length < SUM_BYTES || all.length > COPY_BYTES_MAX) return null;
  const body = all.subarray(0, all.length - SUM_BYTES);
  const sum = new DataView(all.buffer, all.byteOffset + body.length).getUint32(0);
  const value = sum === crc32(body) ? decode(COPY, body) : null;
  if (value === null || value.form !== FORM) return null;
  const volume = parseVolume(value.volume);
  return volume === null ? null : { volume, changes: value.changes };
}
