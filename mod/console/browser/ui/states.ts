/** The word and the tone with which each state is shown. @module */
import { capitalized } from "./format.ts";

/** Each tone has a colour and a shape of its own. */
export type Tone = "good" | "warn" | "bad" | "busy" | "idle" | "note";

export interface Shown {
  readonly tone: Tone;
  readonly text: string;
}

const STATES: Readonly<Record<string, readonly [Tone, string]>> = {
  // Resources
  started: ["good", "Running"],
  stopped: ["idle", "Stopped"],
  disabled: ["idle", "Disabled"],
  ignored: ["idle", "Ignored"],
  request_start: ["busy", "Starting"],
  request_stop: ["busy", "Stopping"],
  relocate: ["busy", "Moving"],
  migrate: ["busy", "Migrating"],
  fence: ["bad", "Host lost"],
  recovery: ["bad", "Needs a host"],
  freeze: ["warn", "Frozen"],
  error: ["bad", "Failed"],
  // Hosts
  online: ["good", "Online"],
  maintenance: ["idle", "In maintenance"],
  stopping: ["busy", "Shutting down"],
  isolated: ["warn", "Out of contact"],
  unheard: ["bad", "Out of contact"],
  down: ["bad", "Down"],
  // Streams
  ok: ["good", "OK"],
  idle: ["idle", "Idle"],
  degraded: ["warn", "Degraded"],
  failed: ["bad", "Failed"],
};

/** A state of a later version is shown by its own name. */
export function shownState(state: string): Shown {
  const [tone, text] = STATES[state] ?? ["warn", capitalized(state)];
  return { tone, text };
}
