/** Provides the time from CLOCK_BOOTTIME, and timers that never fire early. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { ClockPort } from "../../ports.ts";
import { Timer } from "./timer.ts";

/** The host's clock. Throws a ProblemError (`node.unsupported-host`) if it cannot be read. */
export function linuxClock(): ClockPort {
  try {
    boottime();
  } catch (cause) {
    const why = `CLOCK_BOOTTIME cannot be read through the C library: ${String(cause)}`;
    throw new ProblemError("node.unsupported-host", why, { cause });
  }
  return {
    now: boottime,
    wallSeconds: () => Date.now() / 1000,
    timer: (fire, slackMs) => new Timer(fire, slackMs),
  };
}
