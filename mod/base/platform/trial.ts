/** What a member is asked to try on its host, and what it reports. Pure. @module */
import { bool, type Infer, list, option, struct, text, u16, u64 } from "../codec/schema.ts";
import type { Finding } from "../requirements/requirement.ts";
import type { Firewall } from "./firewall.ts";

export const TARGETS_MAX = 512;

export const TRIAL = struct({
  /** Load DRBD. */
  module: bool,
  /** Attach a small volume where one of this size would go. */
  volume: option(struct({ from: text(4096), size: u64 })),
  /** Ask systemd whether it holds the watchdog. */
  watchdog: bool,
  /** Connect to these over TCP. */
  targets: list(struct({ host: text(255), port: u16 }), TARGETS_MAX),
});
export type Trial = Infer<typeof TRIAL>;

export const NO_TRIAL: Trial = { module: false, volume: null, watchdog: false, targets: [] };

/** `unused`: the packet has arrived, but nothing listens. `unknown`: it could not be sent. */
export type PortState = "open" | "unused" | "blocked" | "unknown";

export interface TrialFinding extends Finding {
  /** True if it is a risk or a suspicion, and no reason to refuse anything. */
  readonly isMinor?: true;
}

/** A volume group, a thin pool, or the path of an empty disk. */
export interface PlaceRoom {
  readonly name: string;
  readonly roomBytes: number;
}

export interface VolumeReport {
  readonly findings: readonly TrialFinding[];
  /** The room that there is, if the volume does not fit. Version 0.3.0 never reports it. */
  readonly roomBytes?: number;
  /** Present if the volume would be thin, and larger than the free room of its pool. */
  readonly exceedsPool?: true;
  /** Present if the volume would be a file. */
  readonly fasterPlaces?: readonly PlaceRoom[];
}

export interface TrialReport extends VolumeReport {
  /** One for each target. */
  readonly states: readonly PortState[];
  /** Only looked for if there are targets. */
  readonly firewall: Firewall | null;
  /** With `module`: why the host could not mount a disk with snapshots. Version 0.4.0 omits it. */
  readonly poolObstacle?: string | null;
}
