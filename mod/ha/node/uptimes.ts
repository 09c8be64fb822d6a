/**
 * Since when each resource has been running, for display. A node notes the starts that it sees in
 * the members' reports. About those that it has missed, because one of the two daemons or the
 * network was down, it asks the resource's node. Versions before 0.3.0 ignore the question.
 *
 * @module
 */
import { bool, decode, encode, hex, list, struct, text, u64, u8 } from "../../base/codec/schema.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { after, type Instant, type Millis } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import { RESOURCES_MAX } from "../files/resources.ts";
import type { Report } from "../wire.ts";

/** First byte of the frame, which tells it from the other frames between HA cores. */
const VERSION = 21;
/** A question or its answer may get lost, but an older version never answers. */
const QUESTIONS_MAX = 5;

export const UPTIMES = struct({
  version: u8,
  boot: hex(8),
  isQuestion: bool,
  resources: list(struct({ id: text(100), ageMs: u64 }), RESOURCES_MAX),
});

/** What runs on one node. */
interface Running {
  /** The node's last report; null if later ones may have been missed. */
  report: Report | null;
  /** When each resource started; null if that is not known. */
  readonly starts: Map<string, Instant | null>;
  questionsLeft: number;
}

export class Uptimes {
  readonly #context: HaContext;
  readonly #nodes = new Map<NodeId, Running>();
  /** The starts of what an earlier daemon left running; null if this host does not tell ages. */
  #inherited: ReadonlyMap<string, Instant> | null = null;

  constructor(context: HaContext) {
    this.#context = context;
  }

  /** Returns when a resource started on a node; null if it does not run there, or nobody knows. */
  findStart(id: ResourceId, node: NodeId | null): Instant | null {
    return node === null ? null : this.#nodes.get(node)?.starts.get(id) ?? null;
  }

  onListed(ages: ReadonlyMap<ResourceId, Millis> | undefined): void {
    if (ages === undefined) return;
    this.#inherited ??= new Map([...ages].map(([id, ms]) => [id, after(this.#context.now, -ms)]));
  }

  /** Called when a node is no longer online. */
  onLost(node: NodeId): void {
    const running = this.#nodes.get(node);
    if (running !== undefined && node !== this.#context.self) running.report = null;
  }

  /** Called with each report of a member, including this node's own. */
  onReport(node: NodeId, report: Report | null): void {
    if (report === null) return;
    const before = this.#nodes.get(node);
    const running = before?.report === report ? before : this.#noteStarts(node, report, before);
    this.#nodes.set(node, running);
    if (running.questionsLeft === 0 || this.#inherited === null) return;
    running.questionsLeft--;
    this.#send(node, { isQuestion: true, resources: [] });
  }

  #noteStarts(node: NodeId, report: Report, before: Running | undefined): Running {
    const { self, now } = this.#context;
    const ids = report.services.filter(({ state }) => state === "running").map(({ id }) => id);
    if (before?.report?.boot === report.boot) {
      const known = before.starts;
      const starts = new Map(ids.map((id) => [id, known.has(id) ? known.get(id) ?? null : now]));
      return { ...before, report, starts };
    }
    const known = node === self ? this.#inherited : null;
    const starts = new Map(ids.map((id) => [id, known?.get(id) ?? null]));
    return { report, starts, questionsLeft: node === self || ids.length === 0 ? 0 : QUESTIONS_MAX };
  }

  /** Called with a frame from another node; returns false if it is of another kind. */
  onFrame(from: NodeId, bytes: Uint8Array): boolean {
    const frame = bytes[0] === VERSION ? decode(UPTIMES, bytes) : null;
    if (frame === null) return false;
    const running = this.#nodes.get(from);
    if (frame.isQuestion) this.#answer(from);
    else if (running?.report?.boot === frame.boot) {
      running.questionsLeft = 0;
      for (const { id, ageMs } of frame.resources) {
        if (running.starts.get(id) !== null) continue;
        running.starts.set(id, after(this.#context.now, -ageMs));
      }
    }
    return true;
  }

  #answer(to: NodeId): void {
    const { self, now } = this.#context;
    const own = this.#nodes.get(self);
    if (own === undefined) return;
    const resources = [...own.starts].slice(0, RESOURCES_MAX).flatMap(([id, start]) =>
      start === null ? [] : [{ id, ageMs: Math.max(0, Math.round(now - start)) }]
    );
    this.#send(to, { isQuestion: false, resources });
  }

  #send(
    to: NodeId,
    body: { isQuestion: boolean; resources: { id: string; ageMs: Millis }[] },
  ): void {
    const bytes = encode(UPTIMES, { version: VERSION, boot: this.#context.boot, ...body });
    this.#context.do({ kind: "frame", to, bytes });
  }
}
