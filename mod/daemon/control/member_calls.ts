/**
 * Calls from one member to another over the peer channel, which may lose frames. The caller repeats
 * a call until it has the answer. The other member carries it out once, and says meanwhile that it
 * is at work, so that a slow call can be told from a dead node.
 *
 * @module
 */
import { clipText, toHex } from "../../base/codec/bytes.ts";
import { choice, decode, encode, hex, type Infer, struct } from "../../base/codec/schema.ts";
import { text, u8, union } from "../../base/codec/schema.ts";
import type { NodeId } from "../../base/id.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { Millis } from "../../base/time.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import { MEMBER_CALL, type MemberCall } from "../../operations/control/calls.ts";
import { CALL_FRAME } from "../../runtime/mod.ts";
import { type Answer, OUTCOMES } from "../../streams.ts";

const TEXT_BYTES_MAX = 32 * 1024;
/** How many finished calls are remembered, for a caller that has missed its answer. */
const ANSWERS_KEPT = 128;
const AT_WORK_MAX = 256;

const MESSAGE = union({
  call: [1, struct({ call: MEMBER_CALL })],
  "at-work": [2, struct({})],
  answer: [3, struct({ outcome: choice(OUTCOMES), text: text(TEXT_BYTES_MAX) })],
});
const FRAME = struct({ version: u8, id: hex(8), message: MESSAGE });

export interface MemberCallParts {
  readonly send: (to: NodeId, bytes: Uint8Array) => void;
  readonly serve: (call: MemberCall) => Promise<Answer>;
  /** The pause before a call is repeated. */
  readonly repeatMs: Millis;
  /** A call fails once so many repetitions in a row have had no reply. */
  readonly repeatsMax: number;
}

interface Open {
  readonly to: NodeId;
  readonly end: (answer: Answer | null) => void;
  unanswered: number;
}

export class MemberCalls {
  readonly #parts: MemberCallParts;
  readonly #open = new Map<string, Open>();
  readonly #atWork = new Set<string>();
  readonly #answers = new Map<string, Answer>();

  constructor(parts: MemberCallParts) {
    this.#parts = parts;
  }

  /** Resolves with null if the member does not reply; it may have carried out the call even so. */
  async call(to: NodeId, call: MemberCall): Promise<Answer | null> {
    const { repeatMs, repeatsMax } = this.#parts;
    const id = toHex(randomBytes(8));
    const { promise, resolve } = Promise.withResolvers<Answer | null>();
    const open: Open = { to, end: resolve, unanswered: 0 };
    const send = () => {
      if (++open.unanswered > repeatsMax) resolve(null);
      else this.#send(to, id, { kind: "call", call });
    };
    send();
    this.#open.set(id, open);
    const timer = setInterval(send, repeatMs);
    try {
      return await promise;
    } finally {
      clearInterval(timer);
      this.#open.delete(id);
    }
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const frame = decode(FRAME, bytes);
    if (frame === null) return;
    const { id, message } = frame;
    if (message.kind === "call") return void this.#serve(from, id, message.call);
    const open = this.#open.get(id);
    if (open?.to !== from) return;
    if (message.kind === "at-work") open.unanswered = 0;
    else open.end({ outcome: message.outcome, text: message.text });
  }

  /** Ends the calls that wait for an answer. */
  close(): void {
    for (const { end } of this.#open.values()) end(null);
  }

  async #serve(from: NodeId, id: string, call: MemberCall): Promise<void> {
    const known = this.#answers.get(id);
    if (known !== undefined) return this.#send(from, id, { kind: "answer", ...known });
    if (this.#atWork.has(id)) return this.#send(from, id, { kind: "at-work" });
    if (this.#atWork.size >= AT_WORK_MAX) return;
    this.#atWork.add(id);
    const { outcome, text } = await this.#parts.serve(call)
      .catch((error): Answer => ({ outcome: "failed", text: messageOf(error) }));
    const answer = { outcome, text: clipText(text, TEXT_BYTES_MAX) };
    this.#atWork.delete(id);
    this.#answers.set(id, answer);
    const [oldest = ""] = this.#answers.keys();
    if (this.#answers.size > ANSWERS_KEPT) this.#answers.delete(oldest);
    this.#send(from, id, { kind: "answer", ...answer });
  }

  #send(to: NodeId, id: string, message: Infer<typeof MESSAGE>): void {
    this.#parts.send(to, encode(FRAME, { version: CALL_FRAME, id, message }));
  }
}
