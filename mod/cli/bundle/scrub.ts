/**
 * Removes secrets from text before it leaves the host. The parts of a bundle are chosen so that
 * they contain no secrets; this module catches secrets that a user has put in the wrong place.
 * Pure.
 *
 * @module
 */

/** The text that replaces a removed secret. */
export const REMOVED = "(removed)";
/** Minimum length of a secret to remove; a shorter one would also match too much ordinary text. */
const SECRET_CHARACTERS_MIN = 8;

/** Patterns that match secrets, such as join tickets and private keys, wherever they appear. */
const SHAPES: readonly RegExp[] = [
  /pentad-ticket-[A-Za-z0-9_-]+/g,
  /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z0-9 ]*PRIVATE KEY-----|$)/g,
  /(?<=\bBearer\s+)[\x21-\x7e]+/gi,
  // Variables and parameters whose names suggest that they hold a secret.
  /(?<=\b\w{0,64}(?:pass(?:word|wd|phrase)?|secret|token|credentials?|api_?key)\w{0,16}=)(?:"[^"\n]*"|'[^'\n]*'|[^\s"',;]+)/gi,
];

/** Removes the given secrets, and all other text that looks like a secret. */
export function scrub(text: string, secrets: readonly string[]): string {
  let clean = text;
  for (const secret of secrets) {
    if (secret.length < SECRET_CHARACTERS_MIN) continue;
    clean = clean.replaceAll(secret, REMOVED);
    // In JSON, characters of the secret may be escaped, so remove that form as well.
    clean = clean.replaceAll(JSON.stringify(secret).slice(1, -1), REMOVED);
  }
  for (const shape of SHAPES) clean = clean.replace(shape, REMOVED);
  return clean;
}
