/** Finds what a configuration file or a command line names, whatever its syntax is. Pure. @module */

export interface Mentions {
  /** Absolute paths, and paths such as `~/Maildir`. Most of them may be no paths at all. */
  readonly paths: readonly string[];
  /** The ports of addresses such as `localhost:8080`. */
  readonly ports: readonly string[];
}

const MENTIONS_MAX = 200;
const LINE_CHARACTERS_MAX = 4096;
const COMMENT = /^\s*(;|\/\/).*|(^|\s)#.*/;
const HOME = /(\$HOME|\$\{HOME\}|%\{home\}|%h)\//g;
const PATHS = [
  /(?<![\w/.<})$%*])(~?\/[^\s"'`,;:=()<>{}[\]|*?$%\\/][^\s"'`,;:=()<>{}[\]|*?$%\\]*)/g,
  // A path with spaces is quoted, or is the whole value.
  /["'](\/[^"'/][^"']*)["']/g,
  /=\s*(\/[^"'=/][^"'=]*)$/g,
];
const LOOPBACK = /(?:\blocalhost|\b127\.0\.0\.1|\[::1\]):(\d{1,5})\b/gi;

export function findMentions(text: string): Mentions {
  const lines = text.split(/[\r\n]+/).map((line) =>
    line.slice(0, LINE_CHARACTERS_MAX).replace(COMMENT, "").replace(HOME, "~/")
      .replace(/:\/{3,4}/g, " /").trim()
  );
  const capture = (pattern: RegExp) =>
    lines.flatMap((line) => [...line.matchAll(pattern)].map(([, found = ""]) => found));
  const paths = PATHS.flatMap(capture).map((path) => path.replace(/\/+/g, "/").replace(/\/$/, ""));
  return {
    paths: [...new Set(paths)].slice(0, MENTIONS_MAX),
    ports: [...new Set(capture(LOOPBACK))].slice(0, MENTIONS_MAX),
  };
}
