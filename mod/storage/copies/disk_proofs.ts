/**
 * Checks that this node's copy of a replicated disk holds the data that the record expects. Pure.
 *
 * DRBD begins a new data generation whenever one copy continues without the other, and keeps the
 * UUIDs of the last few in the copy's metadata. The record names the newest generation that each
 * copy has reached, so a copy that does not know this UUID has been rolled back.
 *
 * A copy can be exchanged only while it is detached. So its metadata is read in the background, and
 * an answer to DRBD needs only what is already in memory.
 *
 * @module
 */
import { type CopyFlaw, isUuid, withFlaw, without } from "../../base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import type { CopyNode, ProofStep } from "./copy_node.ts";
import { isAttached } from "./disk_states.ts";
import type { DrbdStates } from "./drbd_states.ts";
import { CopySeals } from "./seals.ts";

/** DRBD reports that it continues alone a moment before it begins the new generation. */
const SETTLE_MS = 500;

/** What DRBD's metadata says about a copy. */
export interface CopyMetadata {
  /** The UUIDs of the generations that the copy has been through, starting with its present one. */
  readonly generations: readonly [string, ...string[]];
  /** False if the copy is new, or half synchronized. */
  readonly isWhole: boolean;
}

/** The metadata of a copy, and what the node knew just before it was read. */
interface Sample extends CopyMetadata {
  readonly version: number;
  readonly events: number;
  readonly detachments: number;
  readonly at: number;
  /** True if nothing had happened since the previous sample. */
  readonly isSettled: boolean;
}

/** Parses the output of `drbdsetup get-gi`: four UUIDs, then flags; null if it is anything else. */
export function parseMetadata(output: string): CopyMetadata | null {
  const fields = output.trim().toLowerCase().split(":");
  const uuids = fields.slice(0, 4);
  const consistent = fields[4];
  if (!uuids.every(isUuid) || (consistent !== "0" && consistent !== "1")) return null;
  // The lowest bit only tells whether the node was the primary.
  const [present = "", ...earlier] = uuids.map((uuid) =>
    (BigInt(`0x${uuid}`) & ~1n).toString(16).padStart(uuid.length, "0")
  );
  return { generations: [present, ...earlier], isWhole: consistent === "1" };
}

/** Returns what is wrong with the copy on `self`; null if it has all that the record expects. */
export function flawOf(disk: ReplicatedDisk, self: string, copy: CopyMetadata): CopyFlaw | null {
  if (!copy.isWhole) return "incomplete";
  const expected = generationOf(disk, self);
  return expected === undefined || copy.generations.includes(expected) ? null : "rolled-back";
}

/** A copy that has just become current has no entry yet, but has everything that its source had. */
function generationOf(
  { generations, current }: ReplicatedDisk,
  self: string,
): string | undefined {
  const source = current.includes(self) ? current.find((node) => node !== self) : undefined;
  return generations[self] ?? (source === undefined ? undefined : generations[source]);
}

/** Returns the record, corrected by what the copy on `self` really holds; null if it is right. */
export function withMetadata(
  disk: ReplicatedDisk,
  copy: CopyMetadata,
  { self, own, isReached, now }: {
    readonly self: string;
    readonly own: string;
    readonly isReached: boolean;
    readonly now: number;
  },
): ReplicatedDisk | null {
  const flaw = flawOf(disk, self, copy);
  const isCurrent = disk.current.includes(self);
  // A copy is marked as incomplete before DRBD begins to overwrite it, and it gets other UUIDs on
  // the way. While that may be going on, only its source knows when it is whole again.
  const mayBeTarget = isReached && !isCurrent && disk.current.length > 0;
  if (flaw !== (disk.flaws[self] ?? null) && (!mayBeTarget || flaw === "incomplete")) {
    if (flaw === null) return { ...disk, flaws: without(disk.flaws, self) };
    return withFlaw(disk, { node: self, flaw, now });
  }
  // After `disk use`, this copy is promoted by force. DRBD 8.4 then begins two generations at once,
  // and forgets the present one.
  if (own === "Outdated" && disk.rejected.length > 0) return null;
  const [present] = copy.generations;
  if (!isCurrent || disk.generations[self] === present) return null;
  return { ...disk, generations: { ...disk.generations, [self]: present } };
}

export class CopyProofs {
  readonly #node: CopyNode;
  readonly #states: DrbdStates;
  readonly #samples = new Map<string, Sample>();
  readonly seals: CopySeals;

  constructor(node: CopyNode, states: DrbdStates) {
    this.#node = node;
    this.#states = states;
    this.seals = new CopySeals(node, states);
  }

  /** True if this node's copy is known to hold what the record expects of it. */
  isProven(name: string, disk: ReplicatedDisk): boolean {
    const { self } = this.#node;
    if (disk.isNew) return true;
    if (this.#states.of(name)?.own === "Inconsistent") return false;
    if (this.seals.hasEarlierBoot(disk)) return false;
    if (generationOf(disk, self) === undefined) return true;
    const sample = this.#samples.get(name);
    return sample?.detachments === this.#states.countsOf(name).detachments &&
      flawOf(disk, self, sample) === null;
  }

  /** Reads the metadata of this node's copy if it may have changed, and corrects the record. */
  *check(name: string): Generator<ProofStep, void, boolean> {
    const { self } = this.#node;
    // The record comes first. Metadata that is older than the record would look rolled back.
    const { disk, version } = this.#node.read(name);
    const { minor = null, own = "", isReached = false } = this.#states.of(name) ?? {};
    if (disk === null || disk.isNew || minor === null || !isAttached(own)) return;
    if (disk.rejected.includes(self) || disk.overwritten.includes(self)) return;
    const { events, attachments } = this.#states.countsOf(name);
    const sample = yield* this.#sample(name, { minor, version });
    if (sample === null || this.#states.countsOf(name).events !== events) return;
    const now = this.#node.now();
    const corrected = withMetadata(disk, sample, { self, own, isReached, now });
    const entered = this.seals.enterAttachment(name, corrected ?? disk, sample.isWhole);
    const next = entered ?? corrected;
    if (next === null) return;
    const reason = reasonOf(next, self, entered !== null);
    const isStored = yield { step: "change", name, change: { version, disk: next, reason } };
    if (isStored) this.seals.noteRecorded(name, attachments);
  }

  *#sample(
    name: string,
    { minor, version }: { readonly minor: number; readonly version: number },
  ): Generator<ProofStep, Sample | null, boolean> {
    const { events, detachments } = this.#states.countsOf(name);
    const at = this.#node.now();
    const known = this.#samples.get(name);
    const isFresh = known?.events === events && known.version === version;
    if (isFresh && (known.isSettled || Math.abs(at - known.at) < SETTLE_MS)) return known;
    let output = "";
    yield { step: "inspect", name, minor, take: (text) => output = text };
    const metadata = parseMetadata(output);
    if (metadata === null) return null;
    const sample = { ...metadata, version, events, detachments, at, isSettled: isFresh };
    this.#samples.set(name, sample);
    return sample;
  }
}

function reasonOf({ flaws }: ReplicatedDisk, self: string, hasReturned: boolean): string {
  if (flaws[self] === "incomplete") return `the copy on ${self} is incomplete`;
  if (flaws[self] === "rolled-back") return `the copy on ${self} is older than it was`;
  return hasReturned ? `the copy on ${self} is attached` : `the copy on ${self} was checked`;
}
