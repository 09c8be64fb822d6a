/** Collapses any text into a single line. @module */

/** Replaces line breaks and other control characters, and shortens the text to `max` characters. */
export function oneLine(text: string, max: number): string {
  const line = text.replace(/\p{Cc}+/gu, " ");
  return line.length > max ? `${line.slice(0, max - 1)}…` : line;
}
