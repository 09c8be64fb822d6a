/**
 * Progress of a renewal of the cluster key, as stored in a file of the replicated tree. Each node
 * acknowledges every stage in a file of its own in the same directory. Pure.
 *
 * `offer`: the next key is in the file; every node stores it and also accepts packets encrypted
 * with it. `use`: every node has the next key, and now encrypts with it. `done`: every node
 * encrypts with it, and forgets the old one. Until `done`, the file holds the next key, encrypted
 * with the old one.
 *
 * @module
 */
import { decodeText, encodeText, fromHex, toHex } from "../base/codec/bytes.ts";
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import { type KeyRing, keysOf } from "../base/cluster/key_ring.ts";
import { deriveKey, KEY_BYTES, NONCE_BYTES, open, seal, TAG_BYTES } from "../base/codec/seal.ts";
import { findStem } from "../base/stored/stored_file.ts";
import { TREE_FILES } from "../base/stored/tree_files.ts";

/**
 * The file that records the progress of a cluster key renewal. Only root can read it,
 * like everything below `priv`.
 */
export const KEY_FILE = findStem(TREE_FILES.clusterKey);
/**
 * Maximum size in bytes of the file that records a key renewal's progress; a longer file is
 * invalid.
 */
const NOTE_BYTES_MAX = 1024;
const SEALED_DIGITS = 2 * (NONCE_BYTES + KEY_BYTES + TAG_BYTES);
const ID_BYTES = 8;
const FORM = 1;

/** The stage that a renewal of the cluster key has reached. */
export type KeyStage = "offer" | "use" | "done";

/** The content of `priv/cluster-key`, which records the progress of a cluster key renewal. */
export interface KeyNote {
  readonly stage: KeyStage;
  /**
   * The {@link keyId} of the cluster key that is being introduced or, after the renewal, is in use.
   */
  readonly id: string;
  /** The nonce and the encrypted new cluster key in hex; empty once the renewal is `done`. */
  readonly sealed: string;
}

/** Returns the path of the file in which a node acknowledges each stage of a key renewal. */
export function ackFile(node: number): string {
  return `${KEY_FILE}.${node}`;
}

/** Returns the text with which a node acknowledges a stage of a key renewal. */
export function ackText({ id, stage }: KeyNote): string {
  return `${id} ${stage}\n`;
}

/** An identifier of a key that reveals nothing about it: 16 hex digits. */
export function keyId(key: Uint8Array): string {
  return toHex(deriveKey(key, "pentad key id").subarray(0, ID_BYTES));
}

/** Parses the key renewal file, `priv/cluster-key`; null if it is missing or invalid. */
export function readNote(data: Uint8Array | null): KeyNote | null {
  if (data === null || data.length > NOTE_BYTES_MAX) return null;
  try {
    const { form, stage, id, sealed } = JSON.parse(decodeText(data) ?? "") as Record<
      string,
      unknown
    >;
    if (form !== FORM || typeof id !== "string" || !/^[0-9a-f]{16}$/.test(id)) return null;
    if (stage === "done") return { stage, id, sealed: "" };
    if (stage !== "offer" && stage !== "use") return null;
    if (typeof sealed !== "string" || sealed.length !== SEALED_DIGITS) return null;
    return fromHex(sealed) === null ? null : { stage, id, sealed };
  } catch {
    return null;
  }
}

/** Serializes the content of the key renewal file, `priv/cluster-key`. */
export function printNote(note: KeyNote): Uint8Array {
  return encodeText(`${JSON.stringify({ form: FORM, ...note })}\n`);
}

/**
 * Returns the key file content that offers the key `next` to nodes whose current key is `now`.
 * `nonce` must be 12 bytes that have never been used before.
 */
export function offerOf(next: Uint8Array, now: Uint8Array, nonce: Uint8Array): KeyNote {
  const id = keyId(next);
  const sealed = seal({ key: wrapKey(now), nonce, clear: encodeText(id) }, next);
  return { stage: "offer", id, sealed: toHex(nonce) + toHex(sealed) };
}

/**
 * Returns the key file content for a completed renewal, after which the key with this ID is the
 * cluster's only key.
 */
export function doneNote(id: string): KeyNote {
  return { stage: "done", id, sealed: "" };
}

/**
 * Returns the key file content for the next stage of the renewal, to be written once every member
 * has acknowledged the current stage.
 */
export function noteAfter(note: KeyNote): KeyNote {
  return note.stage === "offer" ? { ...note, stage: "use" } : doneNote(note.id);
}

/**
 * Returns the names of the members that have not acknowledged this stage of the key renewal yet.
 */
export function waitingFor(
  note: KeyNote,
  spec: ClusterSpec,
  read: (path: string) => Uint8Array | null,
): readonly string[] {
  const said = (id: number) => decodeText(read(ackFile(id)) ?? new Uint8Array(0));
  return spec.members.filter(({ id }) => said(id) !== ackText(note)).map(({ name }) => name);
}

/**
 * Decrypts the new cluster key in a `KeyNote`; null if `under` is not the key that it was encrypted
 * with.
 */
function openNote({ id, sealed }: KeyNote, under: Uint8Array): Uint8Array | null {
  const bytes = fromHex(sealed);
  if (bytes === null || bytes.length < NONCE_BYTES) return null;
  const nonce = bytes.subarray(0, NONCE_BYTES);
  const key = wrapKey(under);
  const next = open({ key, nonce, clear: encodeText(id) }, bytes.subarray(NONCE_BYTES));
  return next !== null && next.length === KEY_BYTES && keyId(next) === id ? next : null;
}

/**
 * Returns the keys that a node should hold at this stage of the renewal, given its current keys in
 * `ring`. Returns null if the node neither has the new key nor can decrypt it, because it missed an
 * earlier renewal.
 */
export function ringFor(note: KeyNote, ring: KeyRing): KeyRing | null {
  const { id, stage } = note;
  const [first, second = null] = keysOf(ring);
  if (first === undefined) return null;
  // If this node already uses the new key, just drop the old one when the renewal is done.
  if (keyId(first) === id) return stage === "done" ? { clusterKey: first } : ring;
  const isNext = second !== null && keyId(second) === id;
  const [old, next] = isNext ? [first, second] : opened(note, ring);
  if (old === null || next === null) return null;
  if (stage === "offer") return { clusterKey: old, otherKey: next };
  if (stage === "use") return { clusterKey: next, otherKey: old };
  return { clusterKey: next };
}

function opened(
  note: KeyNote,
  ring: KeyRing,
): readonly [Uint8Array, Uint8Array] | readonly [null, null] {
  for (const old of keysOf(ring)) {
    const next = openNote(note, old);
    if (next !== null) return [old, next];
  }
  return [null, null];
}

function wrapKey(key: Uint8Array): Uint8Array {
  return deriveKey(key, "pentad key renewal");
}
