/**
 * The receiving side of snapshots. Chunks are collected in memory. The complete snapshot is
 * verified, installed in one durable batch, and only then acknowledged. So a crash leaves either
 * the old state or the new one; if it is the old one, the leader sends everything again.
 *
 * @module
 */
import { type NodeId, txnText } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import type { LogBase } from "../../host/ports.ts";
import type { MessageOf } from "../wire/messages.ts";
import type { Raft } from "../raft/state.ts";
import { specAtOf } from "../raft/specs.ts";
import type { Replica } from "../state/state_machine.ts";
import { contradicted, hearLeader } from "../raft/replication.ts";
import { type SnapshotContent, SnapshotReader } from "./decoder.ts";

type SnapshotMessage = MessageOf<"snapshot">;

/** The snapshot that is being received. Sender, term and transfer number identify it. */
interface Incoming {
  readonly from: NodeId;
  readonly term: number;
  readonly transfer: number;
  readonly reader: SnapshotReader;
  /** Chunks that arrived ahead of the one that is needed next, by number. */
  readonly early: Map<number, SnapshotMessage>;
}

/**
 * How far a chunk may arrive ahead of the next expected one: twice the number of chunks that a
 * leader has in flight.
 */
const EARLY_MAX = 8;

/** Receives and installs snapshots. */
export class Installer {
  readonly #raft: Raft;
  readonly #replica: Replica;
  #incoming: Incoming | null = null;
  /**
   * The last snapshot that was installed. It is remembered so that it can be acknowledged again if
   * the first acknowledgement was lost.
   */
  #installed: Omit<Incoming, "reader" | "early"> | null = null;

  constructor(raft: Raft, replica: Replica) {
    this.#raft = raft;
    this.#replica = replica;
  }

  /**
   * Called when a chunk has arrived from a leader. Returns true if the whole snapshot is complete
   * and has replaced this replica's state.
   */
  onChunk(from: NodeId, message: SnapshotMessage): boolean {
    const raft = this.#raft;
    const reply = (next: number, done = false) => {
      const { transfer } = message;
      raft.send(from, { kind: "snapshot-reply", term: raft.term, transfer, next, done });
    };
    if (message.term < raft.term) return reply(0), false;
    const hardState = hearLeader(raft, from, message.term);
    if (hardState.hardState) raft.persist(hardState);
    if (raft.contradictedIn === message.term) return false;
    if (this.#isOld(from, message)) return reply(message.at + 1, true), false;
    if (message.forced) this.#admit(from, message);
    const { reader, early } = this.#incomingOf(from, message);
    const ahead = message.at - reader.next;
    if (ahead >= 0 && ahead < EARLY_MAX) early.set(message.at, message);
    for (let chunk = early.get(reader.next); chunk; chunk = early.get(reader.next)) {
      early.delete(chunk.at);
      const fault = reader.take(chunk);
      if (fault !== null) return this.#refuse(from, fault), false;
      if (!chunk.last) continue;
      const content = reader.finish();
      if (typeof content === "string") return this.#refuse(from, content), false;
      const missing = this.#replica.missingIn(content.requests, chunk.index);
      if (missing !== null) return this.#keep(from, missing), false;
      this.#install(from, chunk, content);
      reply(reader.next, true);
      return true;
    }
    reply(reader.next);
    return false;
  }

  /**
   * Called after each event: discards a partly received snapshot once the term has changed. There
   * is no timeout: within its term, the leader can resume the transfer even after a long silence.
   */
  tend(): void {
    if (this.#incoming !== null && this.#incoming.term !== this.#raft.term) this.#incoming = null;
  }

  /** True if the snapshot is older than this replica's state, or already installed. */
  #isOld(from: NodeId, { forced, index, term, transfer }: SnapshotMessage): boolean {
    const last = this.#installed;
    if (last?.from === from && last.term === term && last.transfer === transfer) return true;
    return !forced && index <= this.#raft.commit;
  }

  /**
   * Called when the leader reports that this replica's data has diverged from the others'. The fact
   * is persisted: until the replica has been rebuilt, it must not become leader, and may vote only
   * for the other node of a two-node cluster.
   */
  #admit(from: NodeId, { index }: SnapshotMessage): void {
    const raft = this.#raft;
    if (raft.diverged) return;
    raft.diverged = true;
    raft.persist({ hardState: raft.hardState() });
    const args = { node: raft.name(from), base: index };
    raft.say("this replica differs from the others", reason("config.rebuilt-by", args));
  }

  #incomingOf(from: NodeId, { term, transfer, index }: SnapshotMessage): Incoming {
    const known = this.#incoming;
    if (known?.from === from && known.term === term && known.transfer === transfer) return known;
    this.#incoming = { from, term, transfer, reader: new SnapshotReader(index), early: new Map() };
    return this.#incoming;
  }

  #refuse(from: NodeId, fault: string): void {
    this.#incoming = null;
    const because = reason("config.bad-snapshot", { node: this.#raft.name(from), why: fault });
    this.#raft.say(`snapshot from ${this.#raft.name(from)} refused`, because);
  }

  /**
   * Called when a complete snapshot lacks a request that this replica has committed. This happens,
   * for example, if the leader was restored to an older state, and this replica may hold the only
   * copy of that request. So this replica stays as it is, and an administrator decides.
   */
  #keep(from: NodeId, index: number): void {
    this.#incoming = null;
    contradicted(this.#raft, from, { index });
  }

  #install(from: NodeId, message: SnapshotMessage, content: SnapshotContent): void {
    const raft = this.#raft;
    const { index, lastTerm, chain, state: stateCrc, transfer, term, forced } = message;
    const base: LogBase = { index, term: lastTerm, chain };
    const { spec, rows, requests, locks } = content;
    const { keepLog } = raft.restart(base, content.spec && specAtOf(content.spec));
    this.#replica.restore({ applied: index, stateCrc, rows, requests, locks });
    raft.stateCrc = stateCrc;
    raft.content = this.#replica.content;
    raft.diverged = false;
    raft.doubt = null;
    raft.persist({
      hardState: raft.hardState(),
      install: {
        ...{ base, spec, stateCrc, content: raft.content, rows, requests, locks },
        ...{ keepLog, keepHistory: !forced },
      },
    });
    this.#incoming = null;
    this.#installed = { from, term, transfer };
    const what = `snapshot=${txnText(index)}, chunks=${message.at + 1}, rows=${rows.length}`;
    raft.say(what, reason("config.snapshot-installed", { node: raft.name(from), index }));
  }
}
