/** Reads whether the wall clock is synchronised, with adjtimex(2). @module */
import { HERE } from "./abi.ts";
import { openLibc } from "./libc.ts";

/** Size of the buffer for adjtimex(2), which is larger than struct timex in linux/timex.h. */
export const TIMEX_BYTES = 256;
/**
 * Offset of `int status` in struct timex, after `modes` (padded to a long), offset, freq, maxerror
 * and esterror.
 */
export const STATUS_AT = 40;
/** TIME_ERROR is what adjtimex(2) returns if the clock is not synchronised. */
const { STA_UNSYNC, TIME_ERROR } = HERE;

/**
 * True if a time service keeps the wall clock synchronised; null if the kernel does not report it.
 */
export function isClockKept(): boolean | null {
  try {
    const { adjtimex } = openLibc({
      // int adjtimex(struct timex *buf);
      adjtimex: { parameters: ["buffer"], result: "i32" },
    });
    // The `modes` field of struct timex is zero, so adjtimex(2) only reads the clock's state.
    const timex = new Uint8Array(TIMEX_BYTES);
    const state = adjtimex(timex);
    if (state < 0) return null;
    const status = new DataView(timex.buffer).getInt32(STATUS_AT, true);
    return state !== TIME_ERROR && (status & STA_UNSYNC) === 0;
  } catch {
    return null;
  }
}
