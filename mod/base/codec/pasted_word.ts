/**
 * Encodes bytes as a single word that users can copy and paste: a prefix that identifies its
 * purpose, and base64url without padding (RFC 4648, section 5).
 *
 * @module
 */

/** Maximum length of a word. The longest one that pentad prints has about 2900 characters. */
const CHARACTERS_MAX = 3000;

/** Formats the bytes as a word. */
export function printWord(prefix: string, bytes: Uint8Array): string {
  const base64 = btoa(String.fromCharCode(...bytes));
  return prefix + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** The bytes of a pasted word; null if it has another prefix, is too long, or is damaged. */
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
