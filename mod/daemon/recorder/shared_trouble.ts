/**
 * Reports this node's trouble events (those that indicate a problem) to the other members, and
 * records theirs. This lets every node explain an incident whose cause was visible to only one
 * node, such as a loose cable.
 *
 * Each event is sent immediately. A member that is unreachable at the time receives the newest
 * events when it reconnects, and skips those that it already has.
 *
 * @module
 */
import type { Member } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { oneLine } from "../../base/text/one_line.ts";
import { isForOthers, isTrouble, sentenceOf } from "../../explain/mod.ts";
import {
  decodeTrouble,
  encodeTrouble,
  type Trouble,
  TROUBLE_MAX,
  TROUBLE_TEXT_MAX,
} from "../../ha/mod.ts";
import type { PastEvent } from "../../node/view.ts";
import { type Told, wholeText } from "./recorded_event.ts";

/** Maximum number of arguments of an event, and maximum length of each in characters. */
const [ARGS_MAX, ARG_MAX] = [8, 100];
/**
 * Time window for rate limiting: if a full message's worth of events occurs within it, the node
 * stops sending each new event to the other members immediately.
 */
const FLOOD_MS = 10_000;
/** Maximum age of the events that are sent to a member when it reconnects: 24 hours. */
const NEWS_MS = 24 * 60 * 60 * 1000;

/**
 * Number of recent problem events (its "last words") that a node writes to the shared disk or
 * witness when its lease is about to expire.
 */
const WORDS_MAX = 8;
/**
 * An event counts as already recorded if one with the same code was recorded within this time of
 * it.
 */
const SAME_MS = 2000;

/**
 * A member's last words (the final events that it wrote to a shared disk or witness), and where
 * they were found.
 */
export interface FoundWords {
  readonly member: Pick<Member, "id" | "name">;
  readonly words: Uint8Array;
  readonly place: "disk" | "witness";
  /** The other member's events that this node has already recorded, used to skip duplicates. */
  readonly known: readonly Pick<PastEvent, "code" | "at">[];
}

/** What this node needs to talk to the others. */
export interface SharedTroubleParts {
  /** Identifies this run of the daemon: 16 hex digits. */
  readonly run: string;
  /** Sends a message to all other members. */
  readonly tellAll: (bytes: Uint8Array) => void;
  /** Records an event that another member reported. */
  readonly record: (told: Told) => void;
  /** The wall clock, in milliseconds since 1970. */
  readonly now: () => number;
}

/** Exchanges trouble events with the other members. */
export class SharedTrouble {
  readonly #parts: SharedTroubleParts;
  #own: Trouble["events"] = [];
  /**
   * This node's most recent problem events of any kind. They become its last words, which it writes
   * to the shared disk or witness before its lease expires.
   */
  #newest: Trouble["events"] = [];
  #seq = 0;
  #onNews: () => void = () => {};
  /** For each member, the newest of its events that this node has recorded. */
  readonly #known = new Map<NodeId, { readonly run: string; readonly seq: number }>();

  /**
   * For each member, the newest event that this node has read among those that the member saved on
   * a shared disk or witness (its "last words").
   */
  readonly #words = new Map<NodeId, { readonly run: string; readonly seq: number }>();

  constructor(parts: SharedTroubleParts) {
    this.#parts = parts;
  }

  /** Sets the callback that runs whenever this node has a new problem event. */
  onNews(run: () => void): void {
    this.#onNews = run;
  }

  /**
   * Adds a local event, and sends it to the other members unless they can observe it
   * themselves.
   */
  note(told: Told): void {
    const { stream, code } = told;
    if (code === null || !(isForOthers(code) || isTrouble(code))) return;
    const text = oneLine(wholeText(told), TROUBLE_TEXT_MAX);
    const args = Object.entries(told.because?.args ?? {}).slice(0, ARGS_MAX)
      .map(([name, value]) => ({ name, value: oneLine(String(value), ARG_MAX) }));
    const event = { seq: ++this.#seq, at: this.#parts.now(), stream, code, text, args };
    this.#newest = [...this.#newest, event].slice(-WORDS_MAX);
    this.#onNews();
    if (!isForOthers(code)) return;
    this.#own = [...this.#own, event].slice(-TROUBLE_MAX);
    // Stop sending during a flood of events, as when thousands of resources move at once.
    const [oldest] = this.#own;
    const isFlood = this.#own.length === TROUBLE_MAX && event.at - (oldest?.at ?? 0) < FLOOD_MS;
    if (!isFlood) this.#parts.tellAll(this.#encode([event]));
  }

  /**
   * Sends this node's recent problem events to a member that may have missed them. Must be called
   * whenever a member becomes reachable again; `tell` sends a message to that member.
   */
  onConnected(tell: (bytes: Uint8Array) => void): void {
    const since = this.#parts.now() - NEWS_MS;
    const news = this.#own.filter(({ at }) => at >= since);
    if (news.length > 0) tell(this.#encode(news));
  }

  /** Records the events that another member reports. */
  onMessage({ id, name: node }: Pick<Member, "id" | "name">, bytes: Uint8Array): void {
    const trouble = decodeTrouble(bytes);
    if (trouble === null) return;
    const { run, events } = trouble;
    const known = this.#known.get(id);
    for (const { seq, at, stream, code, text, args } of events) {
      if (known?.run === run && seq <= known.seq) continue;
      // The sender's clock may differ from this node's, so compute the event's age on the sender's
      // clock, and subtract it from the local time.
      const age = Math.min(Math.max(0, trouble.now - at), NEWS_MS);
      const from = { node, ms: Math.round(this.#parts.now() - age) };
      const values = Object.fromEntries(args.map(({ name, value }) => [name, value]));
      this.#parts.record({ stream, text, code, because: null, from: { ...from, args: values } });
    }
    const newest = Math.max(known?.run === run ? known.seq : 0, ...events.map(({ seq }) => seq));
    this.#known.set(id, { run, seq: newest });
  }

  /**
   * Encodes this node's most recent problem events in at most `bytesMax` bytes; null if there are
   * none.
   */
  newest(bytesMax: number): Uint8Array | null {
    for (let events = this.#newest; events.length > 0; events = events.slice(1)) {
      const bytes = this.#encode(events);
      if (bytes.length <= bytesMax) return bytes;
    }
    return null;
  }

  /**
   * Returns the time span covered by a node's last words (the final events that it wrote to a
   * shared disk or witness); null if they cannot be read.
   */
  spanOf(words: Uint8Array): { readonly from: number; readonly to: number } | null {
    const times = decodeTrouble(words)?.events.map(({ at }) => at) ?? [];
    if (times.length === 0) return null;
    return { from: Math.min(...times) - SAME_MS, to: Math.max(...times) + SAME_MS };
  }

  /**
   * Records a member's last words (the final events that it wrote to a shared disk or witness),
   * skipping events that are already known.
   */
  onLastWords({ member: { id, name: node }, words, place, known }: FoundWords): void {
    const trouble = decodeTrouble(words);
    if (trouble === null) return;
    const { run, events } = trouble;
    const told = this.#known.get(id);
    const found = this.#words.get(id);
    const now = this.#parts.now();
    for (const { seq, at, stream, code, text, args } of events) {
      if (told?.run === run && seq <= told.seq && isForOthers(code)) continue;
      if (found?.run === run && seq <= found.seq) continue;
      if (
        known.some((each) => each.code === code && Math.abs(Date.parse(each.at) - at) < SAME_MS)
      ) {
        continue;
      }
      const said = sentenceOf({ text, node: null });
      const values = Object.fromEntries(args.map(({ name, value }) => [name, value]));
      // It is unknown how long ago the other node saved this event on the disk or witness, so use
      // the event's own timestamp, clamped to a plausible range.
      const ms = Math.round(Math.min(Math.max(at, now - NEWS_MS), now));
      this.#parts.record({
        ...{ stream, code, because: null, from: { node, ms, args: values } },
        text: `this node's final report, saved on the ` +
          `${place === "disk" ? "shared disk" : place}: ${said}`,
      });
    }
    this.#words.set(id, { run, seq: Math.max(0, ...events.map(({ seq }) => seq)) });
  }

  #encode(events: Trouble["events"]): Uint8Array {
    const { run, now } = this.#parts;
    return encodeTrouble({ run, now: now(), events });
  }
}
