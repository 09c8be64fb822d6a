/**
 * Distress messages: when a node's lease is about to expire, it writes its latest problem to the
 * shared disks, because it may never get to tell the others. They read the message once the node
 * has been silent for so long that nothing more can follow. After its return, the node itself reads
 * and removes it.
 *
 * These calls never delay a pulse, a claim of the witness vote or the renewal of a lease: each is a
 * single call, made only while the disk has nothing else to do, and only if the last pulse cycle was so
 * quick that the call fits before the next one. A node whose lease depends on the disk writes none.
 *
 * @module
 */
import type { BootId, NodeId } from "../../base/id.ts";
import { after, EPOCH, type Instant } from "../../base/time.ts";
import type { MemberHealth } from "../../streams.ts";
import type { StorageContext } from "../context.ts";
import { BLOCK_BYTES } from "../layout/block.ts";
import {
  decodeDistress,
  DISTRESS_BYTES_MAX,
  distressOffset,
  encodeDistress,
} from "../layout/layout.ts";
import type { Procedure, Procedures } from "../procedure.ts";
import { opponent } from "../tie_break/arbiter.ts";
import type { Lun } from "./lun.ts";

/** The distress messages that this node has read from and written to one disk. */
interface DiskState {
  isBusy: boolean;
  /**
   * True once the disk has been checked for a distress message left by an earlier incarnation of
   * this node.
   */
  hasRead: boolean;
  /** The latest message that was written to the disk, and when. */
  written: Uint8Array | null;
  writtenAt: Instant;
  /** The silent nodes whose distress messages this node has already checked for. */
  readonly heard: Set<NodeId>;
}

/** The distress messages of this node and of others. */
export class DistressMessages {
  readonly #context: StorageContext;
  readonly #procedures: Procedures;
  /**
   * The message to write if the lease is about to expire; null until the daemon has supplied one.
   */
  #words: Uint8Array | null = null;
  /**
   * True once this node has held a lease. A node that has just started has none, but is not in
   * distress.
   */
  #hadLease = false;
  readonly #disks = new Map<string, DiskState>();
  /** When each silent node went silent; other nodes have no entry. */
  readonly #silent = new Map<NodeId, Instant>();

  constructor(context: StorageContext, procedures: Procedures) {
    this.#context = context;
    this.#procedures = procedures;
  }

  /**
   * Remembers this node's latest problem, to be written to the disks if its lease is about to
   * expire.
   */
  keep(words: Uint8Array): void {
    if (words.length <= DISTRESS_BYTES_MAX) this.#words = words;
  }

  onMember({ node, state }: MemberHealth): void {
    if (state === "down" || state === "unknown") {
      if (!this.#silent.has(node)) this.#silent.set(node, this.#context.now());
    } else if (this.#silent.delete(node)) {
      for (const { heard } of this.#disks.values()) heard.delete(node);
    }
  }

  /**
   * Starts any read or write of a distress message that is due, on each disk that has time for it
   * before its next pulse.
   */
  tick(luns: readonly Lun[], witness: { readonly isRacing: boolean }): void {
    if (this.#words === null) return;
    this.#hadLease ||= this.#context.content.guardMarginMs > 0;
    if (witness.isRacing) return;
    for (const lun of luns) {
      const { uuid } = lun;
      if (uuid === null || !lun.hasTime) continue;
      const disk = this.#diskOf(uuid);
      const procedure = disk.isBusy ? null : this.#next(lun, uuid, disk);
      if (procedure === null) continue;
      disk.isBusy = true;
      this.#procedures.start(lun.index, occupied(disk, procedure));
    }
  }

  #diskOf(uuid: string): DiskState {
    let disk = this.#disks.get(uuid);
    if (disk === undefined) {
      disk = {
        ...{ isBusy: false, hasRead: false, written: null, writtenAt: EPOCH, heard: new Set() },
      };
      this.#disks.set(uuid, disk);
    }
    return disk;
  }

  #next(lun: Lun, uuid: string, disk: DiskState): Procedure<void> | null {
    const mayWrite = lun.liveKey !== null;
    if (mayWrite && !disk.hasRead) return this.#readOwn(lun, uuid, disk);
    if (mayWrite && this.#mustWrite(disk)) return this.#write(lun, uuid, disk);
    const { leaseMs, deadMs, beatMs } = this.#context.timing;
    for (const [node, since] of this.#silent) {
      // Wait until the silent node's lease has expired, because until then it may still write a
      // message.
      const isOver = after(since, leaseMs - deadMs + beatMs) <= this.#context.now();
      // Accept a distress message only from the incarnation that wrote the node's newest pulse.
      const boot = lun.pulse.seen().get(node)?.slot.boot;
      if (!isOver || boot === undefined || disk.heard.has(node)) continue;
      disk.heard.add(node);
      return this.#read(lun, uuid, { node, boot });
    }
    return null;
  }

  /**
   * True if this node has a distress message that is not on the disk yet, and its lease is about to
   * expire.
   */
  #mustWrite({ written, writtenAt }: DiskState): boolean {
    const { timing: { beatMs }, livesByVote } = this.#context;
    const hasNews = this.#words !== written && this.#words?.length !== 0;
    return hasNews && this.#hadLease && this.#isShort() && !livesByVote &&
      after(writtenAt, beatMs) <= this.#context.now();
  }

  /**
   * True if it is time to write the distress message, which is normally when less than a third of
   * the lease is left. With two voters that would be too late, because the tie-break begins earlier
   * and locks the loser out of the disk. The message is then due two heartbeat intervals before the
   * tie-break, but is never written during the tie-break or in the last half interval before it.
   */
  #isShort(): boolean {
    const { content: { guardMarginMs: leftMs }, timing: { leaseMs, deadMs, beatMs }, inTieBreak } =
      this.#context;
    if (opponent(this.#context) === null) return leftMs < leaseMs / 3;
    const toTieBreakMs = leftMs - (leaseMs - deadMs);
    const isNear = toTieBreakMs >= 0 && toTieBreakMs <= beatMs / 2;
    return toTieBreakMs < 2 * beatMs && !isNear && !inTieBreak;
  }

  *#write(lun: Lun, uuid: string, disk: DiskState): Procedure<void> {
    const { self, boot } = this.#context;
    const { leaseMs } = this.#context.timing;
    const isFirst = after(disk.writtenAt, leaseMs) <= this.#context.now();
    const words = disk.written = this.#words ?? new Uint8Array(0);
    disk.writtenAt = this.#context.now();
    const bytes = encodeDistress(self, uuid, { boot, words });
    const result = yield { call: "write", offset: distressOffset(self), bytes };
    if (result.result !== "done") disk.written = null;
    else if (isFirst) this.#context.say(`wrote this node's last words to ${lun.path}`, null);
  }

  *#read(
    lun: Lun,
    uuid: string,
    { node, boot }: { readonly node: NodeId; readonly boot: BootId },
  ): Procedure<void> {
    const result = yield { call: "read", offset: distressOffset(node), length: BLOCK_BYTES };
    if (result.result !== "bytes") return;
    const found = decodeDistress(result.bytes, node, uuid);
    if (found.found === "ok" && found.value.boot === boot) this.#tell(lun, node, found.value.words);
  }

  /**
   * Reads the message that an earlier incarnation of this node left, and removes it so that it is
   * reported only once.
   */
  *#readOwn(lun: Lun, uuid: string, disk: DiskState): Procedure<void> {
    const { self, boot } = this.#context;
    const offset = distressOffset(self);
    const result = yield { call: "read", offset, length: BLOCK_BYTES };
    if (result.result !== "bytes") return;
    disk.hasRead = true;
    const found = decodeDistress(result.bytes, self, uuid);
    if (found.found !== "ok" || found.value.boot === boot) return;
    this.#tell(lun, self, found.value.words);
    yield { call: "write", offset, bytes: new Uint8Array(BLOCK_BYTES) };
  }

  #tell({ path, isWitness }: Lun, node: NodeId, words: Uint8Array): void {
    const place = isWitness ? "witness" : "disk";
    this.#context.say(
      `read ${this.#context.name(node)}'s last words from ${path}`,
      null,
    );
    this.#context.tell({ fact: "storage.distress", node, place, words });
  }
}

function* occupied(disk: DiskState, procedure: Procedure<void>): Procedure<void> {
  yield* procedure;
  disk.isBusy = false;
}
