/** Finds a node by the name that the user typed. @module */

/**
 * Returns the entry of `names` that matches `name`, ignoring case; undefined if there is none. Host
 * names are case-insensitive (RFC 4343), so node names are too.
 */
export function spelledIn(names: readonly string[], name: string): string | undefined {
  if (names.includes(name)) return name;
  const low = name.toLowerCase();
  return names.find((each) => each.toLowerCase() === low);
}
