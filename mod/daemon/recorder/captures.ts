/**
 * Copies the node's traffic with other nodes and with disks to every capture client. A reader
 * that is too slow loses messages, and is told how many; the node never waits.
 *
 * @module
 */
import { memberOf } from "../../base/cluster/cluster.ts";
import { encode } from "../../base/codec/schema.ts";
import type { NodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { encodeCall, encodeResult } from "../../capture/disk_call.ts";
import {
  CHUNK,
  CHUNK_MAX,
  EXCHANGE,
  type Exchange,
  EXCHANGE_BYTES_MAX,
} from "../../capture/exchange.ts";
import type { PlainPacket } from "../../heartbeat/mod.ts";
import type { NodeEffect, NodeEvent } from "../../node/mod.ts";
import type { NodeRuntime, Tap } from "../../runtime/mod.ts";

/** Maximum number of concurrent captures. */
export const CAPTURES_MAX = 4;
/** Maximum size and number of the messages queued for one reader; the oldest are dropped first. */
const [QUEUED_BYTES_MAX, QUEUED_MAX] = [8 * 1024 * 1024, 16_384];
/** Maximum number of pending disk reads whose offsets are remembered. */
const READS_MAX = 1024;

type End = Exchange["from"];
const NOBODY: End = { name: "", address: "" };

/** Manages the traffic captures on one node. */
export class Captures implements Tap {
  readonly #runtime: NodeRuntime;
  readonly #disks: readonly string[];
  readonly #readers = new Set<Reader>();
  /**
   * Offsets of the disk reads in progress, by request tag. They are kept because a read's response
   * does not include its offset.
   */
  readonly #reads = new Map<number, number>();

  constructor(runtime: NodeRuntime, disks: readonly string[]) {
    this.#runtime = runtime;
    this.#disks = disks;
  }

  /** Starts a capture: a stream of encoded messages. It ends when the reader cancels it. */
  open(): ReadableStream<Uint8Array> {
    if (this.#readers.size >= CAPTURES_MAX) {
      throw new ProblemError("api.busy", `${CAPTURES_MAX} captures are already in progress`);
    }
    const reader = new Reader();
    this.#readers.add(reader);
    this.#runtime.tap = this;
    return new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        const next = await reader.next();
        if (next === null) controller.close();
        else controller.enqueue(next);
      },
      cancel: () => {
        this.#readers.delete(reader);
        if (this.#readers.size === 0) this.#runtime.tap = null;
      },
    }, { highWaterMark: 0 });
  }

  /** Ends all captures, because the node is stopping. */
  close(): void {
    this.#runtime.tap = null;
    for (const reader of this.#readers) reader.end();
    this.#readers.clear();
  }

  received({ stream, event }: NodeEvent): void {
    if (stream === "heartbeat" && event.kind === "datagram") {
      const { heartbeat } = this.#runtime.node;
      const plain = heartbeat.plain(event.bytes);
      this.#note({
        ...this.#beat(event.link, plain),
        ...{
          from: plain === null ? NOBODY : this.#link(plain.sender, event.link),
          to: this.#self(event.link),
        },
        ...{ dropped: heartbeat.verdict ?? "", sent: false },
      });
    } else if ((stream === "config" || stream === "ha") && event.kind === "frame") {
      const { from, bytes } = event;
      this.#note({ form: stream, from: this.#peer(from), to: this.#self(), bytes, sent: false });
    } else if (stream === "join" && event.kind === "session-frame") {
      this.#note({
        form: "join-hello",
        from: NOBODY,
        to: this.#self(),
        bytes: event.bytes,
        sent: false,
      });
    } else if (stream === "storage" && event.kind === "disk") {
      const { disk, tag, result } = event;
      const bytes = encodeResult(tag, result, this.#reads.get(tag) ?? 0);
      this.#reads.delete(tag);
      this.#note({ ...this.#disk(disk), from: NOBODY, to: this.#self(), bytes, sent: false });
    }
  }

  sent({ stream, effect }: NodeEffect): void {
    if (stream === "heartbeat" && effect.kind === "datagram") {
      const { link, to, bytes } = effect;
      const receiver = this.#runtime.spec.members.find(({ links }) => links[link] === to);
      this.#note({
        ...this.#beat(link, this.#runtime.node.heartbeat.plain(bytes)),
        ...{ from: this.#self(link), to: { name: receiver?.name ?? "", address: to } },
      });
    } else if (stream === "join" && effect.kind === "session-frame") {
      this.#note({ form: "join-answer", from: this.#self(), to: NOBODY, bytes: effect.bytes });
    } else if (stream === "storage" && effect.kind === "disk") {
      const { disk, tag, call } = effect;
      if (call.call === "read" && this.#reads.size < READS_MAX) this.#reads.set(tag, call.offset);
      const bytes = encodeCall(tag, call);
      this.#note({ ...this.#disk(disk), from: this.#self(), to: NOBODY, bytes });
    }
  }

  readonly sentFrame: Tap["sentFrame"] = (to, form, { bytes, dropped }) => {
    const ends = { from: this.#self(), to: this.#peer(to) };
    this.#note({ form, ...ends, bytes, dropped: dropped?.replace("dropped-", "") ?? "" });
  };

  #note(part: Pick<Exchange, "form" | "from" | "to" | "bytes"> & Partial<Exchange>): void {
    const bytes = part.bytes.length > EXCHANGE_BYTES_MAX ? new Uint8Array(0) : part.bytes;
    const at = Date.now();
    const exchange = encode(EXCHANGE, {
      ...{ at, medium: "peer channel", dropped: "", sent: true, ...part, bytes },
    });
    for (const reader of this.#readers) reader.add(exchange);
  }

  #beat(link: number, plain: PlainPacket | null) {
    const form = plain === null ? "unknown" as const : "heartbeat" as const;
    return { form, medium: `link ${link}`, bytes: plain?.bytes ?? new Uint8Array(0) };
  }

  #disk(disk: number) {
    return { form: "storage" as const, medium: this.#disks[disk] ?? "witness" };
  }

  #self(link: number | null = null): End {
    const { self } = this.#runtime;
    return link === null ? this.#peer(self) : this.#link(self, link);
  }

  #link(node: NodeId, link: number): End {
    const member = memberOf(this.#runtime.spec, node);
    return { name: member?.name ?? "", address: member?.links[link] ?? "" };
  }

  #peer(node: NodeId): End {
    const member = memberOf(this.#runtime.spec, node);
    return { name: member?.name ?? "", address: member?.peer ?? "" };
  }
}

/** The queue of unread messages for one reader. */
class Reader {
  readonly #queue: Uint8Array[] = [];
  #bytes = 0;
  #lost = 0;
  #ended = false;
  #wake: (() => void) | null = null;

  add(exchange: Uint8Array): void {
    this.#queue.push(exchange);
    this.#bytes += exchange.length;
    while (this.#bytes > QUEUED_BYTES_MAX || this.#queue.length > QUEUED_MAX) {
      this.#bytes -= this.#queue.shift()?.length ?? 0;
      this.#lost++;
    }
    this.#wake?.();
  }

  end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  /** Returns the next chunk of captured messages; null at the end of the capture. */
  async next(): Promise<Uint8Array | null> {
    while (this.#queue.length === 0 && !this.#ended) {
      // deno-lint-ignore no-await-in-loop -- waits for the next captured message
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    this.#wake = null;
    if (this.#queue.length === 0) return null;
    const exchanges = this.#queue.splice(0, CHUNK_MAX);
    const chunk = encode(CHUNK, { lost: this.#lost, exchanges });
    this.#bytes -= exchanges.reduce((sum, { length }) => sum + length, 0);
    this.#lost = 0;
    return chunk;
  }
}
