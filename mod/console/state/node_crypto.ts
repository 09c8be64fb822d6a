/** Loads `node:crypto` on first use: it takes 5 MiB in the API's thread, which rarely needs it. @module */

export function nodeCrypto(): typeof import("node:crypto") {
  return process.getBuiltinModule("node:crypto");
}
