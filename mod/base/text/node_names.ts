/** Finds a node by the name that the user typed. @module */

/**
 * Returns the name as the cluster spells it; undefined if there is none. Host names are
 * case-insensitive (RFC 4343), so node names are too.
 */
export function spelledIn(names: readonly string[], name: string): string | undefined {
  if (names.includes(name)) return name;
  const low = name.toLowerCase();
  return names.find((each) => each.toLowerCase() === low);
}
