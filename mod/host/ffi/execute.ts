/** Replaces this process with another program: execv(3). @module */
import { addressOf, cString, openLibc } from "./libc.ts";

/**
 * Runs a command in place of this process, which keeps its ID, environment and terminal.
 * Returns only if that is not possible.
 */
export function execute(command: readonly [string, ...string[]]): void {
  try {
    // int execv(const char *path, char *const argv[]);
    const { execv } = openLibc({ execv: { parameters: ["buffer", "buffer"], result: "i32" } });
    const words = command.map((word) => cString(word));
    const pointers = words.map((word) => addressOf(word));
    // The argument list must end with a null pointer.
    execv(words[0] ?? new Uint8Array(1), new BigUint64Array([...pointers, 0n]));
  } catch {
    // Return to the caller if Deno was started without permission to call the C library.
  }
}
