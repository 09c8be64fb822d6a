/** Waits in real time. Each function clears its timer, so none keeps a process alive. @module */
import type { Millis } from "../base/time.ts";

/** Waits for `ms`, or until `signal` aborts. Returns false if it has aborted. */
export async function sleep(ms: Millis, signal?: AbortSignal): Promise<boolean> {
  if (signal?.aborted) return false;
  const aborted = Promise.withResolvers<Event>();
  signal?.addEventListener("abort", aborted.resolve);
  const event = await within(ms, aborted.promise);
  signal?.removeEventListener("abort", aborted.resolve);
  return event === null;
}

/** Returns the result of `work`, or null if it takes longer than `ms`. The work then goes on. */
export async function within<Value>(ms: Millis, work: Promise<Value>): Promise<Value | null> {
  const late = Promise.withResolvers<null>();
  const timer = setTimeout(() => late.resolve(null), ms);
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Waits for a condition. Returns false if it has not come true in time. */
export async function poll(
  isMet: () => boolean | Promise<boolean>,
  { limitMs, everyMs }: { readonly limitMs: Millis; readonly everyMs: Millis },
): Promise<boolean> {
  const deadline = performance.now() + limitMs;
  // deno-lint-ignore no-await-in-loop -- polls
  while (!await isMet()) {
    if (performance.now() > deadline) return false;
    // deno-lint-ignore no-await-in-loop -- polls
    await sleep(everyMs);
  }
  return true;
}
