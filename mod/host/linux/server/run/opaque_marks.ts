/**
 * Keeps the images of nested containers intact. A layer of overlayfs marks each directory that hides
 * the layers below, but a user namespace uses another attribute for that than a machine does. Without
 * its mark, files that an image has deleted would silently return.
 *
 * @module
 */
import { cString, errno, openLibc } from "../../../ffi/libc.ts";
import { encodeRecords, readRecords, run } from "../../data/programs.ts";
import type { PathHandle } from "../../fs/resolver.ts";
import { errnoText } from "../../system/errno_text.ts";

const MARKS = { machine: "trusted.overlay.opaque", container: "user.overlay.opaque" } as const;

const SYMBOLS = {
  // ssize_t lgetxattr(const char *path, const char *name, void *value, size_t size);
  lgetxattr: { parameters: ["buffer", "buffer", "buffer", "usize"], result: "i32" },
  // int lsetxattr(const char *path, const char *name, const void *value, size_t size, int flags);
  lsetxattr: { parameters: ["buffer", "buffer", "buffer", "usize", "i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

/** Adds the mark that `reader` expects wherever the other one is. Nothing else may change the tree. */
export async function translateOpaqueMarks(
  tree: PathHandle,
  reader: keyof typeof MARKS,
): Promise<void> {
  const { lgetxattr, lsetxattr } = openLibc(SYMBOLS);
  const wanted = cString(MARKS[reader]);
  const other = cString(MARKS[reader === "machine" ? "container" : "machine"]);
  const value = new Uint8Array(1);

  for await (
    const paths of readRecords("find", `${tree.pinned}/`, "-xdev", "-type", "d", "-print0")
  ) {
    for (const path of paths.map((each) => new Uint8Array(encodeRecords([each])))) {
      if (lgetxattr(path, other, value, 1n) !== 1) continue;
      if (lsetxattr(path, wanted, value, 1n, 0) === 0) continue;
      throw new Error(`Cannot set ${MARKS[reader]} in ${tree.path}: ${errnoText(errno())}`);
    }
  }
  await run("sync", "-f", "--", tree.pinned);
}
