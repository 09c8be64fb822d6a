/**
 * A node's encrypted connections to its peers. The node has two connections with every other
 * member: one that this node dialed, and one that the member dialed. Frames go out on the
 * connection that this node dialed. While that connection is not open, for example because this
 * node was offline and does not know the member's new address yet, frames go out on the connection
 * that the member dialed. Best effort: a frame is dropped and counted if no session is open or too
 * many bytes are queued.
 *
 * @module
 */
import type { ClusterId, NodeId } from "../../base/id.ts";
import type { ChannelMode } from "./channel.ts";
import { type KeyRing, keysOf } from "../../base/cluster/key_ring.ts";
import { Acceptor } from "./listener.ts";
import { type Introduction, peerKey } from "./channel.ts";
import { Dialer } from "./dialer.ts";
import type { SessionEnd, SessionPorts } from "./session.ts";

/** Why a session ended, or why a frame was not sent. */
export type PeerCount = SessionEnd | "dropped-unconnected" | "dropped-full";

/** The options of a {@link PeerDriver}. */
export interface PeerDriverOptions extends SessionPorts, KeyRing {
  readonly self: Introduction & { readonly node: NodeId };
  readonly cluster: ClusterId;
  /** Addresses on which to listen, `HOST:PORT`; at least one of them must be available. */
  readonly listen: readonly string[];
  /** Called for each address on which this node cannot listen yet. */
  readonly onMissing: (why: string) => void;
  /** As in `OpeningOptions`. */
  readonly canWait?: ((fault: unknown) => boolean) | undefined;
  /**
   * Returns the session key of the open ticket with this id (32 hex digits); null if there is none.
   */
  readonly ticketKey: (ticket: string) => Uint8Array | null;
  /** The other members with their addresses, `HOST:PORT`, the best one first. */
  readonly members: ReadonlyMap<NodeId, readonly string[]>;
}

/** The callbacks of a {@link PeerDriver}. */
export interface PeerEvents {
  onFrame(from: NodeId, stream: number, bytes: Uint8Array): void;
  /** Called for each frame that this node sends, or drops for the given reason. */
  onSend?(
    to: NodeId,
    stream: number,
    frame: { readonly bytes: Uint8Array; readonly dropped: PeerCount | null },
  ): void;
  /** Called when this node can send frames to a member again, or no longer can. */
  onPeer?(node: NodeId, connected: boolean): void;
  onJoinFrame(session: number, ticket: string, bytes: Uint8Array): void;
  onJoinClose(session: number): void;
}

/**
 * Manages a node's encrypted connections to the other members. The constructor throws if it cannot
 * listen on any of the configured addresses.
 */
export class PeerDriver {
  readonly #options: PeerDriverOptions;
  readonly #events: PeerEvents;
  #keys: readonly Uint8Array[];
  readonly #acceptor: Acceptor;
  readonly #dialers = new Map<NodeId, Dialer>();
  readonly #connected = new Set<NodeId>();
  readonly #counts = new Map<PeerCount, number>();
  #closed = false;

  constructor(options: PeerDriverOptions, events: PeerEvents) {
    this.#options = options;
    this.#events = events;
    this.#keys = keysOf(options).map(peerKey);
    const { self, listen, onMissing, canWait } = options;
    const lookup = (mode: ChannelMode, id: string) => this.#keysFor(mode, id);
    this.#acceptor = new Acceptor(options, { self, listen, onMissing, canWait, lookup }, {
      onOpen: (node) => {
        this.#dialers.get(node)?.nudge();
        this.#noteReach(node);
      },
      onFrame: (node, stream, bytes) => this.#onFrame(node, stream, bytes),
      onClose: (node) => this.#noteReach(node),
      onJoinFrame: (session, ticket, bytes) => events.onJoinFrame(session, ticket, bytes),
      onJoinClose: (session) => events.onJoinClose(session),
      onEnd: (why) => this.#count(why),
    });
    this.setMembers(options.members);
  }

  /** How many sessions ended and how many frames were dropped since the start, by reason. */
  counts(): ReadonlyMap<PeerCount, number> {
    return this.#counts;
  }

  /** The members that frames can reach now. */
  connected(): ReadonlySet<NodeId> {
    return this.#connected;
  }

  /**
   * Sends one frame from the config core or the HA core, on a best-effort basis. It must not be
   * longer than `FRAME_BYTES_MAX`.
   */
  send(to: NodeId, stream: number, bytes: Uint8Array): void {
    const session = this.#sessionTo(to);
    const dropped = session === null
      ? "dropped-unconnected"
      : session.send(stream, bytes)
      ? null
      : "dropped-full";
    if (dropped !== null) this.#count(dropped);
    this.#events.onSend?.(to, stream, { bytes, dropped });
  }

  /** Dials a member at once, if this node is waiting to try again. */
  nudge(node: NodeId): void {
    this.#dialers.get(node)?.nudge();
  }

  /** Answers a joining host. */
  answerJoin(session: number, bytes: Uint8Array): void {
    if (!this.#acceptor.answerJoin(session, bytes)) this.#count("dropped-unconnected");
  }

  /** Replaces the list of the other members and their addresses. */
  setMembers(members: ReadonlyMap<NodeId, readonly string[]>): void {
    if (this.#closed) return;
    for (const [node, dialer] of this.#dialers) {
      if (String(members.get(node)) === String(dialer.addresses)) continue;
      dialer.close();
      this.#dialers.delete(node);
      this.#noteReach(node);
    }
    for (const [node, addresses] of members) {
      if (node === this.#options.self.node || this.#dialers.has(node)) continue;
      this.#dialers.set(node, this.#dialer(node, addresses));
    }
  }

  /** Replaces the cluster's keys; sessions that were opened with any other key are closed. */
  setKeys(ring: KeyRing): void {
    if (this.#closed) return;
    this.#keys = keysOf(ring).map(peerKey);
    for (const dialer of this.#dialers.values()) dialer.setKeys(this.#keys);
    this.#acceptor.keep(this.#keys);
  }

  /** Stops accepting connections, and closes those that were accepted. */
  deafen(): void {
    this.#acceptor.close();
  }

  /** Closes all sessions and stops listening; no further events are emitted. */
  close(): void {
    this.#closed = true;
    for (const dialer of this.#dialers.values()) dialer.close();
    this.#dialers.clear();
    this.#connected.clear();
    this.#acceptor.close();
  }

  #dialer(node: NodeId, addresses: readonly string[]): Dialer {
    const { self, cluster } = this.#options;
    return new Dialer(this.#options, { node, addresses, self, cluster, keys: this.#keys }, {
      onOpen: () => this.#noteReach(node),
      onFrame: (stream, bytes) => this.#onFrame(node, stream, bytes),
      onClose: (why) => {
        this.#count(why);
        this.#noteReach(node);
      },
    });
  }

  #keysFor(mode: ChannelMode, id: string): readonly Uint8Array[] {
    if (mode === "member") return id === this.#options.cluster ? this.#keys : [];
    const key = this.#options.ticketKey(id);
    return key === null ? [] : [key];
  }

  #sessionTo(node: NodeId) {
    return this.#dialers.get(node)?.open ?? this.#acceptor.open(node);
  }

  #onFrame(from: NodeId, stream: number, bytes: Uint8Array): void {
    if (!this.#closed) this.#events.onFrame(from, stream, bytes);
  }

  #noteReach(node: NodeId): void {
    const connected = this.#sessionTo(node) !== null;
    if (this.#closed || connected === this.#connected.has(node)) return;
    if (connected) this.#connected.add(node);
    else this.#connected.delete(node);
    this.#events.onPeer?.(node, connected);
  }

  #count(what: PeerCount): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
  }
}
