/** The content of the event record: events, and samples of the node's state. Pure. @module */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { type Reason, withReason } from "../../base/reason.ts";
import type { EventLine, Overview, PastEvent, Sample, SampleLine } from "../../node/view.ts";
import { STREAMS } from "../../streams.ts";
import type { Frame } from "./frames.ts";

/** Maximum length of a recorded text, in characters. */
const TEXT_MAX = 2000;
/** The largest time that a `Date` can hold, in milliseconds since 1970. */
const TIME_MAX = 8.64e15;
const FROM: readonly string[] = [...STREAMS, "node"];

/** An event as the core or the daemon reported it. */
export type Told = Pick<EventLine, "stream" | "text" | "code"> & {
  readonly because: Reason | null;
  /**
   * The member that reported the event, and when it happened there; absent for this node's own
   * events.
   */
  readonly from?: {
    readonly node: string;
    readonly ms: number;
    readonly args: Readonly<Record<string, string>>;
  };
};

/** Encodes an event. */
export function encodeEvent(told: Told): Uint8Array {
  const { stream, code, because, from } = told;
  const args = because?.args ?? from?.args;
  return encodeText(JSON.stringify({ stream, text: wholeText(told), code, args, from }));
}

/** Converts an event to the form that it has when read back from the persistent event log. */
export function pastEventOf(
  told: Told,
  { seq, ms }: { readonly seq: number; readonly ms: number },
): PastEvent {
  const { stream, code, because, from } = told;
  const args = because?.args ?? from?.args ?? {};
  const at = new Date(from?.ms ?? ms).toISOString();
  return { seq, at, node: from?.node ?? null, stream, text: wholeText(told), code, args };
}

/** The text of an event with its reason. */
export function wholeText({ text, because }: Told): string {
  return withReason(text, because).slice(0, TEXT_MAX);
}

/** Encodes a sample of the node's state: the values that could give early warning of trouble. */
export function encodeSample(
  { guard, nodes, config, quorate, at, scheduled_copies = [] }: Overview,
  late?: SampleLine["late"],
  lags?: SampleLine["lags"],
): Uint8Array {
  const self = nodes.find((each) => each.self);
  const peers = nodes.filter((each) => !each.self).map(({ name, silent_ms, rtt_ms }) => {
    return [name, silent_ms, rtt_ms] as const;
  });
  const { load = null, memory = null, io_delay = null } = self ?? {};
  const ages = scheduled_copies.flatMap(({ copies }) => copies)
    .flatMap(({ as_of }) => as_of === null ? [] : [Date.parse(at) - Date.parse(as_of)]);
  const sample: SampleLine = {
    ...{ quorate, margin_ms: guard.margin_ms, load, memory, io_delay },
    ...{ free_bytes: config.free_bytes, peers, ...(late && { late }) },
    ...(lags && { lags }),
    ...(ages.length > 0 && { copy_age_ms: Math.max(0, ...ages) }),
  };
  return encodeText(JSON.stringify({ sample }));
}

/** Decodes a sample; null if the frame contains an event, or nothing that can be read. */
export function readSample({ ms, content }: Frame): Sample | null {
  const { quorate, margin_ms, peers, lags, copy_age_ms } = Object(objectIn(content).sample);
  if (typeof margin_ms !== "number" || !Array.isArray(peers)) return null;
  const number = (value: unknown) => typeof value === "number" ? value : null;
  return {
    at: new Date(ms).toISOString(),
    quorate: quorate === true,
    margin_ms,
    copy_age_ms: number(copy_age_ms),
    peers: peers.filter(Array.isArray).map(([name, silent, rtt]) => ({
      name: String(name),
      rtt_ms: number(rtt),
      silent_ms: number(silent),
      lag: number(lags?.[name]),
    })),
  };
}

/**
 * Decodes the statistics on late heartbeats from a sample of the node's state; null if the frame
 * has none.
 */
export function readLateness({ content }: Frame): SampleLine["late"] | null {
  const { late } = (objectIn(content).sample ?? {}) as { readonly late?: unknown };
  if (!Array.isArray(late)) return null;
  const [node, lateMs, beatMs] = late as unknown[];
  const isRight = typeof node === "string" && typeof lateMs === "number" && lateMs >= 0 &&
    typeof beatMs === "number" && beatMs > 0;
  return isRight ? [node, lateMs, beatMs] : null;
}

/** Decodes an event; null if the frame contains a sample, or nothing that can be read. */
export function readEvent({ seq, ms, content }: Frame): PastEvent | null {
  const { stream, text, code = null, args = {}, from } = objectIn(content);
  if (typeof stream !== "string" || !FROM.includes(stream) || typeof text !== "string") return null;
  if (text.length > TEXT_MAX || (code !== null && typeof code !== "string")) return null;
  const known = Object.entries(typeof args === "object" && args !== null ? args : {})
    .filter(([, value]) => typeof value === "string" || typeof value === "number");
  const member = memberIn(from);
  return {
    ...{ seq, at: new Date(member?.ms ?? ms).toISOString(), node: member?.node ?? null },
    ...{ stream: stream as PastEvent["stream"], text, code },
    args: Object.fromEntries(known) as PastEvent["args"],
  };
}

/** Which member reported an event; null if this node did. */
function memberIn(from: unknown): { readonly node: string; readonly ms: number } | null {
  if (typeof from !== "object" || from === null) return null;
  const { node, ms } = from as Record<string, unknown>;
  const isRight = typeof node === "string" && typeof ms === "number" && Math.abs(ms) < TIME_MAX;
  return isRight ? { node, ms } : null;
}

function objectIn(content: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(decodeText(content) ?? "");
    return typeof value === "object" && value !== null ? value as Record<string, unknown> : {};
  } catch {
    return {};
  }
}
