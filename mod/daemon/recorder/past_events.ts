/** Reads a node's recorded events, whether or not the node is running. @module */
import type { PastEvents, PastEventsRequest, SamplesRequest } from "../../api/node/running_node.ts";
import { SAMPLE_MS } from "../../base/timing.ts";
import { type LatenessSample, type ProvenTiming, provenTiming } from "../../explain/mod.ts";
import type { PastEvent, Sample } from "../../node/view.ts";
import { RECORD_FILE } from "./event_record.ts";
import type { Frame } from "./frames.ts";
import { readEvent, readLateness, readSample } from "./recorded_event.ts";
import { type FrameRange, framesOf } from "./ring_reader.ts";

/** Returns the newest events in the requested range; none if nothing has been recorded yet. */
export function pastEvents(state: string, { limit, ...range }: PastEventsRequest): PastEvents {
  const events: PastEvent[] = [];
  for (const frame of recordedIn(state, range)) {
    const event = readEvent(frame);
    if (event === null) continue;
    if (events.length === limit) return { events: events.reverse(), more: true };
    events.push(event);
  }
  return { events: events.reverse(), more: false };
}

/** Returns the newest samples in the requested range, oldest first. */
export function pastSamples(state: string, { limit, ...range }: SamplesRequest): Sample[] {
  return recordedIn(state, { ...range, below: Infinity }).map(readSample)
    .filter((sample) => sample !== null).take(limit).toArray().reverse();
}

/** Evaluates the timing profiles against the heartbeats recorded since `from`. */
export function pastTiming(state: string, from: number): ProvenTiming {
  return provenTiming(latenessIn(state, from));
}

function* latenessIn(state: string, from: number): Generator<LatenessSample> {
  for (const frame of recordedIn(state, { from, to: Infinity, below: Infinity })) {
    const late = readLateness(frame);
    if (!late) continue;
    const [node, lateMs, beatMs] = late;
    yield { at: new Date(frame.ms).toISOString(), spanMs: SAMPLE_MS, node, lateMs, beatMs };
  }
}

/** Yields the entries of the persistent event log that fall within `range`, newest first. */
function* recordedIn(state: string, range: FrameRange): Generator<Frame> {
  try {
    using file = Deno.openSync(`${state}/${RECORD_FILE}`);
    yield* framesOf(file, range);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
