/**
 * A node's last words are an encrypted copy of its most recent events that indicate a problem. The
 * storage core writes them to the shared disks or the witness when the lease is about to expire.
 * This module also records the last words of other nodes and, after a restart, the node's own: if
 * its disk had failed, those events are missing from its record.
 *
 * @module
 */
import { type KeyRing, keysOf } from "../../base/cluster/key_ring.ts";
import { concat } from "../../base/codec/bytes.ts";
import { deriveKey, NONCE_BYTES, open, seal, TAG_BYTES } from "../../base/codec/seal.ts";
import type { Member } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import { DISTRESS_BYTES_MAX } from "../../storage/mod.ts";
import type { Fact, Request } from "../../streams.ts";
import type { PastEvent } from "../../node/view.ts";
import type { PastEvents, PastEventsRequest } from "../../api/node/running_node.ts";
import type { SharedTrouble } from "./shared_trouble.ts";

const WORDS_BYTES_MAX = DISTRESS_BYTES_MAX - NONCE_BYTES - TAG_BYTES;
/**
 * Maximum number of recorded events to search when checking which of this node's last words (its
 * final events, saved on a shared disk) are already known.
 */
const OWN_EVENTS_MAX = 1000;
/**
 * Another node's last words are found in the middle of a takeover. Recording them starts a Worker,
 * which waits this long so that it does not compete with the services that are starting.
 */
const LAST_WORDS_WAIT_MS = 2000;
const CLEAR = new Uint8Array(0);

/**
 * Returns the keys that may decrypt a node's last words (its final problem events), the most likely
 * one first.
 */
function wordsKeys(ring: KeyRing): readonly Uint8Array[] {
  return keysOf(ring).map((key) => deriveKey(key, "pentad last words"));
}

/**
 * What is needed to write and read last words: the final problem events that a node saves on a
 * shared disk or witness.
 */
export interface LastWordsParts {
  readonly trouble: SharedTrouble;
  readonly keys: KeyRing;
  readonly self: NodeId;
  readonly memberOf: (node: NodeId) => Member | undefined;
  readonly request: (request: Request) => void;
  readonly random: (length: number) => Uint8Array;
  /** Reads past events from this node's event record. */
  readonly past: (ask: PastEventsRequest) => Promise<PastEvents>;
  readonly pause: (ms: Millis) => Promise<void>;
}

/**
 * Passes this node's last words (its latest problem events) to the storage core, and records the
 * last words that the core finds on a shared disk or witness.
 */
export class LastWords {
  readonly #parts: LastWordsParts;
  #keys: readonly Uint8Array[];
  #isDue = false;

  constructor(parts: LastWordsParts) {
    this.#parts = parts;
    this.#keys = wordsKeys(parts.keys);
    parts.trouble.onNews(() => this.renew());
  }

  /**
   * Passes this node's latest problem events (its last words) to the storage core, which writes
   * them to the shared disks or the witness if the lease is about to expire. Must be called once
   * the node is ready, and then after each such event. Events that arrive together are passed in
   * one batch.
   */
  renew(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => {
      this.#isDue = false;
      const { trouble, request, random } = this.#parts;
      const news = trouble.newest(WORDS_BYTES_MAX);
      const [key] = this.#keys;
      const isEmpty = news === null || key === undefined;
      const words = isEmpty ? CLEAR : sealed(news, key, random(NONCE_BYTES));
      request({ request: "storage.distress", words });
    });
  }

  onFact(fact: Fact): void {
    if (fact.fact === "join.keys") this.#keys = wordsKeys(fact.keys);
    if (fact.fact !== "storage.distress") return;
    const { self, memberOf, trouble, past, pause } = this.#parts;
    const member = memberOf(fact.node);
    const words = opened(fact.words, this.#keys);
    if (member === undefined || words === null) return;
    const range = trouble.spanOf(words);
    if (range === null) return;
    const ask = { ...range, below: Number.MAX_SAFE_INTEGER, limit: OWN_EVENTS_MAX };
    const isOfMember = ({ node }: PastEvent) =>
      node === member.name || (node === null && member.id === self);
    pause(LAST_WORDS_WAIT_MS).then(() => past(ask)).then(({ events }) => {
      const known = events.filter(isOfMember);
      trouble.onLastWords({ member, words, place: fact.place, known });
    }, () => {
      // The event record cannot be read at the moment; other parts of the daemon report that.
    });
  }
}

/**
 * Encrypts a node's last words (its final problem events), because the disk or witness that stores
 * them may belong to a third party.
 */
function sealed(words: Uint8Array, key: Uint8Array, nonce: Uint8Array): Uint8Array {
  return concat(nonce, seal({ key, nonce, clear: CLEAR }, words));
}

/**
 * Decrypts a node's last words (its final problem events); null if they are damaged, or not from
 * this cluster.
 */
function opened(all: Uint8Array, keys: readonly Uint8Array[]): Uint8Array | null {
  const nonce = all.subarray(0, NONCE_BYTES);
  if (nonce.length < NONCE_BYTES) return null;
  for (const key of keys) {
    const words = open({ key, nonce, clear: CLEAR }, all.subarray(NONCE_BYTES));
    if (words !== null) return words;
  }
  return null;
}
