/** Measures the extended attributes of a file without opening it, or reading them. @module */
import type { AttributeSize } from "../../../../base/replication/ext4_limits.ts";
import { openLibc } from "../../../ffi/libc.ts";
import type { Descriptor } from "./descriptor.ts";
import { decodeName, encodeName } from "./libc.ts";

const SYMBOLS = {
  // ssize_t llistxattr(const char *path, char *list, size_t size);
  llistxattr: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
  // ssize_t lgetxattr(const char *path, const char *name, void *value, size_t size);
  lgetxattr: { parameters: ["buffer", "buffer", "buffer", "usize"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

/** The kernel allows no longer list of names. */
const names = new Uint8Array(64 * 1024);
let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

/** A file that has vanished has none, and neither has one on a file system without attributes. */
export function measureAttributes(directory: Descriptor, entry: string): AttributeSize[] {
  const { llistxattr, lgetxattr } = library ??= openLibc(SYMBOLS);
  const path = encodeName(`/proc/self/fd/${directory.fd}/${entry}`);
  const length = llistxattr(path, names, BigInt(names.length));
  if (length <= 0) return [];

  return decodeName(names.subarray(0, length - 1)).split("\0")
    .map((name) => ({ name, bytes: lgetxattr(path, encodeName(name), null, 0n) }))
    .filter(({ bytes }) => bytes >= 0);
}
