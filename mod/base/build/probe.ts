/** How a thread or a helper process tells the build's check that it has loaded. @module */

/** The name of a thread, or the only argument of a helper, that should answer with this word. */
export const PROBE = "--load-only";

/** The last statement of each thread's entry module. */
export function answerProbe(): void {
  const scope = globalThis as unknown as { name: string; postMessage(message: string): void };
  if (scope.name === PROBE) scope.postMessage(PROBE);
}
