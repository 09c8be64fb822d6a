/**
 * Finds the extended attributes that only the host's root can write. A file server may keep its access
 * lists in one. It then boots in a user namespace as usual, and fails at the first new file.
 *
 * @module
 */
import { openLibc } from "../../../ffi/libc.ts";
import { encodeRecords, readRecords } from "../../data/programs.ts";

const RESERVED = /^(security|trusted)\.[!-~]+$/;
/** The kernel translates these for a container, or writes them itself. */
const KERNEL_OWNED = /^(security\.(capability|selinux|ima|evm|SMACK)|trusted\.(overlay\.|SGI_))/;
/** XATTR_LIST_MAX of Linux. */
const LIST_BYTES_MAX = 65_536;
const FOUND_MAX = 20;

const SYMBOLS = {
  // ssize_t llistxattr(const char *path, char *list, size_t size);
  llistxattr: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

/** Returns each such attribute in a tree, with the first path that has it, as seen from the top. */
export async function findReservedAttributes(top: string): Promise<Map<string, string>> {
  const { llistxattr } = openLibc(SYMBOLS);
  const list = new Uint8Array(LIST_BYTES_MAX);
  const decoder = new TextDecoder();
  const found = new Map<string, string>();

  for await (const records of readRecords("find", top, "-xdev", "-print0")) {
    for (const path of records.map((each) => new Uint8Array(encodeRecords([each])))) {
      const length = llistxattr(path, list, BigInt(list.length));
      if (length <= 0) continue;

      for (const name of decoder.decode(list.subarray(0, length)).split("\0")) {
        if (!RESERVED.test(name) || KERNEL_OWNED.test(name) || found.has(name)) continue;
        found.set(name, decoder.decode(path).slice(top.length, -1));
        if (found.size === FOUND_MAX) return found;
      }
    }
  }
  return found;
}
