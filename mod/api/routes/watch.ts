/**
 * `/v1/config-events`: changes to the replicated tree as server-sent events, in log order, without
 * gaps or duplicates. The ID of an event is the number of its transaction.
 *
 * The events for each reader are read from the node's history, starting at the reader's own
 * position.
 *
 * @module
 */
import { txnText } from "../../base/id.ts";
import * as z from "zod";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { txnOf } from "../points.ts";
import { type Call, type Route, route } from "../route.ts";
import type { ChangeEvent, ChangePage, PathEvent } from "../node/running_node.ts";
import { RETRY, SSE_HEADERS, sseStream, STILL_HERE } from "../http/sse_reader.ts";
import { checkTreePath, isAtOrBelow } from "../tree_path.ts";

/** Maximum number of simultaneous readers. */
export const WATCHERS_MAX = 64;
/** Maximum number of paths that one reader can select. */
export const PATHS_MAX = 64;
/**
 * Maximum size of the file contents in one event, in bytes; a reader fetches larger files by their
 * path.
 */
export const CONTENT_BYTES_MAX = 256 * 1024;

const QUERY = z.strictObject({
  path: z.array(z.string()).max(PATHS_MAX).meta({
    description:
      "Only changes to this path and everything below it; may be repeated. Default: the whole tree",
  }),
  after: z.string().optional().meta({ description: "Same as the Last-Event-ID header" }),
  content: z.enum(["true", "false"]).default("false").meta({
    description:
      `Include the content of files in base64, at most ${CONTENT_BYTES_MAX} bytes per event`,
  }),
});
type Query = z.infer<typeof QUERY>;

export const watchRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/config-events",
    summary: "Streams changes to the tree; to resume, send Last-Event-ID or after",
    query: QUERY,
    headers: {
      "Last-Event-ID": "The ID of the last event received, which is a transaction number",
    },
    answer: { status: 200, content: "text/event-stream" },
    problems: ["api.busy", "config.bad-path", "join.not-a-member"],
    handle: openWatch,
  }),
];

function openWatch(call: Call<Query, unknown>): Response {
  const { shared, query, request, node } = call;
  const paths = query.path.map((path) => checkTreePath(path));
  const given = request.headers.get("Last-Event-ID") ?? query.after;
  const after = given === undefined ? node.applied() : placeOf(given);
  if (request.method === "HEAD") return new Response(null, { headers: SSE_HEADERS });
  if (shared.watchers >= WATCHERS_MAX) {
    throw new ProblemError("api.busy", `${WATCHERS_MAX} clients are already watching the tree`);
  }
  const watch = new Watch(call, { paths, after });
  const stream = sseStream(call, {
    watch: (wake) => {
      watch.wake = wake;
      return node.onApplied(wake);
    },
    next: (quiet) => watch.next(quiet),
    done: () => shared.watchers--,
  });
  // Count the new reader only now: setting up its stream throws if this host is not a member, and
  // the count would then never be decremented.
  shared.watchers++;
  return new Response(stream, { headers: SSE_HEADERS });
}

/**
 * Parses a reader's position: the number of a transaction, or 0 for the beginning of the history.
 */
function placeOf(text: string): number {
  return text.trim() === "0" ? 0 : txnOf(text);
}

/** The changes for one reader, starting at the reader's position. */
class Watch {
  readonly #call: Call<Query, unknown>;
  readonly #paths: readonly string[];
  #after: number;
  /** The newest event ID that was sent to the reader. */
  #told: number;
  /** The end of the last gap that was reported to the reader; null before the first gap. */
  #lost: number | null = null;
  #begun = false;
  /**
   * Makes the event stream fetch the next page of changes without waiting for a new transaction. It
   * is needed when a page contains nothing for this reader, but more pages follow.
   */
  wake: () => void = () => {};

  constructor(
    call: Call<Query, unknown>,
    { paths, after }: { readonly paths: readonly string[]; readonly after: number },
  ) {
    this.#call = call;
    this.#paths = paths;
    this.#after = after;
    this.#told = after;
  }

  /** The new events for this reader; null if the node cannot read them or is stopping. */
  async next(quiet: boolean): Promise<Uint8Array | null> {
    if (this.#call.stopping.aborted) return null;
    const page = await this.#page();
    if (page?.more) this.wake();
    return page && encodeText(this.#textOf(page) + (quiet ? this.#sign() : ""));
  }

  /**
   * The next page of changes; null if the node can no longer read the history. The stream then
   * ends, and the client reconnects or learns the reason.
   */
  async #page(): Promise<ChangePage | null> {
    try {
      return await this.#call.node.changesAfter(this.#after);
    } catch (error) {
      if (error instanceof ProblemError) return null;
      throw error;
    }
  }

  /** Returns a page of changes as text; empty if it contains nothing new for this reader. */
  #textOf({ events, upTo, lostBefore }: ChangePage): string {
    const from = this.#after;
    let text = "";
    if (!this.#begun) {
      // The first chunk makes the server send the headers, and gives the client a position from
      // which it can resume.
      const cluster = this.#clusterId();
      const data = JSON.stringify({ after: from, applied: this.#call.node.applied(), cluster });
      text = `${RETRY}event: begin\nid: ${from}\ndata: ${data}\n\n`;
      this.#begun = true;
    }
    if (lostBefore !== null && lostBefore !== this.#lost) {
      this.#lost = lostBefore;
      const data = JSON.stringify({ after: from, complete_after: lostBefore });
      text += `event: gap\ndata: ${data}\n\n`;
    }
    for (const event of events) {
      const changes = event.changes.filter(({ path }) => this.#wants(path));
      if (changes.length === 0) continue;
      this.#told = event.txn_id;
      text += `id: ${event.txn_id}\ndata: ${this.#dataOf(event, changes)}\n\n`;
    }
    this.#after = upTo;
    return text;
  }

  /**
   * Returns a keepalive. If the reader's position has advanced, the keepalive includes it as an ID
   * without data: the client does not receive an event then, but it will resume from the new
   * position.
   */
  #sign(): string {
    const moved = this.#after > this.#told;
    this.#told = this.#after;
    return `${moved ? `id: ${this.#after}\n\n` : ""}${STILL_HERE}`;
  }

  #wants(path: string): boolean {
    return this.#paths.length === 0 ||
      this.#paths.some((each) => isAtOrBelow(path, each));
  }

  #dataOf(event: ChangeEvent, changes: readonly PathEvent[]): string {
    const { txn_id, time, author, reason } = event;
    const withContent = this.#call.query.content === "true";
    let room = CONTENT_BYTES_MAX;
    const lines = changes.map(({ path, kind, size, data }) => {
      if (!withContent || kind !== "file") return { path, kind, size };
      const fits = data !== null && data.length <= room;
      if (fits) room -= data.length;
      return { path, kind, size, content: fits ? data.toBase64() : null };
    });
    return JSON.stringify({ txn: txnText(txn_id), txn_id, time, author, reason, changes: lines });
  }

  #clusterId(): string | null {
    return this.#call.node.overview().cluster?.id ?? null;
  }
}
