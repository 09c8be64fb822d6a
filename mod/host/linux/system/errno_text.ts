/** Describes system call errors for use in messages. @module */
import { getSystemErrorMap } from "node:util";
import { EBADE, EDQUOT, EOPNOTSUPP } from "../../ffi/file.ts";

/**
 * Errno values for which the runtime has no description, or only one that is specific to sockets.
 */
const OTHERS: ReadonlyMap<number, readonly [string, string]> = new Map([
  [EBADE, ["EBADE", "reservation conflict"]],
  [EOPNOTSUPP, ["EOPNOTSUPP", "operation not supported"]],
  [EDQUOT, ["EDQUOT", "disk quota exceeded"]],
]);

/** Describes an errno, for example as `EINVAL (invalid argument)`. */
export function errnoText(code: number): string {
  const known = OTHERS.get(code) ?? getSystemErrorMap().get(-code);
  return known === undefined ? `errno ${code}` : `${known[0]} (${known[1]})`;
}
