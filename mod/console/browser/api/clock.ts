/** Waiting, and the age of an answer. @module */
import { useEffect, useReducer } from "preact/hooks";

const CHECK_MS = 250;

/** A reading of both clocks. */
export interface Moment {
  readonly wall: number;
  readonly monotonic: number;
}

export function now(): Moment {
  return { wall: Date.now(), monotonic: performance.now() };
}

/** The monotonic clock stands still while a laptop sleeps, and the other one can be set back. */
export function ageOf({ wall, monotonic }: Moment): number {
  return Math.max(Date.now() - wall, performance.now() - monotonic);
}

/** Waits, and then until the tab is visible: a hidden tab asks the cluster nothing. */
export async function pause(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
  if (!document.hidden) return;
  await new Promise((resolve) => {
    document.addEventListener("visibilitychange", resolve, { once: true });
  });
}

/** Returns a value that depends on the time or on the tab's visibility, and renders it when it changes. */
export function useClocked<Value>(read: () => Value): Value {
  const value = read();
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    const check = () => read() !== value && render();
    const timer = setInterval(check, CHECK_MS);
    document.addEventListener("visibilitychange", check);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", check);
    };
  });
  return value;
}
