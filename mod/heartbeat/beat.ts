/** Converts between this node's state and the content of a heartbeat. @module */
import { SOLE_COPY_WEIGHT } from "../base/cluster/vitals.ts";
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import type { Position, View, Vitals } from "../streams.ts";
import { votesOf } from "./quorum.ts";
import { type Beat, type Echo, lowSpaceIn, shortWatchdogIn } from "./wire.ts";

const U16_MAX = 0xffff;
const U32_MAX = 0xffffffff;

/** Everything that a heartbeat is built from. */
export interface BeatParts {
  readonly spec: ClusterSpec;
  readonly self: NodeId;
  readonly view: View;
  readonly echoes: readonly Echo[];
  readonly position: Position | null;
  readonly vitals: Vitals | null;
}

/** Builds a heartbeat. Values out of range are clamped. */
export function beatOf({ spec, self, view, echoes, position, vitals }: BeatParts): Beat {
  return {
    cluster: spec.id,
    vote: votesOf(spec, self),
    expected: view.expected,
    epoch: view.epoch,
    online: view.online,
    echoes,
    term: position?.term ?? 0,
    index: position?.committed ?? 0,
    crc32: position?.crc32 ?? 0,
    load: thousandths(vitals?.load),
    memory: thousandths(vitals?.memory),
    ioDelay: thousandths(vitals?.ioDelay),
    armed: vitals?.armed ?? false,
    guardMarginMs: cut(vitals?.guardMarginMs, U32_MAX),
    // The highest value stands for the only current copy.
    diskLocks: (vitals?.diskLocks ?? 0) >= SOLE_COPY_WEIGHT
      ? U16_MAX
      : cut(vitals?.diskLocks, U16_MAX - 1),
    resources: cut(vitals?.resources, U16_MAX),
  };
}

/** Extracts the sender's load, memory use and other vitals from a heartbeat. */
export function vitalsOf(beat: Beat, sender: NodeId): Vitals {
  return {
    load: beat.load / 1000,
    memory: beat.memory / 1000,
    ioDelay: beat.ioDelay / 1000,
    armed: beat.armed,
    guardMarginMs: beat.guardMarginMs,
    diskLocks: beat.diskLocks === U16_MAX ? SOLE_COPY_WEIGHT : beat.diskLocks,
    resources: beat.resources,
    ...(lowSpaceIn(beat, sender) && { lowSpace: true }),
    ...(shortWatchdogIn(beat, sender) && { shortWatchdog: true }),
  };
}

function thousandths(fraction: number | undefined): number {
  return cut((fraction ?? 0) * 1000, U16_MAX);
}

function cut(value: number | undefined, max: number): number {
  return value === undefined || !(value > 0) ? 0 : Math.min(max, Math.round(value));
}
