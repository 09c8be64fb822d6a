/**
 * This node's part in a renewal of the cluster key: it reads the current stage, stores the keys
 * that the stage requires, and only then acknowledges it. The node on which the renewal was started
 * begins the next stage once every node has acknowledged this one.
 *
 * @module
 */
import { decodeText, encodeText, toHex } from "../base/codec/bytes.ts";
import { type BootId, type NodeId, requestId } from "../base/id.ts";
import { type KeyRing, sameRing } from "../base/cluster/key_ring.ts";
import { reason } from "../base/reason.ts";
import { sha256 } from "../base/codec/seal.ts";
import { after, type Instant, NEVER } from "../base/time.ts";
import type { Fact, Operation, Outcome, Tag, Transaction } from "../streams.ts";
import type { JoinEffect } from "./events.ts";
import { ackFile, ackText, KEY_FILE, keyId, type KeyNote, readNote, ringFor } from "./key_note.ts";

/** Delay before a failed step is retried. */
const RETRY_MS = 1000;

/** The node identity and clock that are used to label this node's configuration transactions. */
export interface Signer {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly name: () => string;
  /** The current time, in seconds since 1970. */
  readonly time: () => number;
}

/** Follows the stages of a key renewal. */
export class Renewal {
  readonly #signer: Signer;
  #ring: KeyRing;
  #note: KeyNote | null = null;
  #said: { readonly text: string; readonly version: number } = { text: "", version: 0 };
  #applied = 0;
  /** The cluster keys that are currently being written to disk; null if none are. */
  #storing: KeyRing | null = null;
  /**
   * Request tag of the pending transaction in which this node acknowledges a stage of the key
   * renewal; null if there is none.
   */
  #tag: Tag | null = null;
  #tries = 0;
  #retryAt: Instant = NEVER;
  /**
   * The last key ID in the cluster's key file that matched none of this node's keys. It is kept so
   * that the mismatch is logged only once.
   */
  #strange = "";

  constructor(ring: KeyRing, signer: Signer) {
    this.#ring = ring;
    this.#signer = signer;
  }

  get ring(): KeyRing {
    return this.#ring;
  }

  deadline(): Instant {
    return this.#retryAt;
  }

  /** Called when the replicated tree has changed, or has been read as a whole. */
  onApplied(fact: Extract<Fact, { fact: "config.applied" }>, now: Instant): JoinEffect[] {
    const { changes, whole, index } = fact;
    this.#applied = index;
    const own = ackFile(this.#signer.self);
    let touched = whole;
    if (whole) {
      this.#note = null;
      this.#said = { text: "", version: 0 };
    }
    for (const { path, data, kind, version } of changes) {
      if (path === KEY_FILE) this.#note = readNote(data);
      else if (path === own) {
        this.#said = {
          text: decodeText(data ?? EMPTY) ?? "",
          version: kind === "file" ? version : 0,
        };
      } else continue;
      touched = true;
    }
    return touched ? this.#settle(now) : [];
  }

  /** Called when the keys have been stored, or storing them has failed. */
  onStored(ok: boolean, now: Instant): JoinEffect[] {
    const ring = this.#storing;
    this.#storing = null;
    if (ring === null) return [];
    if (!ok) {
      this.#retryAt = after(now, RETRY_MS);
      return [];
    }
    this.#ring = ring;
    const id = keyId(ring.clusterKey);
    const because = reason("join.key", { id });
    const other = ring.otherKey ? `, also=${keyId(ring.otherKey)}` : "";
    const text = `key=${id}${other}`;
    return [
      { kind: "tell", fact: { fact: "join.keys", keys: ring } },
      { kind: "say", saying: { stream: "join", text, routine: false, because } },
      ...this.#settle(now),
    ];
  }

  /**
   * Handles the outcome of the transaction in which this node acknowledged a stage of the key
   * renewal. Returns false if `tag` belongs to another transaction.
   */
  onOutcome(tag: Tag, outcome: Outcome, now: Instant): boolean {
    if (tag !== this.#tag) return false;
    this.#tag = null;
    // Retry a failed acknowledgement. A successful one needs no action here, because it was already
    // applied to this node's tree before its outcome was reported.
    if (!outcome.ok) this.#retryAt = after(now, RETRY_MS);
    return true;
  }

  onTick(now: Instant): JoinEffect[] {
    return now >= this.#retryAt ? this.#settle(now) : [];
  }

  /**
   * Takes the next step that the current stage of the renewal requires: stores keys, or
   * acknowledges the stage.
   */
  #settle(now: Instant): JoinEffect[] {
    this.#retryAt = NEVER;
    const note = this.#note;
    if (note === null || this.#storing !== null) return [];
    const wanted = ringFor(note, this.#ring);
    if (wanted === null) return this.#complain(note);
    if (!sameRing(wanted, this.#ring)) {
      this.#storing = wanted;
      return [{ kind: "store-keys", keys: wanted }];
    }
    if (note.stage === "done" || this.#said.text === ackText(note)) return [];
    if (this.#tag !== null) {
      this.#retryAt = after(now, RETRY_MS);
      return [];
    }
    return [this.#word(note)];
  }

  /**
   * Logs, once per key ID, that this node lacks the cluster's key. An administrator must fix
   * this.
   */
  #complain(note: KeyNote): JoinEffect[] {
    if (this.#strange === note.id) return [];
    this.#strange = note.id;
    const because = reason("join.key-strange", { id: note.id });
    const text = `key=${keyId(this.#ring.clusterKey)}, but the cluster's key is ${note.id}`;
    return [{ kind: "say", saying: { stream: "join", text, routine: false, because } }];
  }

  #word(note: KeyNote): JoinEffect {
    const { self, boot, name, time } = this.#signer;
    const [path, data] = [ackFile(self), encodeText(ackText(note))];
    const { version } = this.#said;
    const tag = `join:key:${++this.#tries}`;
    this.#tag = tag;
    const first: Operation = version === 0
      ? { op: "create", path }
      : { op: "truncate", path, size: 0 };
    const id = sha256(encodeText(`${boot} ${self} ${tag} ${note.id} ${note.stage}`));
    const transaction: Transaction = {
      request: requestId(toHex(id.subarray(0, 8))),
      base: this.#applied,
      expect: [{ path, version }],
      operations: [first, { op: "write", path, offset: 0, data }],
      author: `join@${name()}`,
      reason: `key ${note.id}: ${note.stage}`,
      time: time(),
    };
    return { kind: "ask", request: { request: "config.propose", tag, transaction } };
  }
}

const EMPTY = new Uint8Array(0);
