/**
 * Authenticates received packets: untrusted bytes become a genuine heartbeat, or are dropped and
 * counted. No other part of the heartbeat core sees a packet before it is authenticated, and a
 * dropped packet changes nothing but its counter.
 *
 * @module
 */
import type { BootId, NodeId } from "../base/id.ts";
import { type KeyRing, keysOf } from "../base/cluster/key_ring.ts";
import { type HeartbeatOptions, type Refusal, REFUSALS } from "./events.ts";
import type { Peer } from "./peer.ts";
import {
  type Beat,
  decodeHeader,
  type Header,
  openPacket,
  packetKey,
  plainPacket,
} from "./wire.ts";

/**
 * Maximum number of packet keys that are cached, one per incarnation of a node; others are derived
 * again when needed.
 */
export const KEYS_MAX = 128;

/** An authenticated heartbeat that is not a replay. */
export interface Opened {
  readonly peer: Peer;
  readonly header: Header;
  readonly beat: Beat;
}

/** A decrypted packet, and the node that encrypted it. */
export interface PlainPacket {
  readonly sender: NodeId;
  readonly bytes: Uint8Array;
}

/** Authenticates packets and counts those it drops. */
export class Gate {
  readonly #options: HeartbeatOptions;
  readonly #keys = new Map<string, Uint8Array>();
  readonly #refused = Object.fromEntries(REFUSALS.map((why) => [why, 0])) as Record<
    Refusal,
    number
  >;
  #ring: KeyRing;
  #received = 0;
  /** Why the most recent packet was dropped; null if it was accepted. */
  verdict: Refusal | null = null;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    const { clusterKey, otherKey = null } = options;
    this.#ring = { clusterKey, otherKey };
  }

  /** Replaces the cluster's keys. */
  setKeys(ring: KeyRing): void {
    this.#ring = ring;
    this.#keys.clear();
  }

  /** Number of authenticated heartbeats received so far. */
  get received(): number {
    return this.#received;
  }

  /** Packets dropped so far, by reason. */
  refused(): Readonly<Record<Refusal, number>> {
    return { ...this.#refused };
  }

  /** The key that this node uses to encrypt its packets in its current incarnation. */
  ownKey(): Uint8Array {
    const { self, boot } = this.#options;
    const key = this.#keys.get(`${self} ${boot}`) ?? packetKey(this.#ring.clusterKey, self, boot);
    this.#remember(self, boot, key);
    return key;
  }

  /** Authenticates a packet that arrived on `link`; null if it was dropped. */
  open(link: number, bytes: Uint8Array, peers: ReadonlyMap<NodeId, Peer>): Opened | null {
    const opened = this.#judge(link, bytes, peers);
    this.verdict = typeof opened === "string" ? opened : null;
    if (typeof opened === "string") {
      this.#refused[opened]++;
      return null;
    }
    this.#received++;
    return opened;
  }

  /**
   * Decrypts a packet, even one that this node sent or dropped, and changes nothing; null if it was
   * not encrypted with a key of this cluster.
   */
  plain(packet: Uint8Array): PlainPacket | null {
    const header = decodeHeader(packet);
    if (typeof header === "string") return null;
    const { sender, boot } = header;
    const known = this.#keys.get(`${sender} ${boot}`);
    const plain = known === undefined ? null : plainPacket(known, header, packet);
    if (plain !== null) return { sender, bytes: plain };
    for (const each of keysOf(this.#ring)) {
      const opened = plainPacket(packetKey(each, sender, boot), header, packet);
      if (opened !== null) return { sender, bytes: opened };
    }
    return null;
  }

  /**
   * Authenticates a packet, or returns the reason to drop it. The cheap checks come first, and the
   * replay window sees only authenticated packets.
   */
  #judge(link: number, bytes: Uint8Array, peers: ReadonlyMap<NodeId, Peer>): Opened | Refusal {
    const header = decodeHeader(bytes);
    if (typeof header === "string") return header;
    const { sender, boot } = header;
    if (sender === this.#options.self) return "self";
    const peer = peers.get(sender);
    if (peer === undefined) return "stranger";
    // All nodes number their links the same way, so the header must name the link on which the
    // packet arrived.
    if (header.link !== link || link >= peer.links.length) return "malformed";
    if (peer.incarnations.isRetired(boot)) return "old";
    const { key, beat } = this.#unseal(header, bytes);
    if (typeof beat === "string") return beat;
    if (beat.cluster !== this.#options.spec.id) return "foreign";
    if (!peer.incarnations.accept(boot, link, header.seq)) return "replayed";
    this.#remember(sender, boot, key);
    return { peer, header, beat };
  }

  /**
   * Decrypts a packet with the cluster key that its sender used last. While the cluster key is
   * being renewed there are two keys, and both are tried.
   */
  #unseal(header: Header, bytes: Uint8Array): { key: Uint8Array; beat: Beat | Refusal } {
    const { sender, boot } = header;
    const known = this.#keys.get(`${sender} ${boot}`);
    const key = known ?? packetKey(this.#ring.clusterKey, sender, boot);
    const beat = openPacket(key, header, bytes);
    if (beat !== "seal" || !this.#ring.otherKey) return { key, beat };
    for (const each of keysOf(this.#ring)) {
      const other = packetKey(each, sender, boot);
      const opened = openPacket(other, header, bytes);
      if (opened !== "seal") return { key: other, beat: opened };
    }
    return { key, beat };
  }

  #remember(sender: NodeId, boot: BootId, key: Uint8Array): void {
    this.#keys.set(`${sender} ${boot}`, key);
    for (const oldest of this.#keys.keys()) {
      if (this.#keys.size <= KEYS_MAX) break;
      this.#keys.delete(oldest);
    }
  }
}
