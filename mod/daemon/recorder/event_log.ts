/**
 * The newest events in memory, for `pentad events` and the API. Routine events, which every
 * heartbeat causes, have a ring buffer of their own so that they cannot push out the important
 * ones.
 *
 * @module
 */
import { type Reason, withReason } from "../../base/reason.ts";
import { Ring } from "../../base/ring.ts";
import type { EventLine } from "../../node/view.ts";
import type { Saying } from "../../streams.ts";
import type { EventRecord } from "./event_record.ts";

/** Maximum number of stored non-routine events. */
export const LINES_MAX = 8192;
/** Maximum number of stored routine events. */
export const ROUTINE_MAX = 2048;

/** An event as it is stored; its time and reason are formatted only when it is read. */
interface Kept extends Pick<EventLine, "stream" | "text" | "routine" | "code"> {
  readonly seq: number;
  readonly because: Reason | null;
  /** When the event occurred, in milliseconds since 1970. */
  readonly ms: number;
}

type Line = Pick<EventLine, "stream" | "text" | "routine" | "code">;

/** Stores events in two ring buffers and notifies listeners. */
export class Recorder {
  readonly #node: () => string;
  readonly #record: Pick<EventRecord, "note"> | null;
  readonly #lines = new Ring<Kept>(LINES_MAX);
  readonly #routine = new Ring<Kept>(ROUTINE_MAX);
  readonly #listeners = new Set<(line: EventLine) => void>();
  #seq = 0;
  /** Sequence number of the newest dropped event that was not a routine event. */
  #dropped = 0;

  /** Important events are also written to `record`, the persistent event log, if one is given. */
  constructor(node: () => string, record: Pick<EventRecord, "note"> | null = null) {
    this.#node = node;
    this.#record = record;
  }

  /** Sequence number of the newest event that is not routine; 0 if there is none. */
  get newest(): number {
    return this.#lines.at(this.#lines.length - 1)?.seq ?? 0;
  }

  /** Records a log line from a core. */
  say(saying: Saying): void {
    const { stream, text, routine, because } = saying;
    this.#keep({ stream, text, routine, code: because?.code ?? null }, because);
  }

  /** Records an event. */
  write(line: Line): void {
    this.#keep(line, null);
  }

  #keep({ stream, text, routine, code }: Line, because: Reason | null): void {
    const line: Kept = { seq: ++this.#seq, ms: Date.now(), stream, text, routine, code, because };
    if (routine) this.#routine.push(line);
    else {
      this.#dropped = this.#lines.push(line)?.seq ?? this.#dropped;
      this.#record?.note(line);
    }
    if (this.#listeners.size === 0) return;
    const whole = this.#whole(line);
    for (const listener of this.#listeners) listener(whole);
  }

  #whole({ seq, ms, stream, text, routine, code, because }: Kept): EventLine {
    const at = new Date(ms).toISOString();
    return { seq, at, node: this.#node(), stream, text: withReason(text, because), routine, code };
  }

  /**
   * Returns the oldest stored events after sequence number `after`, at most `most`, and whether
   * events in between have been dropped. The cost depends on how many events are returned, not on
   * how many are stored.
   */
  after(after: number, most = Infinity): { lines: EventLine[]; gap: boolean } {
    const lines: EventLine[] = [];
    let [at, routineAt] = [placeBehind(this.#lines, after), placeBehind(this.#routine, after)];
    while (lines.length < most) {
      const [line, routine] = [this.#lines.at(at), this.#routine.at(routineAt)];
      const next = routine === undefined || (line !== undefined && line.seq < routine.seq)
        ? line
        : routine;
      if (next === undefined) break;
      if (next === line) at++;
      else routineAt++;
      lines.push(this.#whole(next));
    }
    return { lines, gap: after > 0 && after < this.#dropped };
  }

  /** Calls `listener` for each new event until the returned function is called. */
  listen(listener: (line: EventLine) => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }
}

/**
 * Returns the index in `lines` of the first event after sequence number `seq`, found by binary
 * search.
 */
function placeBehind(lines: Ring<Kept>, seq: number): number {
  let [low, high] = [0, lines.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((lines.at(middle)?.seq ?? Infinity) <= seq) low = middle + 1;
    else high = middle;
  }
  return low;
}
