/** Turns the error numbers in FUSE replies back into their names. @module */
import { ERRNO } from "../../../../mod/config/fuse/protocol/errno.ts";
import type { Errno } from "../../../../mod/config/fuse/protocol/requests.ts";

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(ERRNO).map(([name, number]) => [number, name]),
);

/** The name of an error number, or null if pentad does not use it. */
export function errnoName(number: number): Errno | null {
  return (NAMES.get(number) ?? null) as Errno | null;
}
