/**
 * Paths of the replicated tree: `a/b/c`, without a leading slash; the root is the empty path.
 *
 * @module
 */
import { textLength } from "../../base/codec/bytes.ts";
import { isUsualPath } from "../../base/tree_paths.ts";
import { PATH_BYTES_MAX } from "../wire/messages.ts";

/** Maximum length of a name, in bytes. */
export const NAME_BYTES_MAX = 255;
/** Maximum number of names in a path. */
export const DEPTH_MAX = 32;

/**
 * Why a path is invalid, as a message fragment; null if it is valid. The root's empty path is
 * invalid here.
 */
export function pathFault(path: string): string | null {
  if (isUsualPath(path)) return null;
  if (path === "") return "the path is empty";
  if (textLength(path) > PATH_BYTES_MAX) return `the path is longer than ${PATH_BYTES_MAX} bytes`;
  const names = path.split("/");
  if (names.length > DEPTH_MAX) return `the path has more than ${DEPTH_MAX} levels`;
  for (const name of names) {
    if (name === "") return "the path contains an empty name";
    if (name === "." || name === "..") return `the path contains the name "${name}"`;
    if (textLength(name) > NAME_BYTES_MAX) {
      return `a name in the path is longer than ${NAME_BYTES_MAX} bytes`;
    }
    // deno-lint-ignore no-control-regex -- this check is meant to match control characters
    if (/[\u0000-\u001f\u007f]/.test(name)) {
      return "a name in the path contains a control character";
    }
  }
  return null;
}

/** Splits a path into its directory and its last component. */
export function splitPath(path: string): { readonly directory: string; readonly name: string } {
  const at = path.lastIndexOf("/");
  return at < 0
    ? { directory: "", name: path }
    : { directory: path.slice(0, at), name: path.slice(at + 1) };
}
