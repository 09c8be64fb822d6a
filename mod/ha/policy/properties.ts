/** Reads the properties `on_start`, `on_stop`, `reload` and `failback_delay` of a resource. @module */
import { splitWords } from "../../base/text/words.ts";
import type { Millis } from "../../base/time.ts";
import { RELOAD_SIGNALS, signalIn } from "../agents/reload.ts";

/** Each setting is absent unless the definition has it. */
export interface PolicySettings {
  /** Runs on the resource's node once the resource counts as running. */
  readonly onStart?: readonly string[];
  /** Runs on the resource's node once a resource that had been running is down. */
  readonly onStop?: readonly string[];
  /** The signal, or the command, with which the resource is reloaded. */
  readonly reload?: readonly string[];
  /** How long a move back to a preferred node must have been possible before it is made. */
  readonly failbackDelayMs?: Millis;
}

/** Reads the settings, and calls `doubt` for each that is invalid. */
export function readPolicy(
  properties: ReadonlyMap<string, string>,
  doubt: (why: string) => void,
): PolicySettings {
  const [onStart, onStop, reload] = ["on_start", "on_stop", "reload"].map((key) => {
    const text = properties.get(key);
    if (text === undefined) return undefined;
    const words = splitWords(text) ?? [];
    if (words.length > 0) return words;
    doubt(`the property "${key}" cannot be read`);
    return undefined;
  });
  const signal = signalIn(reload ?? []);
  const isHarmful = signal !== null && !RELOAD_SIGNALS.includes(signal);
  if (isHarmful) doubt(`reload "${signal}" is not one of ${RELOAD_SIGNALS.join(", ")}`);
  const delay = properties.get("failback_delay") ?? "0";
  const isNumber = /^\d{1,6}$/.test(delay);
  if (!isNumber) doubt(`failback_delay "${delay}" is not a number from 0 to 999999`);
  const failbackDelayMs = isNumber ? 1000 * Number(delay) : 0;
  return {
    ...(onStart && { onStart }),
    ...(onStop && { onStop }),
    ...(reload && !isHarmful && { reload }),
    ...(failbackDelayMs > 0 && { failbackDelayMs }),
  };
}
