/**
 * Encodes bytes as a single token that users can copy and paste: a prefix that identifies its
 * purpose, and base64url without padding (RFC 4648, section 5).
 *
 * @module
 */

/** Maximum length of a pasted token. The longest that pentad prints has about 2900 characters. */
const CHARACTERS_MAX = 3000;

/** Encodes bytes as a token that users can copy and paste: `prefix` followed by base64url. */
export function printWord(prefix: string, bytes: Uint8Array): string {
  const base64 = btoa(String.fromCharCode(...bytes));
  return prefix + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** Decodes a pasted token; null if it has the wrong prefix, is too long, or is malformed. */
export function parseWord(prefix: string, input: string): Uint8Array | null {
  const word = input.trim();
  if (!word.startsWith(prefix) || word.length > CHARACTERS_MAX) return null;
  try {
    const binary = atob(word.slice(prefix.length).replaceAll("-", "+").replaceAll("_", "/"));
    return Uint8Array.from(binary, (char) => char.charCodeAt(0));
  } catch {
    return null;
  }
}
