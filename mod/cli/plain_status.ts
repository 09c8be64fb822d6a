/**
 * A fast path for `pentad status` with only the common options. Users and monitoring tools run it
 * more often than all other commands, so it skips loading the full command-line parser, which would
 * double its run time.
 *
 * @module
 */
import type { Globals } from "./cli.ts";

/**
 * Returns the options of a command line that consists of `status` and the options `--json`,
 * `--quiet` and `--socket`; null if it contains anything else.
 */
export function plainStatus(argv: readonly string[]): Globals | null {
  const options: { json?: true; quiet?: true; socket?: string } = {};
  let commands = 0;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at];
    if (word === "status") commands++;
    else if (word === "--json") options.json = true;
    else if (word === "--quiet" || word === "-q") options.quiet = true;
    else if (word === "--socket") {
      const path = argv[++at];
      if (path === undefined || path.startsWith("-")) return null;
      options.socket = path;
    } else return null;
  }
  return commands === 1 ? options : null;
}
