/** Prints server-sent events until the stream ends or the user stops it. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { readEvents, type SseEvent } from "./sse.ts";

/** Which event stream to read, and how to report its end. */
export interface FollowOptions {
  /** Path and query of the API request that returns the stream. */
  readonly address: string;
  /**
   * True if the stream should continue until the user stops it; if false, the end of the stream is
   * not an error.
   */
  readonly follow: boolean;
  /** The ID of the event after which the stream resumes; null if it is not being resumed. */
  readonly last: string | null;
  readonly print: (event: SseEvent) => void;
  /** Describes why the stream ended too early; `last` is the newest event ID that was received. */
  readonly why: (last: string | null) => string;
}

/**
 * Reports a gap in an event stream: the daemon no longer stores some of the requested entries. With
 * `--json`, the gap is reported on standard output, where a program reads the other entries.
 */
export function tellGap(cli: Cli, what: string, data: string): void {
  if (cli.print.format === "json") cli.print.jsonText(`{"gap":${data}}`);
  else cli.io.err(`gap: some ${what} are no longer stored ${data}\n`);
}

/**
 * Prints the events that the daemon streams. Throws `node.unreachable` if the daemon stops, or if
 * this command reads the stream too slowly.
 */
export async function followEvents(cli: Cli, options: FollowOptions): Promise<void> {
  const { address, follow, print, why } = options;
  const signal = follow ? cli.unwanted : cli.io.signal;
  let { last } = options;
  const ended = (cause: unknown) => new ProblemError("node.unreachable", why(last), { cause });
  try {
    for await (const event of readEvents(await cli.client.stream(address, signal))) {
      last = event.id ?? last;
      print(event);
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof ProblemError ? error : ended(error);
  }
  if (follow && !signal.aborted) throw ended(null);
}
