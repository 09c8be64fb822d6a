/**
 * The parts of a mount that all FUSE calls share, and the steps that several calls have in common.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { Instant } from "../../base/time.ts";
import { isDecided, isManagerLock } from "../state/protected_files.ts";
import { guestOf } from "../state/vmid_index.ts";
import { NAME_BYTES_MAX, pathFault } from "../state/path.ts";
import { Aliases } from "./aliases.ts";
import { Calls } from "./pending_calls.ts";
import { Committer } from "./committer.ts";
import type { MountParts, StepClock } from "./context.ts";
import { type FlightRequest, Flights } from "./pending_transactions.ts";
import { Handles } from "./handles.ts";
import { type Findable, Nodes, type Place } from "./inodes.ts";
import { Notices } from "./invalidations.ts";
import { join } from "./permissions.ts";
import { NO_QUORUM, UNKNOWN_OUTCOME } from "./protocol/refusal.ts";
import type { Errno, FuseReply, FuseRequest } from "./protocol/requests.ts";
import { Stat } from "./stat.ts";
import { Texts } from "./virtual/contents.ts";

/** A transaction that a kernel request waits for. */
export interface Transact extends Pick<FlightRequest, "plan" | "retry"> {
  /** Inodes that the kernel keeps locked until its request is answered. */
  readonly holds: readonly number[];
  /** True if the transaction may change names of which the answer does not tell the kernel. */
  readonly changesMore?: boolean;
  /**
   * Returns the answer to the request. Called once the transaction is applied, with its log index.
   */
  readonly then: (index: number) => FuseReply;
}

/** The plain success reply, without data. */
export const OK: FuseReply = { reply: "ok" };

/** The state of one kernel connection, shared by all calls. */
export class Shared {
  readonly parts: MountParts;
  readonly clock: StepClock;
  readonly calls: Calls;
  readonly flights: Flights;
  readonly handles = new Handles();
  readonly nodes: Nodes;
  readonly aliases: Aliases;
  readonly notices: Notices;
  readonly stat: Stat;
  readonly texts: Texts;
  readonly committer: Committer;

  constructor(parts: MountParts, now: Instant) {
    const clock = { now };
    this.parts = parts;
    this.clock = clock;
    this.calls = new Calls(parts, clock);
    this.flights = new Flights(parts, clock);
    this.nodes = new Nodes(parts.tree);
    this.aliases = new Aliases(parts.merger?.aliases ?? [], parts.tree);
    this.notices = new Notices(this.nodes, this.calls, this.aliases);
    this.texts = new Texts(parts, clock);
    const { calls: _, nodes, handles, flights, notices, texts } = this;
    const startedAt = parts.wallSeconds(now);
    const render = texts.render.bind(texts);
    this.stat = new Stat({ parts, clock, nodes, handles, startedAt, render });
    this.committer = new Committer({ parts, flights, handles, nodes, notices, stat: this.stat });
  }

  /** The error that every write gets while this node has no quorum; null if writes are possible. */
  get frozen(): Errno | null {
    return this.parts.frozen() === null ? null : NO_QUORUM;
  }

  /**
   * The path of a name in a directory, and the directory's inode in the tree; or an error if the
   * path would be invalid.
   */
  named(node: number, name: string): { readonly ino: number; readonly path: string } | Errno {
    const { nodes } = this;
    const ino = nodes.directory(node);
    const directory = ino === null ? null : this.parts.tree().view.pathOf(ino);
    if (ino === null || directory === null) return nodes.find(node) ? "ENOTDIR" : "ESTALE";
    if (encodeText(name).length > NAME_BYTES_MAX) return "ENAMETOOLONG";
    return { ino, path: join(directory, name) };
  }

  /**
   * Returns an error if nothing may be created at this path or moved there, otherwise null. `freed`
   * lists the inodes whose names a rename frees: the file being moved and the file being replaced.
   */
  whyNot(path: string, freed: readonly number[]): Errno | null {
    if (pathFault(path) !== null) {
      return pathFault(path.replaceAll(/[^/]/g, "n")) ? "ENAMETOOLONG" : "EINVAL";
    }
    if (isDecided(path)) return "EACCES";
    if (isManagerLock(path)) return "EBUSY";
    const guest = guestOf(path);
    if (guest === null) return null;
    for (const ino of this.parts.tree().view.guests.places(guest.vmid)) {
      if (!freed.includes(ino)) return "EEXIST";
    }
    return null;
  }

  /** The path of a file for log messages; the FUSE node ID if it has no path. */
  pathOf(node: number): string {
    const place = this.nodes.find(node);
    return (place && this.nodes.pathOf(place)) ?? `inode ${node}`;
  }

  /** True for a file that only pentad writes: programs can only read and remove it. */
  isDecided(place: Place): boolean {
    return isDecided(this.nodes.pathOf(place) ?? "");
  }

  /** True if the tree has no room for another inode. */
  get full(): boolean {
    const tree = this.parts.tree();
    return tree.size + this.nodes.pendingCount >= tree.limits.inodes;
  }

  /**
   * Builds the reply that describes a file, directory or link to the kernel. Each such reply
   * increments the inode's FUSE lookup count.
   */
  entry(place: Findable): FuseReply {
    this.nodes.count(this.nodes.nodeOf(place));
    return { reply: "entry", attributes: this.stat.of(place) };
  }

  /** Proposes a transaction, and answers the request when it is applied here. */
  transact(request: FuseRequest, { plan, retry, holds, changesMore, then }: Transact): void {
    const { calls, flights } = this;
    const call = calls.open(request, holds);
    if (call === null) return;
    const flight = flights.start({
      ...{ plan, retry, caller: request.caller, silent: () => !call.ended && !changesMore },
      done: (result) => {
        // A transaction with an unknown outcome is not retried here, so stop tracking it, even if
        // the kernel request has already timed out.
        if (result.result === "unknown") flights.forget(flight);
        if (call.ended) return;
        if (result.result === "done") return calls.end(call, then(result.index));
        calls.fail(call, result.result === "refused" ? result.errno : UNKNOWN_OUTCOME);
      },
    });
    call.withdraw = () => flights.withdraw(flight);
  }
}
