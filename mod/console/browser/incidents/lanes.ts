/** Arranges an incident on a time axis, with a lane for each host. @module */
import type { IncidentSummary, Takeover } from "../../../explain/incident_summary.ts";

/** A lane shows the starts of this many resources; the list of events has all. */
const STARTS_MAX = 6;
const EMPTY_LANES_MAX = 6;
const SHORTEST_MS = 5000;
const TICK_SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600];
const TICKS_MAX = 6;

export type Phase = "detection" | "proof" | "start";

/** Times are milliseconds since 1970. */
export interface Bar {
  readonly phase: Phase;
  readonly from: number;
  readonly to: number;
}

export interface Lane {
  readonly host: string;
  readonly rows: readonly { readonly label: string; readonly bars: readonly Bar[] }[];
  readonly events: IncidentSummary["timeline"];
}

export interface Lanes {
  readonly from: number;
  readonly to: number;
  /** Seconds after `from`. */
  readonly ticks: readonly number[];
  readonly lanes: readonly Lane[];
}

/** The three phases of a takeover. The claim is counted with the start. */
export function barsOf(takeover: Takeover): readonly [Bar, Bar, Bar] {
  const { ms, detect_s: detectS, fence_s: fenceS, claim_s: claimS, start_s: startS } = takeover;
  const proven = ms - 1000 * ((claimS ?? 0) + (startS ?? 0));
  const detected = proven - 1000 * (fenceS ?? 0);
  return [
    { phase: "detection", from: detected - 1000 * (detectS ?? 0), to: detected },
    { phase: "proof", from: detected, to: proven },
    { phase: "start", from: proven, to: ms },
  ];
}

/** With takeovers, the axis covers only them: what follows for minutes would shrink them to nothing. */
export function spanOf({ takeovers, timeline }: IncidentSummary): readonly [number, number] {
  const times = takeovers.length > 0
    ? takeovers.flatMap((each) => [barsOf(each)[0].from, each.ms])
    : timeline.map(({ ms }) => ms);
  return [Math.min(...times), Math.max(...times)];
}

/** `self` is the node that recorded the incident; `members` get a lane even if it is empty. */
export function lanesOf(summary: IncidentSummary, self: string, members: readonly string[]): Lanes {
  const { takeovers, timeline } = summary;
  const [from, last] = spanOf(summary);
  const to = from + 1.06 * Math.max(SHORTEST_MS, last - from);
  const events = timeline.filter(({ ms }) => ms >= from && ms <= to);
  const hosts = new Set([
    ...takeovers.map((each) => each.from),
    ...takeovers.map((each) => each.to),
    ...events.map(({ node }) => node ?? self),
    ...members.length <= EMPTY_LANES_MAX ? members : [],
  ]);
  const lanes = [...hosts].map((host) => ({
    host,
    rows: rowsOf(host, takeovers),
    events: events.filter(({ node }) => (node ?? self) === host),
  }));
  const seconds = (to - from) / 1000;
  const step = TICK_SECONDS.find((each) => seconds / each <= TICKS_MAX) ??
    Math.ceil(seconds / TICKS_MAX);
  const ticks = Array.from({ length: Math.ceil(seconds / step) }, (_, at) => at * step);
  return { from, to, ticks, lanes };
}

/** The lane of a lost host has a row for each way in which its death was proven. */
function rowsOf(host: string, takeovers: readonly Takeover[]): Lane["rows"] {
  const proofs = new Map(
    takeovers.filter(({ from }) => from === host).map((each) => [each.proof, each]),
  );
  const starts = takeovers.filter(({ to }) => to === host).slice(-STARTS_MAX);
  return [
    ...[...proofs].map(([proof, each]) => {
      return { label: `proof: ${proof ?? "unknown"}`, bars: barsOf(each).slice(0, 2) };
    }),
    ...starts.map((each) => ({ label: each.id, bars: barsOf(each).slice(2) })),
  ];
}
