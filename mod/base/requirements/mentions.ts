/** Finds what a configuration file or a command line names, whatever its syntax is. Pure. @module */

export interface Mentions {
  /** Absolute paths, and paths such as `~/Maildir`. Most of them may be no paths at all. */
  readonly paths: readonly string[];
  /** The ports of addresses such as `localhost:8080`. */
  readonly ports: readonly string[];
}

/** This is PATH_MAX, so a longer word names no file. */
const PATH_CHARACTERS_MAX = 4096;
const COMMENT = /^\s*(;|\/\/).*|(^|\s)#.*/;
/** A whole document of JSON or XML may be one line, in which `#` begins no comment. */
const DOCUMENT = /^(\[?\{"|<\?xml)/;
/** Servers look for the conventional `public_html` in each home, so it is named without one. */
const HOME = /(\$HOME|\$\{HOME\}|%\{home\}|%h)\/|(?<![\w/])(?=public_(html|gopher)\b)/g;
/** A path also follows the scheme of a URL, or an option of one letter. */
const PREFIX = /:\/{3,4}|(?<![\w/.-])-[a-z]\//gi;
const PATHS = [
  /(?<![\w/.<})$%*])(~?\/[^\s"'`,;:=()<>{}[\]|*?$%\\/][^\s"'`,;:=()<>{}[\]|*?$%\\]*)/g,
  // A path with spaces is quoted, or is the whole value.
  /["'](\/[^"'/][^"']*)["']/g,
  /=\s*(\/[^"'=/][^"'=]*)$/g,
];
const LOOPBACK = /(?:\blocalhost|\b127\.0\.0\.1|\[::1\]):(\d{1,5})\b/gi;

export function findMentions(text: string): Mentions {
  const lines = text.split(/[\r\n]+/).map((line) =>
    (DOCUMENT.test(line) ? line : line.replace(COMMENT, "")).replaceAll("\\/", "/")
      .replace(HOME, "~/").replace(PREFIX, " /").trim()
  );
  const capture = (pattern: RegExp) =>
    lines.flatMap((line) => [...line.matchAll(pattern)].map(([, found = ""]) => found));
  const paths = PATHS.flatMap(capture).map((path) => path.replace(/\/+/g, "/").replace(/\/$/, ""));
  return {
    paths: [...new Set(paths)].filter(({ length }) => length < PATH_CHARACTERS_MAX),
    ports: [...new Set(capture(LOOPBACK))],
  };
}
