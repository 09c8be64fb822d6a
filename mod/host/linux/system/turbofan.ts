/**
 * Pauses Turbofan, V8's best and largest compiler. V8 counts a function's calls but not their rate,
 * so it would go on compiling an idle daemon long after its start. That gains little, and keeps
 * several MiB of the compiler in memory.
 *
 * @module
 */

/** V8's switch has no API, only this intrinsic, which needs `--allow-natives-syntax`. */
const SWITCH = "(isOn) => %SetBatterySaverMode(isOn)";

/**
 * Returns a function that pauses or resumes Turbofan in this thread. Compiled code stays in use, and
 * Maglev goes on compiling. It does nothing in a program that runs from source, which lacks the flag.
 */
export function turbofanPauser(): (isPaused: boolean) => void {
  try {
    return new Function(`return ${SWITCH}`)();
  } catch {
    return () => {};
  }
}
