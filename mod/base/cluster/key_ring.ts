/** The cluster keys that a node holds. @module */
import { equalSecrets } from "../codec/seal.ts";

/** The cluster keys of a node: normally one, but two while the key is being renewed. */
export interface KeyRing {
  /** The key that this node encrypts with: 32 bytes. */
  readonly clusterKey: Uint8Array;
  /**
   * Another key that this node accepts: the next or the previous one. Absent or null if there is
   * none.
   */
  readonly otherKey?: Uint8Array | null;
}

/** The keys to try when decrypting, the more likely one first. */
export function keysOf({ clusterKey, otherKey = null }: KeyRing): readonly Uint8Array[] {
  return otherKey === null ? [clusterKey] : [clusterKey, otherKey];
}

/** True if both key rings have the same keys in the same roles. */
export function sameRing(a: KeyRing, b: KeyRing): boolean {
  const [mine, theirs] = [keysOf(a), keysOf(b)];
  return mine.length === theirs.length &&
    mine.every((key, at) => equalSecrets(key, theirs[at] ?? new Uint8Array(0)));
}
