/**
 * Decides how fast a long resynchronization or comparison runs. Pure.
 *
 * Ten times a second, DRBD requests up to half of `max-buffers` pages, and the service's writes wait
 * behind them. So fixed buffers either waste a fast link or stall the service on a slow one, and
 * the service keeps only the share of the time that the job leaves unused. Both the buffers and the
 * limit therefore follow from the rate that the hardware has just reached.
 *
 * @module
 */
import { type DiskTuning, parseRate } from "../../base/cluster/disk_tuning.ts";

const MIB = 1024 ** 2;
/** DRBD's default buffers permit this rate. No job is slowed down further. */
const BASE_RATE = 40 * MIB;
/** Below this rate, the hardware is the limit, and the resource file's options are right. */
const PACED_FROM = 24 * MIB;
/** Rates and buffers change in steps that request whole MiB, which keeps a thin target thin. */
const STEP = { rate: 10 * MIB, buffers: 512 } as const;
/** DRBD's default and its maximum, in pages. */
export const BUFFERS = { least: 2048, most: 131_072 } as const;
const TOP_RATE = BUFFERS.most / STEP.buffers * STEP.rate;
/** The share of the hardware's rate that a job gets while a disk is in use. */
const BUSY_SHARE = 0.2;
/** The hardware's rate is known after so many samples without a limit and without a gain. */
const PROBE_SAMPLES = 3;
const GAIN = 1.25;
/** A job that stays below this share of its limit is held back by the hardware. */
const SLOWER = 0.6;
/** After so many samples with a limit, the hardware's rate is measured again. */
const LIMITED_SAMPLES = 600;
/** With any of these, the user has set up DRBD's own rate controller. */
const CONTROLLER = ["c-plan-ahead", "c-fill-target", "c-delay-target", "resync-rate"];

/** Rates are in bytes per second. */
export interface Pace {
  readonly rate: number;
  readonly buffers: number;
  /** Null while the job may take all there is. */
  readonly limit: number | null;
  /** Counts toward {@link PROBE_SAMPLES} without a limit, and {@link LIMITED_SAMPLES} with one. */
  readonly samples: number;
}

/** Returns the pace after a sample of about a second; null while the job needs none. */
export function advancePace(before: Pace | null, rate: number, isBusy: boolean): Pace | null {
  if (before === null && rate < PACED_FROM) return null;
  const pace = before ?? { rate: 0, buffers: BUFFERS.least, limit: null, samples: 0 };
  const recent = Math.max(rate, pace.rate);
  const next = { ...pace, rate, buffers: sizeBuffers(pace.buffers, recent) };
  const share = Math.max(BASE_RATE, roundRate(BUSY_SHARE * recent));

  if (pace.limit === null) {
    const samples = pace.samples + Number(rate <= GAIN * pace.rate);
    const mustYield = isBusy && samples >= PROBE_SAMPLES;
    return mustYield ? { ...next, limit: share, samples: 0 } : { ...next, samples };
  }

  if (!isBusy || pace.samples >= LIMITED_SAMPLES) return { ...next, limit: null, samples: 0 };
  // The hardware can become slower, as when the empty part of a thin disk is followed by data.
  const limit = recent < SLOWER * pace.limit ? share : pace.limit;
  return { ...next, limit, samples: pace.samples + 1 };
}

/** Returns buffers for twice the rate, unless the present ones are close to that. */
function sizeBuffers(present: number, rate: number): number {
  const steps = rate / STEP.rate;
  const headroom = present / STEP.buffers / steps;
  if (headroom >= 1.75 && headroom <= 3) return present;
  return Math.min(BUFFERS.most, Math.max(BUFFERS.least, Math.ceil(2 * steps) * STEP.buffers));
}

function roundRate(rate: number): number {
  return Math.floor(rate / STEP.rate) * STEP.rate;
}

/** Returns the options that replace the resource file's. It never names one of the user's `tuning`. */
export function tuneForPace({ buffers, limit }: Pace, tuning: DiskTuning): DiskTuning {
  const ceiling = parseRate(tuning["c-max-rate"]) ?? TOP_RATE;
  if (ceiling < BASE_RATE) return {};

  const rate = Math.min(roundRate(ceiling), "c-min-rate" in tuning ? Infinity : limit ?? Infinity);
  const rates = CONTROLLER.some((option) => option in tuning)
    ? { "c-min-rate": `${BASE_RATE / MIB}M` }
    : { "c-min-rate": "0", "c-plan-ahead": "0", "resync-rate": `${rate / MIB}M` };
  const options = Object.entries({ ...rates, "max-buffers": `${buffers}` });
  return Object.fromEntries(options.filter(([option]) => !(option in tuning)));
}
