/** The interface that all cores implement. The cores make all of pentad's decisions. @module */
import type { Instant } from "./time.ts";

/**
 * A state machine without I/O. `step` accepts any event in any state, and is synchronous and
 * deterministic: the same events at the same instants produce the same effects, in the daemon and
 * in the simulator.
 *
 * Rules that every core follows (each prevents a known failure):
 * 1. `step` never throws because of external events; only `assert` throws.
 * 2. Effects run in list order, and a `persist` effect is a barrier for those after it.
 * 3. A crash may happen between any two effects.
 * 4. When an effect completes, the core receives an event with the tag of that effect.
 */
export interface Core<Event, Effect> {
  /** Processes one event; returns the effects to carry out, in order. */
  step(event: Event, now: Instant): Effect[];
  /** The next instant at which `step` needs a `tick`; `NEVER` if there is none. */
  deadline(): Instant;
}
