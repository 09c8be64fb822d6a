/** A number with its noun. @module */

/** Returns `1 file` or `2 files`, for a noun whose plural ends in "s". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
