/**
 * The cluster's authorized_keys file: one line per node, without duplicates even if a node leaves
 * and joins again. Format: sshd(8) "AUTHORIZED_KEYS FILE FORMAT".
 *
 * @module
 */
import { isNodeName } from "../base/id.ts";
import { TREE_FILES } from "../base/stored/tree_files.ts";
import { KEY_TYPES, type PublicKey, publicKey } from "./host_key.ts";

/** The path of the cluster's authorized_keys file in the replicated configuration. */
export const AUTHORIZED_KEYS = TREE_FILES.authorizedKeys.path;
/**
 * Restrictions on a node's SSH key: no port, agent or X11 forwarding. The key can still log in and
 * run programs, because `pentad deploy` and file transfers need that.
 */
const OPTIONS = "no-agent-forwarding,no-port-forwarding,no-X11-forwarding,no-user-rc";
/** Marks the lines that pentad wrote, as opposed to those that administrators added. */
const MARK = "pentad:";

/**
 * Returns the authorized_keys file with `key` as the only key of `node`; null if nothing would
 * change.
 */
export function withNodeKey(text: string, node: string, key: PublicKey): string | null {
  const wanted = `${OPTIONS} ${key.type} ${key.blob} ${MARK}${node}`;
  const lines = text.split("\n").map((line) => line.trimEnd());
  while (lines.at(-1) === "") lines.pop();
  const ours = lines.filter((line) => ownerOf(line) === node);
  // An administrator may already have authorized this key, with other options; that line is kept.
  const others = lines.filter((line) => ownerOf(line) === null && keyIn(line)?.blob === key.blob);
  if (others.length > 0 && ours.length === 0) return null;
  if (ours.length === 1 && ours[0] === wanted) return null;
  const kept = lines.filter((line) => ownerOf(line) !== node);
  return `${[...kept, wanted].join("\n")}\n`;
}

/**
 * Returns the file without the node's line; null if it has none. Lines that administrators added
 * are kept.
 */
export function withoutNodeKey(text: string, node: string): string | null {
  const lines = text.split("\n");
  const kept = lines.filter((line) => ownerOf(line) !== node);
  return kept.length === lines.length ? null : kept.join("\n");
}

/**
 * Returns the file without pentad's lines for nodes that are not in `nodes`; null if nothing would
 * change. Lines that administrators added are kept.
 */
export function withOnlyNodes(text: string, nodes: readonly string[]): string | null {
  const lines = text.split("\n");
  const kept = lines.filter((line) => {
    const owner = ownerOf(line);
    return owner === null || nodes.includes(owner);
  });
  return kept.length === lines.length ? null : kept.join("\n");
}

/**
 * Returns the file with the node renamed in its key's line; null if the node has no
 * line.
 */
export function withRenamedNode(text: string, from: string, to: string): string | null {
  const lines = text.split("\n");
  const next = lines.map((line) =>
    ownerOf(line) === from ? line.trimEnd().slice(0, -from.length) + to : line
  );
  return next.every((line, at) => line === lines[at]) ? null : next.join("\n");
}

/** The node that a line written by pentad belongs to; null for any other line. */
export function ownerOf(line: string): string | null {
  const last = line.trim().split(/\s+/).at(-1) ?? "";
  const name = last.startsWith(MARK) ? last.slice(MARK.length) : "";
  return !line.startsWith("#") && isNodeName(name) && keyIn(line) !== null ? name : null;
}

/** The key in a line, after any options, which may contain quoted spaces. */
export function keyIn(line: string): PublicKey | null {
  if (line.trimStart().startsWith("#")) return null;
  const words = line.trim().split(/\s+/);
  const at = words.findIndex((word) => KEY_TYPES.some((type) => type === word));
  return at < 0 ? null : publicKey(words[at], words[at + 1]);
}
