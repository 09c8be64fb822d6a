/** Formats manual pages using the man(7) macros: header, sections and lists. Pure. @module */
import { MAN_MARK } from "./man_mark.ts";

/** A manual page and the name of its file. */
export interface ManPage {
  readonly name: string;
  /** The manual's section: 8 for administration, 5 for files. */
  readonly section: number;
  readonly text: string;
}

/** The data in the header of a manual page. */
export interface ManHead {
  readonly name: string;
  readonly section: number;
  readonly description: string;
  readonly version: string;
}

/**
 * Formats a complete manual page. It has no date, so that the same version always generates the
 * same page.
 */
export function page(
  { name, section: number, description, version }: ManHead,
  sections: readonly string[],
): ManPage {
  const title = name.toUpperCase().replaceAll("-", "\\-");
  const head = `.TH ${title} ${number} "" "pentad ${version}"\n`;
  const what = section("NAME", `${escape(name)} \\- ${escape(description)}\n`);
  const text = MAN_MARK + head + what + sections.join("");
  return { name: `${name}.${number}`, section: number, text };
}

/** Formats a list of names with their descriptions. */
export function listText(rows: readonly (readonly [string, string])[]): string {
  return rows.map(([name, text]) => `.TP\n${bold(name)}\n${escape(text)}\n`).join("");
}

/** Formats a section of a manual page. */
export function section(title: string, body: string): string {
  return `.SH ${title}\n${body}`;
}

/** Formats bold text, for words that users type literally. */
export function bold(text: string): string {
  return `\\fB${escape(text)}\\fR`;
}

/** Formats a reference to another manual page. */
export function refer({ name, section: number }: ManPage): string {
  return `${bold(name.slice(0, name.lastIndexOf(".")))}(${number})`;
}

/** Three dots, because an ASCII terminal cannot show the ellipsis character. */
export const ELLIPSIS = "...";

/**
 * Escapes text so that troff interprets nothing in it as a request or an escape, and so that
 * hyphens stay ASCII hyphens when copied. Non-ASCII characters are written as code points, because
 * not every man page viewer detects the page's encoding.
 */
export function escape(text: string): string {
  return text.replaceAll("…", ELLIPSIS).replaceAll("\\", "\\e").replaceAll("-", "\\-").replace(
    /^([.'])/gm,
    "\\&$1",
  )
    .replaceAll("'", "\\(aq").replace(/[^\n -~]/gu, codePoint);
}

/** Returns the escape for a character that is not ASCII (groff_char(7)). */
function codePoint(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return `\\[u${code.toString(16).toUpperCase().padStart(4, "0")}]`;
}
