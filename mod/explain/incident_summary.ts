/** An incident as data from which a client can draw its timeline. Pure. @module */
import type { Incident, TimedEvent } from "./incident.ts";
import { sentenceOf, type Summary, summaryOf, timelineOf } from "./summary.ts";

/** What `GET /v1/explain?summary=true` adds to each incident. */
export interface IncidentSummary extends Summary {
  /** The events without repetitions, each as one sentence. */
  readonly timeline: readonly (Pick<TimedEvent, "ms" | "node" | "stream" | "code"> & {
    readonly sentence: string;
  })[];
  readonly takeovers: readonly Takeover[];
}

/** The phases follow one another, and the last one ends at `ms`. An unknown one is null. */
export interface Takeover {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly ms: number;
  readonly proof: string | null;
  readonly detect_s: number | null;
  readonly fence_s: number | null;
  readonly claim_s: number | null;
  readonly start_s: number | null;
}

export function incidentSummary(incident: Incident): IncidentSummary {
  return {
    ...summaryOf(incident),
    timeline: timelineOf(incident).map((event) => {
      const { ms, node, stream, code } = event;
      return { ms, node, stream, code, sentence: sentenceOf(event) };
    }),
    takeovers: incident.events.filter(({ code, args }) => code === "ha.takeover" && "id" in args)
      .map(takeoverOf),
  };
}

function takeoverOf({ ms, text, args }: TimedEvent): Takeover {
  const seconds = (phase: string) => {
    const found = new RegExp(`\\b${phase}=([\\d.]+)s`).exec(text);
    return found === null ? null : Number(found[1]);
  };
  return {
    id: String(args.id),
    from: String(args.from),
    to: String(args.node),
    ms,
    proof: /\bproof=([\w-]+)/.exec(text)?.[1] ?? null,
    detect_s: seconds("detect"),
    fence_s: seconds("fence"),
    claim_s: seconds("claim"),
    start_s: seconds("start"),
  };
}
