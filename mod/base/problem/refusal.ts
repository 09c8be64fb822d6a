/**
 * When the manager refuses a user's command, it records why in the transaction's `reason` field, so
 * that the refusal appears in the configuration history.
 *
 * @module
 */
import type { ResourceId } from "../id.ts";

/**
 * Prefix that marks a transaction's `reason` as the manager's refusal of one or more commands. The
 * explanations follow it.
 */
const REFUSED = "refused: ";
/** Maximum length of a refusal in characters; a transaction's `reason` field has room for 300. */
const LENGTH_MAX = 280;

/** Builds the `reason` text for a transaction in which the manager refuses commands. */
export function refusalOf(why: readonly string[]): string {
  const text = REFUSED + why.join("; ");
  return text.length > LENGTH_MAX ? `${text.slice(0, LENGTH_MAX)}…` : text;
}

/**
 * True if this `reason` text from a transaction says that the manager refused to move the resource
 * (to `node`, if given).
 */
export function refuses(text: string, id: ResourceId, node?: string): boolean {
  if (!text.startsWith(REFUSED)) return false;
  // Match the resource id together with the words around it: the text may also name other
  // resources, and "a1" is a prefix of "a10".
  const said = node === undefined
    ? [` ${id} is not moved to `, `"migrate ${id} `]
    : [` ${id} is not moved to ${node}:`, `"migrate ${id} ${node}"`, `"migrate ${id} ${node} `];
  return said.some((each) => text.includes(each));
}
